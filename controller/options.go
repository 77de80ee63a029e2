package controller

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/dohle-io/dohle/config"
	"github.com/dohle-io/dohle/controller/quorum"
	"github.com/dohle-io/dohle/internal/alert"
	"github.com/dohle-io/dohle/internal/budget"
	"github.com/dohle-io/dohle/internal/clock"
	"github.com/dohle-io/dohle/internal/memnet"
)

// Quorum is the part of *quorum.Node that the controller uses.
type Quorum interface {
	// Append writes one atomic batch and returns the offset of its last record. The batch is not committed yet.
	Append(ctx context.Context, epoch int32, records [][]byte) (lastOffset int64, err error)
	// Resign ends this node's leadership of an epoch. It does nothing if this node is not its leader.
	Resign(epoch int32)
	// AppendAt is Append for records that depend on their own offset: base is the expected offset of the first record. It
	// returns quorum.ErrMoved, and has written nothing, if the log ends elsewhere.
	AppendAt(ctx context.Context, epoch int32, base int64, records [][]byte) (lastOffset int64, err error)
	// KRaftVersion returns the level of kraft.version, which is in the quorum's own records.
	KRaftVersion() int16
	// KRaftSupported returns the highest kraft.version that every voter supports.
	KRaftSupported() int16
	// UpgradeKRaftVersion writes a higher kraft.version, which is not committed yet.
	UpgradeKRaftVersion(ctx context.Context, epoch int32, version int16) error
	// Subscribe starts the delivery of committed records and leader changes.
	Subscribe(l quorum.Listener)
	// LogEndOffset returns the offset of the next batch.
	LogEndOffset() int64
	// WriteSnapshot writes a snapshot of everything below endOffset.
	WriteSnapshot(endOffset int64, epoch int32, appendTime int64, write func(add func(value []byte) error) error) error
	// Scrub verifies the log and the newest snapshot. If corrupt is true, it needs a snapshot that ends above the offset below.
	Scrub(ctx context.Context) (below int64, corrupt bool)
}

// Options configure a Controller. Config is the node's static configuration; dynamic broker configs come from the
// image.
type Options struct {
	NodeID    int32
	ClusterID string
	Quorum    Quorum
	Clocks    clock.Clocks
	Rand      *rand.Rand // used only by the controller after New
	Log       zerolog.Logger
	Alerts    *alert.Set  // nil: none are raised
	Budgets   *budget.Set // nil: clients may create any amount of metadata
	Config    *config.File
	Net       memnet.Net // to find out whether a broker still listens; nil = memnet.OS
}

// A Call describes the client and the connection of a request.
type Call struct {
	Principal  string // "User:alice"
	ClientID   string
	ClientHost string
	// Connection is the id of the connection, which ConnectionClosed gets later; 0 = none.
	Connection uint64
	// Forwarded is true if a broker forwarded the request. That broker has already validated the values of its own configs.
	Forwarded bool
	// Deadline of the response on the Real clock; zero = none.
	Deadline time.Time
	// Listener is the name of the listener that the request came on.
	Listener string
	// Allowed reports whether the principal may do operation on a resource. Nil allows everything.
	Allowed func(resourceType kmsg.ACLResourceType, name string, operation kmsg.ACLOperation) bool
	// Change charges created or deleted partitions to the caller's mutation quota, and reports whether the quota allows them
	// (KIP-599). Nil allows everything.
	Change func(partitions int) bool
	// MaxResponseBytes limits what a request may have repeated in its response; 0 = no limit.
	MaxResponseBytes int
}
