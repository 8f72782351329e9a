package etalon

import (
	"context"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
)

// A router pings a client that has sent nothing for 5 s. On a slow link the ping queues behind the
// responses, and version 0.2.0 then closes the connection. A heartbeat during downloads prevents the ping.
const (
	heartbeatInterval = time.Second
	heartbeatBytes    = 16 << 10
)

// A lease is an RPC's use of a router. The monitor cancels the RPC if the router freezes.
type lease struct {
	router    *router
	conn      *connection
	cancel    context.CancelFunc
	stream    *stream // Nil unless the RPC is a Batch stream.
	moves     int     // How many frozen routers any other RPC has left.
	abandoned atomic.Bool
	listens   atomic.Bool // The RPC is a watch, which is not owed a prompt response.
}

// start requires the mutex of the router set. The caller must release the lease.
func (l *lease) start(r *router) {
	l.router, l.conn = r, r.conn
	l.conn.acquire()
	r.leases[l] = struct{}{}
}

func (l *lease) release() {
	l.router.set.mu.Lock()
	delete(l.router.leases, l)
	l.router.set.mu.Unlock()
	l.conn.release()
}

// failure converts the error of the RPC.
func (l *lease) failure(err error) *Error {
	if l.abandoned.Load() {
		return abandonedError()
	}
	return l.conn.failure(err)
}

func abandonedError() *Error {
	return &Error{Code: codes.Unavailable, Message: "the router stopped responding", abandoned: true}
}

// monitor feeds the routers' health and acts on it until the client is closed.
func (s *routerSet) monitor() {
	lastHeartbeat := time.Now()
	for tick := int64(1); ; tick++ {
		s.mu.Lock()
		s.checkRouters(tick)
		if time.Since(lastHeartbeat) >= heartbeatInterval {
			lastHeartbeat = time.Now()
			s.sendHeartbeats()
		}
		interval, changed := heartbeatInterval, s.changed
		if len(s.all) > 1 {
			interval, changed = healthTick, nil
		}
		s.mu.Unlock()
		select {
		case <-time.After(interval):
		case <-changed:
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *routerSet) sendHeartbeats() {
	for _, r := range s.serving {
		if r.traffic.bytes.Swap(0) >= heartbeatBytes {
			r.requestProbe()
		}
	}
}

func (s *routerSet) checkRouters(tick int64) {
	states := make([]*health, len(s.all))
	for i, r := range s.all {
		r.health.busy, r.health.heard = r.busy(), r.traffic.heard.Swap(false)
		states[i] = &r.health
	}
	checkHealth(states, tick)
	for _, r := range s.all {
		if r.suspended.Swap(r.health.suspended) != r.health.suspended {
			r.wakeSender()
			s.notify()
		}
		if r.health.probe {
			r.requestProbe()
		}
		if r.health.suspended {
			r.abandonOverdue()
		}
	}
}

func (r *router) busy() bool {
	for l := range r.leases {
		if !l.listens.Load() && (l.stream == nil || r.set.queue.hasPending(l.stream)) {
			return true
		}
	}
	return false
}

// abandonOverdue cancels whole RPCs, so that gRPC discards the attempts that it has not delivered yet.
func (r *router) abandonOverdue() {
	queue := r.set.queue
	for l := range r.leases {
		if l.stream == nil && r.health.abandons(l.moves) {
			l.abandoned.Store(true)
			l.cancel()
		} else if l.stream != nil && queue.hasPending(l.stream) && r.health.abandons(queue.mostMoves(l.stream)) {
			queue.end(l.stream, abandonedError())
			l.cancel()
		}
	}
}
