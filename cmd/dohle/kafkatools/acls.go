package kafkatools

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// A resource is an ACL resource named on the kafka-acls command line, with the operations requested for it.
type resource struct {
	kind       kmsg.ACLResourceType
	name       *string // nil = any
	operations []kmsg.ACLOperation
}

const (
	resourceFormat = "`ResourcePattern(resourceType=%s, name=%s, patternType=%s)`"
	entryFormat    = "\t(principal=%s, host=%s, operation=%s, permissionType=%s)\n"
)

func acls(c *call) error {
	action, err := c.action("list", "add", "remove")
	if err != nil {
		return err
	}
	pattern, err := kmsg.ParseACLResourcePatternType(cmp.Or(c.get("resource-pattern-type"), "literal"))
	if err != nil {
		return usageError{err}
	}
	resources, err := aclResources(c)
	switch {
	case err != nil:
		return err
	case action != "list" && (len(resources) == 0 || !c.has("allow-principal", "deny-principal")):
		return usagef("--%s needs a resource, and --allow-principal or --deny-principal", action)
	case action == "remove" && !c.has("force"):
		return usagef("--remove needs --force: this tool does not prompt for confirmation")
	case len(resources) == 0:
		resources, pattern = []resource{{kind: kmsg.ACLResourceTypeAny}}, kmsg.ACLResourcePatternTypeAny
	}
	if err := c.connectAdmin(); err != nil {
		return err
	}
	do := map[string]func(*call, resource, kmsg.ACLResourcePatternType) error{"list": listACLs, "add": addACLs, "remove": removeACLs}[action]
	for _, r := range resources {
		if err := do(c, r, pattern); err != nil {
			return err
		}
	}
	return nil
}

func aclResources(c *call) (out []resource, err error) {
	var given []kmsg.ACLOperation
	for _, name := range c.all("operation") {
		operation, err := kmsg.ParseACLOperation(name)
		if err != nil {
			return nil, usageError{err}
		}
		given = append(given, operation)
	}
	role := c.has("producer", "consumer")
	switch {
	case role && (len(given) > 0 || !c.has("topic") || c.has("deny-principal", "deny-host", "cluster")):
		return nil, usagef("--producer and --consumer need --topic, and exclude --operation, --cluster and --deny-principal")
	case c.has("consumer") && !c.has("group"):
		return nil, usagef("--consumer needs --group")
	case len(given) == 0:
		given = []kmsg.ACLOperation{kmsg.ACLOperationAll}
	}
	add := func(kind kmsg.ACLResourceType, names []string, producer, consumer []kmsg.ACLOperation) {
		var operations []kmsg.ACLOperation
		for option, implied := range map[string][]kmsg.ACLOperation{"producer": producer, "consumer": consumer} {
			if c.has(option) {
				operations = append(operations, implied...)
			}
		}
		if !role {
			operations = slices.Clone(given)
		}
		slices.Sort(operations)
		operations = slices.Compact(operations)
		for _, name := range names {
			if len(operations) > 0 {
				out = append(out, resource{kind, &name, operations})
			}
		}
	}
	type list = []kmsg.ACLOperation
	const read, write, describe = kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDescribe
	add(kmsg.ACLResourceTypeTopic, c.all("topic"), list{write, describe, kmsg.ACLOperationCreate}, list{read, describe})
	add(kmsg.ACLResourceTypeGroup, c.all("group"), nil, list{read})
	add(kmsg.ACLResourceTypeTransactionalId, c.all("transactional-id"), list{write, describe}, nil)
	if c.has("cluster") || c.has("idempotent") && c.has("producer") {
		add(kmsg.ACLResourceTypeCluster, []string{"kafka-cluster"}, list{kmsg.ACLOperationIdempotentWrite}, nil)
	}
	return out, nil
}

// aclEntries returns an entry for each principal, host and operation.
func aclEntries(c *call, r resource, pattern kmsg.ACLResourcePatternType) (out []kmsg.CreateACLsRequestCreation) {
	for _, permission := range []kmsg.ACLPermissionType{kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny} {
		prefix := strings.ToLower(permission.String())
		hosts := c.all(prefix + "-host")
		if len(hosts) == 0 {
			hosts = []string{"*"}
		}
		for _, principal := range c.all(prefix + "-principal") {
			for _, host := range hosts {
				for _, operation := range r.operations {
					out = append(out, kmsg.CreateACLsRequestCreation{ResourceType: r.kind, ResourceName: *r.name, ResourcePatternType: pattern,
						Principal: strings.TrimSpace(principal), Host: host, Operation: operation, PermissionType: permission})
				}
			}
		}
	}
	return out
}

func addACLs(c *call, r resource, pattern kmsg.ACLResourcePatternType) error {
	req := kmsg.NewPtrCreateACLsRequest()
	req.Creations = aclEntries(c, r, pattern)
	c.printf("Adding ACLs for resource "+resourceFormat+": \n ", r.kind, *r.name, pattern)
	for _, e := range req.Creations {
		c.printf(entryFormat, e.Principal, e.Host, e.Operation, e.PermissionType)
	}
	c.printf("\n")
	resp, err := req.RequestWith(c.Ctx, c.client)
	if err != nil {
		return err
	}
	for _, result := range resp.Results {
		err = cmp.Or(err, rejected(result.ErrorCode, result.ErrorMessage))
	}
	return err
}

func removeACLs(c *call, r resource, pattern kmsg.ACLResourcePatternType) error {
	req := kmsg.NewPtrDeleteACLsRequest()
	for _, e := range aclEntries(c, r, pattern) {
		req.Filters = append(req.Filters, kmsg.DeleteACLsRequestFilter{ResourceType: r.kind, ResourceName: r.name, ResourcePatternType: pattern,
			Principal: &e.Principal, Host: &e.Host, Operation: e.Operation, PermissionType: e.PermissionType})
	}
	resp, err := req.RequestWith(c.Ctx, c.client)
	if err != nil {
		return err
	}
	for _, result := range resp.Results {
		err = cmp.Or(err, rejected(result.ErrorCode, result.ErrorMessage))
	}
	return err
}

func listACLs(c *call, r resource, pattern kmsg.ACLResourcePatternType) error {
	req := kmsg.NewPtrDescribeACLsRequest()
	req.ResourceType, req.ResourceName, req.ResourcePatternType = r.kind, r.name, pattern
	req.Operation, req.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeAny
	resp, err := req.RequestWith(c.Ctx, c.client)
	if err != nil {
		return err
	}
	for _, found := range resp.Resources {
		c.printf("Current ACLs for resource "+resourceFormat+":\n", found.ResourceType, found.ResourceName, found.ResourcePatternType)
		for _, e := range found.ACLs {
			c.printf(entryFormat, e.Principal, e.Host, e.Operation, e.PermissionType)
		}
		c.printf("\n")
	}
	return rejected(resp.ErrorCode, resp.ErrorMessage)
}
