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
	secret      *string
	dial        []grpc.DialOption
	lookupHost  lookupFunc
}

func defaultConfig() config {
	return config{timeout: 30 * time.Second, maxInFlight: 4096, lookupHost: net.DefaultResolver.LookupHost}
}

// WithDefaultTimeout sets the timeout of calls whose context has no deadline. For scans and map calls
// it limits the time without progress. The default is 30 s.
func WithDefaultTimeout(timeout time.Duration) Option {
	return func(c *config) { c.timeout = timeout }
}

// WithMaxInFlight limits the single-record calls, transactions and function calls in flight. Further
// calls wait. The default is 4,096.
func WithMaxInFlight(calls int) Option {
	return func(c *config) { c.maxInFlight = calls }
}

// WithSecret connects with TLS as the user whose Secret is in the directory, and overrides
// [WithCredentials]. The client follows changes of the password, the certificate and the CA without
// failing a call. It ignores files that are unreadable or do not belong together.
func WithSecret(directory string) Option {
	return func(c *config) { c.secret = &directory }
}

// WithCredentials sets the transport credentials. The default is plaintext.
func WithCredentials(credentials credentials.TransportCredentials) Option {
	return WithDialOptions(grpc.WithTransportCredentials(credentials))
}

// WithDialOptions adds gRPC options to each connection. They override the client's own.
func WithDialOptions(options ...grpc.DialOption) Option {
	return func(c *config) { c.dial = append(c.dial, options...) }
}

// A CallOption configures one call. Methods ignore the options that do not apply to them.
type CallOption func(*callOptions)

type callOptions struct {
	read    *storepb.ReadOptions
	id      RequestID
	buckets []uint32
	write   bool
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

// A RequestID identifies a write. Until it expires, a repeated write returns the first result.
type RequestID struct {
	Client   uint64        // A random number. If it is 0, the client generates the ID.
	Sequence uint64        // Unique for each write with this Client.
	TTL      time.Duration // The result is kept this long or until 10 s after the deadline, and at most 600 s.
}

// WithRequestID sets the request ID of a write, for example to repeat it from another process.
func WithRequestID(id RequestID) CallOption {
	return func(o *callOptions) { o.id = id }
}

// OnBuckets restricts a map call to these bucket numbers. Without numbers it runs on all buckets.
func OnBuckets(buckets ...uint32) CallOption {
	return func(o *callOptions) { o.buckets = buckets }
}

// Writing allows a map call to run a read-write function.
func Writing() CallOption {
	return func(o *callOptions) { o.write = true }
}

// millis never returns 0, which selects a default in the API.
func millis(d time.Duration) uint32 {
	return uint32(min(max(d.Milliseconds(), 1), math.MaxUint32))
}
