package etalon

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
)

// A stream that ends sooner is reopened after a backoff, because its router is probably stopping.
const healthyStreamAge = time.Second

// A router is the connection to one IP address. It keeps one Batch stream open for new calls.
type router struct {
	set       *routerSet
	target    string
	options   []grpc.DialOption
	conn      *connection   // Replaced only while the router is not serving.
	retired   chan struct{} // Closed when the address is no longer listed.
	receivers sync.WaitGroup

	traffic     traffic
	suspended   atomic.Bool // Whether the router seems frozen and gets no new calls.
	probeWanted atomic.Bool
	wake        chan struct{} // Holds a token when one of the two flags has changed.

	// Guarded by the mutex of the set.
	health health
	leases map[*lease]struct{}
}

// A stream is one Batch RPC.
type stream struct {
	rpc      storepb.Store_BatchClient
	conn     *connection
	accepted chan struct{} // Closed at the first response.
	closing  chan struct{} // Closed when the stream must take no more calls.
	answered []*call       // A buffer of the receiving goroutine.

	// Guarded by the queue's mutex.
	pending map[uint64]*call
	ended   bool
}

// probe sends an empty request, which a router rejects at once and without a shard.
func (s *stream) probe() error {
	return s.rpc.Send(&storepb.BatchRequest{Requests: []*storepb.Request{{}}})
}

// dial replaces the connection with one that uses the current version of the Secret.
func (r *router) dial() error {
	var current *secret
	if r.set.secrets != nil {
		current = r.set.secrets.current()
	}
	conn, err := dial(r.target, r.options, current, &r.traffic)
	if err != nil {
		return err
	}
	if r.conn != nil {
		r.conn.release()
	}
	r.conn = conn
	return nil
}

// run opens one stream after another until the router is retired or ctx ends.
func (r *router) run(ctx context.Context) {
	defer func() { r.conn.release() }()
	defer r.receivers.Wait()
	var delays backoff
	for {
		start := time.Now()
		r.serve(ctx)
		r.set.resolveSoon()
		var delay time.Duration
		if time.Since(start) < healthyStreamAge {
			delay = delays.next()
		} else {
			delays = backoff{}
		}
		select {
		case <-time.After(delay):
		case <-r.retired:
			return
		case <-ctx.Done():
			return
		}
		select {
		case <-r.conn.outdated():
			if err := r.dial(); err != nil {
				r.set.failed(r, newError(codes.Unavailable, "", err.Error(), nil))
			}
			delays = backoff{}
		default:
		}
	}
}

// serve opens a stream and sends calls on it until it closes. The stream then drains in the background.
func (r *router) serve(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	rpc, err := r.conn.Batch(ctx)
	if err != nil {
		cancel()
		r.set.failed(r, r.conn.failure(err))
		if r.set.secrets != nil {
			r.set.secrets.reload() // The handshake may need a new CA or certificate.
		}
		return
	}
	s := &stream{rpc: rpc, conn: r.conn, accepted: make(chan struct{}), closing: make(chan struct{}), pending: map[uint64]*call{}}
	if s.conn.secret == nil {
		r.set.setServing(r, true)
	}
	lease := r.set.leaseStream(r, s, cancel)
	r.receivers.Go(func() {
		defer lease.release()
		defer cancel()
		r.receive(s)
	})
	if s.conn.secret == nil || r.logIn(s) {
		r.send(s)
	}
	r.set.setServing(r, false)
	_ = rpc.CloseSend() // Recv reports all errors.
	// No write waits longer than this, so a router that never ends the stream cannot keep it.
	drainLimit := time.AfterFunc(maxTTL, cancel)
	context.AfterFunc(ctx, func() { drainLimit.Stop() })
}

// logIn waits until the router has accepted the credentials, which its response to an empty request
// proves. Otherwise a rejected stream would look like one that ended after it had executed calls.
func (r *router) logIn(s *stream) bool {
	_ = s.probe() // Recv reports all errors.
	select {
	case <-s.accepted:
		r.set.secrets.accepted(s.conn.secret.version)
		r.set.setServing(r, true)
		return true
	case <-s.closing:
	case <-s.conn.outdated():
	case <-r.retired:
	}
	return false
}

func (r *router) requestProbe() {
	r.probeWanted.Store(true)
	r.wakeSender()
}

func (r *router) wakeSender() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

func (r *router) send(s *stream) {
	queue := r.set.queue
	if r.suspended.Load() {
		r.requestProbe() // The previous probe has ended with its stream.
	}
	for {
		ready := queue.ready
		if r.suspended.Load() {
			ready = nil
		}
		select {
		case <-ready:
			if batch := queue.take(s); batch != nil && s.rpc.Send(batch) != nil {
				return
			}
		case <-r.wake:
			if r.probeWanted.Swap(false) && s.probe() != nil {
				return
			}
		case <-s.closing:
			return
		case <-s.conn.outdated():
			return
		case <-r.retired:
			return
		}
	}
}

func (r *router) receive(s *stream) {
	stopSending := sync.OnceFunc(func() { close(s.closing) })
	defer stopSending()
	for accepted := false; ; accepted = true {
		batch, err := s.rpc.Recv()
		if err != nil {
			r.set.queue.end(s, r.callFailure(s, err, accepted))
			return
		}
		r.traffic.heard.Store(true)
		if !accepted {
			close(s.accepted)
		}
		if batch.Closing {
			stopSending()
		}
		r.set.queue.answer(s, batch.Responses)
	}
}

// callFailure returns the error for the pending calls of a stream that ended with err.
func (r *router) callFailure(s *stream, err error, accepted bool) *Error {
	if err == io.EOF {
		return newError(codes.Unavailable, "", "the router ended the stream without a response", nil)
	}
	failure := s.conn.failure(err)
	broken := newError(codes.Unavailable, "", "the stream broke: "+failure.describe(), nil)
	if accepted && failure.rejectsClient() {
		// The credentials were withdrawn, perhaps after calls were executed. The next stream decides.
		failure = broken
	}
	failure.unexecuted = failure.rejectsClient()
	broken.unexecuted = failure.unexecuted
	if r.set.failed(r, failure) {
		return failure
	}
	return broken
}
