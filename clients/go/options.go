package etalon

import (
	"math"
	"net"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
)

// An Option configures [Connect].
type Option func(*config)

type config struct {
	timeout     time.Duration
	maxInFlight int
	fixedWindow bool // Whether the application has set maxInFlight.
	secret      *string
	dial        []func(*traffic) grpc.DialOption
	lookupHost  lookupFunc
}

func defaultConfig() config {
	return config{timeout: 30 * time.Second, maxInFlight: defaultWindow, lookupHost: net.DefaultResolver.LookupHost}
}

// WithDefaultTimeout sets the timeout of calls whose context has no deadline. For scans and map calls
// it limits the time without progress, and for any watch the wait for its first batch. The default is 30 s.
func WithDefaultTimeout(timeout time.Duration) Option {
	return func(c *config) { c.timeout = timeout }
}

// WithMaxInFlight limits the single-record calls, transactions and function calls in flight. Further
// calls wait. The default is 4,096, or 1,024 per router if that is more. The calls for an unresponsive
// shard can fill a limit of up to 512 per router.
func WithMaxInFlight(calls int) Option {
	return func(c *config) { c.maxInFlight, c.fixedWindow = calls, true }
}

// WithSecret connects with TLS as the user whose Secret is in the directory, and overrides
// [WithCredentials]. The client follows changes of the password, the certificate and the CA without
// failing a call. It ignores files that are unreadable or do not belong together.
func WithSecret(directory string) Option {
	return func(c *config) { c.secret = &directory }
}

// WithCredentials sets the transport credentials. The default is plaintext.
func WithCredentials(credentials credentials.TransportCredentials) Option {
	return func(c *config) {
		c.dial = append(c.dial, func(t *traffic) grpc.DialOption { return t.metering(credentials) })
	}
}

// WithDialOptions adds gRPC options to each connection. They override the client's own.
func WithDialOptions(options ...grpc.DialOption) Option {
	return func(c *config) {
		for _, option := range options {
			c.dial = append(c.dial, func(*traffic) grpc.DialOption { return option })
		}
	}
}

// A CallOption configures one call. Methods reject an expiry or a scan option that does not apply to
// them, and scans reject a list of buckets. Any other such option cannot change a result, and is ignored.
type CallOption func(*callOptions)

type callOptions struct {
	read      *storepb.ReadOptions
	id        RequestID
	buckets   []uint32
	noBuckets bool
	write     bool
	groups    optionGroups
	expiry    Expiry
	prefix    string
	reverse   bool
	keysOnly  bool
}

// optionGroups is a set of the options that only some methods accept.
type optionGroups uint8

const (
	expiryOptions optionGroups = 1 << iota
	scanOptions
	bucketOptions
	basicOptions optionGroups = 0
)

// check returns an error if an option is invalid or not allowed.
func (o *callOptions) check(allowed optionGroups) *Error {
	switch misplaced := o.groups &^ allowed; {
	case misplaced&expiryOptions != 0:
		return invalidArgument("WithTTL and WithExpiry apply only to Put, Insert, Update, GetAndPut, Increment and Touch: in a transaction, use PutExpiring")
	case misplaced&scanOptions != 0:
		return invalidArgument("WithPrefix, Reverse and KeysOnly apply only to scans")
	case misplaced&bucketOptions != 0 && allowed&scanOptions != 0:
		return invalidArgument("OnlyBuckets and OnBuckets apply only to map calls: in a scan, set Range.Bucket")
	case o.id.Client == 0 && (o.id.Sequence != 0 || !o.id.ExpiresAt.IsZero()):
		return invalidArgument("the request ID has a Sequence or ExpiresAt, and Client 0: take an ID from NewRequestID")
	}
	return o.expiry.invalid
}

func collect(options []CallOption) callOptions {
	if len(options) == 0 {
		return callOptions{} // The variable below is allocated on the heap.
	}
	var collected callOptions
	for _, option := range options {
		option(&collected)
	}
	return collected
}

// A ReadMode selects the replica that serves a read or a read-only function.
type ReadMode int32

const (
	// Leader is the default. The read is linearizable.
	Leader = ReadMode(storepb.ReadMode_READ_MODE_LEADER)
	// Nearest is the nearest replica by zone, which may be the leader.
	Nearest = ReadMode(storepb.ReadMode_READ_MODE_NEAREST)
	// NearestFollower is the nearest follower, or the leader if no follower is healthy.
	NearestFollower = ReadMode(storepb.ReadMode_READ_MODE_NEAREST_FOLLOWER)
	// Balanced is all replicas in turn.
	Balanced = ReadMode(storepb.ReadMode_READ_MODE_BALANCED)
	// BalancedFollower is all followers in turn, or the leader if none is healthy.
	BalancedFollower = ReadMode(storepb.ReadMode_READ_MODE_BALANCED_FOLLOWER)
)

// ReadFrom selects the replica for Get, BatchGet, Scan and Call. A follower may be at most
// maxStaleness behind; 0 means no bound.
func ReadFrom(mode ReadMode, maxStaleness time.Duration) CallOption {
	read := &storepb.ReadOptions{Mode: storepb.ReadMode(mode)}
	if maxStaleness != 0 {
		read.MaxStalenessMillis = millis(maxStaleness)
	}
	return func(o *callOptions) { o.read = read }
}

// WithRequestID sets the request ID of a write, for example to repeat it from another process. A repeat
// ends with the first result or with [ErrOutcomeUnknown].
func WithRequestID(id RequestID) CallOption {
	return func(o *callOptions) { o.id = id }
}

// OnlyBuckets restricts a map call to these bucket numbers. Without numbers it runs on no bucket.
func OnlyBuckets(buckets ...uint32) CallOption {
	return func(o *callOptions) {
		o.buckets, o.noBuckets, o.groups = buckets, len(buckets) == 0, o.groups|bucketOptions
	}
}

// OnBuckets restricts a map call to these bucket numbers. Without numbers it runs on all buckets.
//
// Deprecated: Use [OnlyBuckets], for which an empty list does not select the whole collection.
func OnBuckets(buckets ...uint32) CallOption {
	if len(buckets) == 0 {
		emptyBuckets.log()
	}
	return func(o *callOptions) { o.buckets, o.noBuckets, o.groups = buckets, false, o.groups|bucketOptions }
}

// Writing allows a map call to run a read-write function.
//
// Deprecated: Use [Client.MapWrite], which runs even if its results are not read.
func Writing() CallOption {
	return func(o *callOptions) { o.write = true }
}

// millis never returns 0, which selects a default in the API.
func millis(d time.Duration) uint32 {
	return uint32(min(max(d.Milliseconds(), 1), math.MaxUint32))
}
