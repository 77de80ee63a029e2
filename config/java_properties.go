package config

import (
	"crypto/sha256"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/dohle-io/dohle/internal/vfs"
)

// JavaProperties are the system properties (-Dname=value) that Apache Kafka would get from the environment. The zero value
// has none.
type JavaProperties struct {
	values   map[string]string
	sections map[string]jaasSection // the JAAS file's sections for brokers, by name
	replaced string                 // a JAAS file with other sections for brokers that an option names, and that is overridden
}

// A jaasSection is what the audit needs to know about a section of a JAAS file. It holds no passwords.
type jaasSection struct {
	empty, plainUsers bool
	digest            [sha256.Size]byte
}

// The system properties that have an effect.
const (
	JavaJAASFile           = "java.security.auth.login.config"
	JavaKrb5Conf           = "java.security.krb5.conf"
	JavaAllowedURLs        = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
	JavaTrustStore         = "javax.net.ssl.trustStore"
	JavaTrustStorePassword = "javax.net.ssl.trustStorePassword"
)

// javaVariables have options for Java, in the order in which Java and Kafka's scripts apply them: the last one wins.
var javaVariables = []string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS", "KAFKA_JMX_OPTS", "KAFKA_OPTS", "EXTRA_ARGS",
	"_JAVA_OPTIONS"}

// Java returns the system properties of the environment that the File was loaded with.
func (f *File) Java() JavaProperties { return f.java }

// Lookup returns a property, and whether it is set.
func (p JavaProperties) Lookup(name string) (string, bool) {
	value, ok := p.values[name]
	return value, ok
}

// JAASFile returns the path of the JAAS file, "" if there is none. Java also accepts a file: URL, and a second = before it.
func (p JavaProperties) JAASFile() string {
	return strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(p.values[JavaJAASFile], "="), "file://"), "file:")
}

// javaProperties parses the -D options in variables. jaasFile, unless it is "", overrides the JAAS file that they name.
func javaProperties(variables map[string]string, jaasFile string, disk vfs.FS) JavaProperties {
	p := JavaProperties{values: map[string]string{}}
	for _, variable := range javaVariables {
		for _, option := range strings.Fields(variables[variable]) {
			if property, ok := strings.CutPrefix(strings.Trim(option, `"'`), "-D"); ok {
				name, value, _ := strings.Cut(property, "=")
				p.values[name] = strings.Trim(value, `"'`)
			}
		}
	}
	p.sections = serverSections(disk, p.JAASFile())
	if jaasFile != "" {
		sections := serverSections(disk, jaasFile)
		if len(p.sections) > 0 && !maps.Equal(p.sections, sections) {
			p.replaced = p.JAASFile()
		}
		p.values[JavaJAASFile], p.sections = jaasFile, sections
	}
	return p
}

var (
	jaasStringOrComment = regexp.MustCompile(`"(?:\\.|[^"\\])*"|//.*|/\*(?s:.*?)\*/`)
	jaasServerSection   = regexp.MustCompile(`(?i)([^\s";{}]*KafkaServer)"?\s*\{([^}]*)`)
	jaasPlainUser       = regexp.MustCompile(`\s"?user_[^\s=]*\s*=`)
)

// serverSections returns the sections of a JAAS file that are meant for brokers, by name. It only serves the
// audit: as in Kafka, a missing or malformed file is an error only for a SASL listener that needs it.
func serverSections(disk vfs.FS, path string) map[string]jaasSection {
	if path == "" {
		return nil
	}
	data, _ := vfs.ReadRegularFile(disk, path, MaxFileSize)
	text := jaasStringOrComment.ReplaceAllStringFunc(string(data), func(s string) string {
		if s[0] == '/' {
			return " "
		}
		return strings.NewReplacer("{", "(", "}", ")").Replace(s)
	})
	sections := map[string]jaasSection{}
	for _, m := range jaasServerSection.FindAllStringSubmatch(text, -1) {
		sections[m[1]] = jaasSection{strings.TrimSpace(m[2]) == "", jaasPlainUser.MatchString(m[2]), sha256.Sum256([]byte(m[2]))}
	}
	return sections
}

// unsupported lists the properties that restrict TLS or authentication in Java and do nothing in Dohle; sorted.
func (p JavaProperties) unsupported() []string {
	prefixes := []string{"jdk.tls.", "jdk.certpath.", "java.security.properties", "java.security.krb5.realm", "java.security.krb5.kdc",
		"javax.net.ssl.keyStore", "com.sun.net.ssl.checkRevocation", "com.sun.security.enableCRLDP"}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.values)), func(name string) bool {
		return !slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	})
}
