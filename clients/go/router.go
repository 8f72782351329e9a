package etalon

import (
	"context"
	"io"
	"sync"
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
	conn      *grpc.ClientConn
	store     storepb.StoreClient
	retired   chan struct{} // Closed when the address is no longer listed.
	receivers sync.WaitGroup
}

// A stream is one Batch RPC.
type stream struct {
	rpc      storepb.Store_BatchClient
	closing  chan struct{} // Closed when the stream must take no more calls.
	answered []*call       // A buffer of the receiving goroutine.

	// Guarded by the queue's mutex.
	pending map[uint64]*call
	ended   bool
}

// run opens one stream after another until the router is retired or ctx ends.
func (r *router) run(ctx context.Context) {
	defer r.conn.Close()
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
	}
}

// serve opens a stream and sends calls on it until it closes. The stream then drains in the background.
func (r *router) serve(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	rpc, err := r.store.Batch(ctx)
	if err != nil {
		cancel()
		r.set.failed(r, fromGRPC(err))
		return
	}
	s := &stream{rpc: rpc, closing: make(chan struct{}), pending: map[uint64]*call{}}
	r.set.setServing(r, true)
	r.receivers.Add(1)
	go func() {
		defer r.receivers.Done()
		defer cancel()
		r.receive(s)
	}()
	r.send(s)
	r.set.setServing(r, false)
	_ = rpc.CloseSend() // Recv reports all errors.
	// No write waits longer than this, so a router that never ends the stream cannot keep it.
	drainLimit := time.AfterFunc(maxTTL, cancel)
	context.AfterFunc(ctx, func() { drainLimit.Stop() })
}

func (r *router) send(s *stream) {
	queue := r.set.queue
	for {
		select {
		case <-queue.ready:
		case <-s.closing:
			return
		case <-r.retired:
			return
		}
		if batch := queue.take(s); batch != nil && s.rpc.Send(batch) != nil {
			return
		}
	}
}

func (r *router) receive(s *stream) {
	stopSending := sync.OnceFunc(func() { close(s.closing) })
	defer stopSending()
	for {
		batch, err := s.rpc.Recv()
		if err != nil {
			r.set.queue.end(s, r.callFailure(err))
			return
		}
		if batch.Closing {
			stopSending()
		}
		r.set.queue.answer(s, batch.Responses)
	}
}

// callFailure returns the error for the pending calls of a stream that ended with err.
func (r *router) callFailure(err error) *Error {
	if err == io.EOF {
		return newError(codes.Unavailable, "", "the router ended the stream without a response", nil)
	}
	failure := fromGRPC(err)
	if r.set.failed(r, failure) {
		return failure
	}
	return newError(codes.Unavailable, "", "the stream broke: "+failure.describe(), nil)
}
