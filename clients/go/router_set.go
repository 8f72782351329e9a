package etalon

import (
	"context"
	"net"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	grpcbackoff "google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"
)

const (
	// Names are resolved at the longer interval, and at the shorter one while streams end or fail.
	minResolveInterval = 500 * time.Millisecond
	maxResolveInterval = 10 * time.Second
)

func dialOptions(traffic *traffic) []grpc.DialOption {
	return []grpc.DialOption{
		traffic.metering(insecure.NewCredentials()),
		grpc.WithNoProxy(),
		grpc.WithUserAgent("etalon-go"),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(maxMessageBytes), grpc.MaxCallSendMsgSize(maxMessageBytes)),
		// gRPC for Go pings at most every 10 s. Any frame counts as a response, so a slow download survives.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second}),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff:           grpcbackoff.Config{BaseDelay: minBackoff, Multiplier: 2, Jitter: 0.2, MaxDelay: maxBackoff},
			MinConnectTimeout: 5 * time.Second,
		}),
		// Fixed windows turn off the bandwidth estimate, which adds a ping to most responses.
		grpc.WithInitialWindowSize(4 << 20),
		grpc.WithInitialConnWindowSize(16 << 20),
	}
}

// A routerSet keeps one router for each IP address of the given names. gRPC's round_robin would
// balance streams, not calls, and does not reveal how many streams it takes to reach every router.
type routerSet struct {
	config   config
	secrets  *secretWatcher // Nil without a Secret.
	queue    *queue
	window   *window
	ctx      context.Context
	running  sync.WaitGroup
	resolve  []chan struct{} // One for each name.
	resolved atomic.Bool     // Whether any lookup has succeeded.

	mu      sync.Mutex
	all     []*router
	serving []*router     // The routers with an open stream.
	changed chan struct{} // Closed and replaced when the other fields change.
	next    int
	failure *Error // Why the last lookup, connection or stream failed.
}

func startRouterSet(ctx context.Context, addresses []string, config config, queue *queue, window *window) (*routerSet, error) {
	s := &routerSet{config: config, queue: queue, window: window, ctx: ctx, changed: make(chan struct{})}
	if config.secret != nil {
		var err error
		if s.secrets, err = newSecretWatcher(*config.secret); err == nil && len(addresses) == 0 {
			addresses, err = readSecretAddresses(*config.secret)
		}
		if err != nil {
			return nil, invalidArgument("cannot use the Secret in %q: %v", *config.secret, err)
		}
	}
	if len(addresses) == 0 {
		return nil, invalidArgument("no router address was given")
	}
	for _, address := range addresses {
		host, port, err := net.SplitHostPort(address)
		if number, portErr := strconv.ParseUint(port, 10, 16); err != nil || host == "" || portErr != nil || number == 0 {
			return nil, invalidArgument("the router address %q is not of the form host:port", address)
		}
		s.resolve = append(s.resolve, make(chan struct{}, 1))
	}
	for i, address := range addresses {
		s.spawn(func() { s.watch(address, s.resolve[i]) })
	}
	if s.secrets != nil {
		s.spawn(func() { s.secrets.run(ctx) })
	}
	s.spawn(s.monitor)
	return s, nil
}

func (s *routerSet) spawn(run func()) {
	s.running.Go(func() {
		run()
	})
}

// wait returns when all connections are closed, after the context has ended.
func (s *routerSet) wait() { s.running.Wait() }

// watch starts and retires routers as the IP addresses of one name change.
func (s *routerSet) watch(address string, resolve <-chan struct{}) {
	routers := map[string]*router{}
	for {
		interval := maxResolveInterval
		if err := s.refresh(address, routers); err != nil {
			s.failed(nil, newError(codes.Unavailable, "", err.Error(), nil))
			interval = 0
		}
		select {
		case <-time.After(minResolveInterval):
		case <-s.ctx.Done():
			return
		}
		select {
		case <-time.After(interval):
		case <-resolve:
		case <-s.ctx.Done():
			return
		}
	}
}

// refresh resolves a name once. If that fails, the known routers stay in use.
func (s *routerSet) refresh(address string, routers map[string]*router) error {
	host, port, _ := net.SplitHostPort(address) // Checked by startRouterSet.
	ips, err := lookUp(s.ctx, s.config.lookupHost, host)
	if err != nil {
		return err
	}
	s.resolved.Store(true)
	for _, ip := range ips {
		if routers[ip] != nil {
			continue
		}
		target := url.URL{Scheme: "passthrough", Path: "/" + net.JoinHostPort(ip, port)}
		r := &router{set: s, target: target.String(), retired: make(chan struct{}), wake: make(chan struct{}, 1), leases: map[*lease]struct{}{}}
		// The authority is the name, so that a certificate for the name matches.
		r.options = append(dialOptions(&r.traffic), grpc.WithAuthority(address))
		for _, option := range s.config.dial {
			r.options = append(r.options, option(&r.traffic))
		}
		if err := r.dial(); err != nil {
			return err
		}
		routers[ip] = r
		s.spawn(func() { s.run(r) })
	}
	for ip, r := range routers {
		if !slices.Contains(ips, ip) {
			close(r.retired)
			delete(routers, ip)
		}
	}
	return nil
}

// run has the monitor watch a router for as long as it runs.
func (s *routerSet) run(r *router) {
	s.mu.Lock()
	s.all = append(s.all, r)
	s.mu.Unlock()
	r.run(s.ctx)
	s.mu.Lock()
	s.all = slices.DeleteFunc(s.all, func(other *router) bool { return other == r })
	s.mu.Unlock()
}

func (s *routerSet) resolveSoon() {
	for _, resolve := range s.resolve {
		select {
		case resolve <- struct{}{}:
		default:
		}
	}
}

func (s *routerSet) setServing(r *router, serving bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if serving {
		s.serving, s.failure = append(s.serving, r), nil
	} else {
		s.serving = slices.DeleteFunc(s.serving, func(other *router) bool { return other == r })
	}
	r.health.serving = serving
	if !s.config.fixedWindow {
		s.window.resize(max(defaultWindow, windowPerRouter*len(s.serving)))
	}
	s.notify()
}

func (s *routerSet) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// failed records a failure of r, or of a lookup if r is nil. If r rejects this client and no other
// router is serving, waiting is pointless: failed then rejects the queued calls and returns true.
func (s *routerSet) failed(r *router, failure *Error) bool {
	s.mu.Lock()
	s.failure = failure
	s.notify()
	final := failure.rejectsClient() && !slices.ContainsFunc(s.serving, func(other *router) bool { return other != r })
	s.mu.Unlock()
	if final {
		s.queue.reject(failure)
	}
	return final
}

// outage returns why no router is serving, or "" if one is.
func (s *routerSet) outage() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case len(s.serving) > 0:
		return ""
	case s.failure == nil && !s.resolved.Load():
		return "no DNS lookup has finished"
	case s.failure == nil:
		return "no connection attempt has finished"
	}
	if s.secrets != nil {
		return s.failure.Message + s.secrets.problems()
	}
	return s.failure.Message
}

// rejects reports whether no router is serving and the last one rejected this client.
func (s *routerSet) rejects() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.serving) == 0 && s.failure != nil && s.failure.rejectsClient()
}

func (s *routerSet) leaseStream(r *router, stream *stream, cancel context.CancelFunc) *lease {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := &lease{cancel: cancel, stream: stream}
	l.start(r)
	return l
}

// pick waits for a serving router that is not suspended, for an RPC of its own that cancel ends. The
// routers take turns. The caller must release the lease.
func (s *routerSet) pick(ctx context.Context, cancel context.CancelFunc, moves int) (*lease, *Error) {
	for {
		s.mu.Lock()
		for range s.serving {
			s.next = (s.next + 1) % len(s.serving)
			if r := s.serving[s.next]; !r.health.suspended {
				l := &lease{cancel: cancel, moves: moves}
				l.start(r)
				s.mu.Unlock()
				return l, nil
			}
		}
		changed, failure := s.changed, s.failure
		s.mu.Unlock()
		if failure != nil && failure.rejectsClient() {
			return nil, failure
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, fromGRPC(status.FromContextError(ctx.Err()).Err())
		case <-s.ctx.Done():
			return nil, closedError()
		}
	}
}
