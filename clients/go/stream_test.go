package etalon

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

func TestClosingDrainsTheStreamAndOpensAnother(t *testing.T) {
	router, streams := manual()
	client := connect(t, router)
	old := await(t, streams)
	draining := putAsync(t.Context(), client, "old")
	request := old.one(t)
	must(t, old.Send(&storepb.BatchResponse{Closing: true}))
	if _, err := old.Recv(); err != io.EOF {
		t.Fatalf("got %v, want a half-close", err)
	}

	fresh := await(t, streams)
	result := putAsync(t.Context(), client, "new")
	next := fresh.one(t)
	if key := string(next.GetPut().Key); key != "new" {
		t.Fatalf("%q was sent on the new stream", key)
	}
	fresh.reply(t, next, succeed(next))
	must(t, await(t, result))

	old.reply(t, request, succeed(request))
	must(t, await(t, draining))
}

func TestWaitingCallsFormBatchesOfLimitedSize(t *testing.T) {
	q := newQueue()
	for _, size := range []int{0, 100, 600 << 10, 600 << 10, 2 << 20, 1} {
		body, err := encode(nil, &storepb.Request{Call: &storepb.Request_Put{Put: &storepb.WriteRequest{Value: make([]byte, size)}}})
		if err != nil {
			t.Fatal(err)
		}
		q.add(&call{body: body, deadline: time.Now().Add(time.Hour)})
	}
	expired := &call{deadline: time.Now(), done: make(chan struct{}, 1)}
	q.add(expired)
	s := &stream{pending: map[uint64]*call{}}
	var counts []int
	for len(q.ready) > 0 {
		<-q.ready
		encoded, err := proto.Marshal(q.take(s))
		must(t, err)
		var batch storepb.BatchRequest
		must(t, proto.Unmarshal(encoded, &batch))
		counts = append(counts, len(batch.Requests))
	}
	if !slices.Equal(counts, []int{3, 1, 1, 1}) || len(s.pending) != 6 || expired.failure == nil {
		t.Errorf("got batches of %v calls, %d pending, and %v for the expired one", counts, len(s.pending), expired.failure)
	}
}

func TestTheLastWokenGoroutineStartsTheBatch(t *testing.T) {
	q := newQueue()
	q.waking.Store(2)
	q.resumed()
	if q.add(&call{}); len(q.ready) != 0 {
		t.Fatal("the batch was started while another goroutine was waking")
	}
	if q.resumed(); len(q.ready) != 1 {
		t.Fatal("the batch was not started, although the last goroutine may never call again")
	}
}

func TestUnsendableCallsFailAlone(t *testing.T) {
	router, streams := manual()
	client := connect(t, router)
	stream := await(t, streams)
	result := putAsync(t.Context(), client, "k")
	request := stream.one(t)

	huge := make([]byte, 64<<20)
	wantError(t, client.Put(t.Context(), alice, "s", "k", huge), ErrTooLarge)
	wantError(t, client.Put(t.Context(), alice, "\xff", "k", nil), ErrInvalidArgument)
	_, err := client.BatchGet(t.Context(), []Ref{{Space: "\xff"}})
	wantError(t, err, ErrInvalidArgument)
	_, err = keysOf(client.Scan(t.Context(), Range{Space: "\xff"}))
	wantError(t, err, ErrInvalidArgument)

	stream.reply(t, request, succeed(request))
	must(t, await(t, result))
}

func TestMessagesMayExceedTheDefaultLimitOfGRPC(t *testing.T) {
	key := strings.Repeat("\xff", 5<<20)
	value, _, err := connect(t, &fakeRouter{}).Get(t.Context(), Bytes([]byte{0xff}), "s", key)
	if err != nil || string(value) != key {
		t.Fatalf("got %d bytes, %v", len(value), err)
	}
}

func TestCallsInFlightAreBounded(t *testing.T) {
	router, streams := manual()
	client := connect(t, router, WithMaxInFlight(1))
	putAsync(t.Context(), client, "first")
	await(t, streams).one(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	// Had it been sent, its outcome would be unknown.
	wantError(t, client.Put(ctx, alice, "s", "second", nil), ErrDeadlineExceeded)
}

func TestCallsGetTheirOwnResponsesWhileStreamsEnd(t *testing.T) {
	var streams atomic.Int32
	router := &fakeRouter{batch: func(stream storepb.Store_BatchServer) error {
		graceful := streams.Add(1)%2 == 0
		for served := 0; ; {
			batch, err := stream.Recv()
			if err != nil {
				return nil
			}
			if served += len(batch.Requests); served > 500 && !graceful {
				return status.Error(codes.Unavailable, "")
			}
			response := &storepb.BatchResponse{Closing: served > 500}
			for _, request := range slices.Backward(batch.Requests) {
				response.Responses = append(response.Responses, succeed(request))
			}
			if err := stream.Send(response); err != nil {
				return err
			}
		}
	}}
	client := connectTo(t, []string{serve(t, router), serve(t, router)}, WithMaxInFlight(24))
	var running sync.WaitGroup
	for caller := range 32 {
		running.Go(func() {
			for i := range 100 {
				// Half of the callers give up at about the time when the response arrives.
				impatient, timeout := caller%2 == 0, patience
				if impatient {
					timeout = time.Duration(i) * 10 * time.Microsecond
				}
				ctx, cancel := context.WithTimeout(t.Context(), timeout)
				key := fmt.Sprint(caller, "/", i)
				value, _, err := client.Get(ctx, alice, "s", key)
				cancel()
				if string(value) != key && !(impatient && errors.Is(err, ErrDeadlineExceeded)) {
					t.Errorf("%s: got %q, %v", key, value, err)
				}
			}
		})
	}
	running.Wait()
	if waking := client.queue.waking.Load(); waking != 0 || streams.Load() < 3 {
		t.Errorf("%d calls are still counted as waking after %d streams", waking, streams.Load())
	}
}

func TestTheOnlyRouterRestarts(t *testing.T) {
	router, streams := manual()
	address, server := serveOn(t, "127.0.0.1:0", router)
	client := connectTo(t, []string{address})
	lost := putAsync(t.Context(), client, "lost")
	await(t, streams).one(t)
	server.Stop()
	eventually(t, "the connection is refused", func() bool { return strings.Contains(client.routers.outage(), "refused") })
	queued := putAsync(t.Context(), client, "queued")
	serveOn(t, address, &fakeRouter{})
	must(t, await(t, lost))
	must(t, await(t, queued))
}

func lookingUp(lookup func() ([]string, error)) Option {
	return func(c *config) {
		c.lookupHost = func(context.Context, string) ([]string, error) { return lookup() }
	}
}

func TestLoadFollowsTheAddressesOfAName(t *testing.T) {
	var calls [3]atomic.Int32
	port := "0"
	for i := range calls {
		address, _ := serveOn(t, fmt.Sprintf("127.0.0.%d:%s", i+1, port), &fakeRouter{batch: answering(func(r *storepb.Request) *storepb.Response {
			calls[i].Add(1)
			return succeed(r)
		})})
		_, port, _ = net.SplitHostPort(address)
	}
	var ips atomic.Value
	ips.Store([]string{"127.0.0.1", "127.0.0.2"})
	client := connectTo(t, []string{"routers.test:" + port}, lookingUp(func() ([]string, error) { return ips.Load().([]string), nil }))
	awaitLoadOn := func(want [3]bool) {
		eventually(t, fmt.Sprint("the load is on ", want), func() bool {
			for range 20 {
				must(t, client.Put(t.Context(), alice, "s", "k", nil))
			}
			return want == [3]bool{calls[0].Swap(0) > 0, calls[1].Swap(0) > 0, calls[2].Swap(0) > 0}
		})
	}
	awaitLoadOn([3]bool{true, true, false})
	ips.Store([]string{"127.0.0.2", "127.0.0.3"})
	client.routers.resolveSoon()
	awaitLoadOn([3]bool{false, true, true})
}

func TestAnOutageIsNamedAndLeavesNoDoubt(t *testing.T) {
	client := connectTo(t, []string{"routers.test:7000"}, WithDefaultTimeout(10*time.Millisecond),
		lookingUp(func() ([]string, error) { return nil, errors.New("no such host") }))
	eventually(t, "the error names the failed lookup", func() bool {
		e := wantError(t, client.Put(t.Context(), alice, "s", "k", nil), ErrDeadlineExceeded)
		return strings.Contains(e.Message, "no such host")
	})
}

func TestARouterWithoutTheAPI(t *testing.T) {
	old := serve(t, nil)
	client := connectTo(t, []string{old})
	_, batchErr := client.BatchGet(t.Context(), nil)
	_, scanErr := keysOf(client.Scan(t.Context(), Range{}))
	for _, err := range []error{client.Put(t.Context(), alice, "s", "k", nil), batchErr, scanErr} {
		if e := wantError(t, err); e.Code != codes.Unimplemented || e.kind != nil || !strings.Contains(e.Message, "upgrade the router") {
			t.Errorf("got %v", e)
		}
	}
}

func TestCredentialsAreCheckedAgainstTheName(t *testing.T) {
	https := httptest.NewTLSServer(nil) // It provides a certificate for example.com.
	https.Close()
	address, _ := serveOn(t, "127.0.0.1:0", &fakeRouter{}, grpc.Creds(credentials.NewServerTLSFromCert(&https.TLS.Certificates[0])))
	_, port, _ := net.SplitHostPort(address)
	options := []Option{WithCredentials(trusting(https.Certificate())), lookingUp(func() ([]string, error) { return []string{"127.0.0.1"}, nil })}
	must(t, connectTo(t, []string{"example.com:" + port}, options...).Put(t.Context(), alice, "s", "k", nil))
	other := connectTo(t, []string{"other.test:" + port}, options...)
	eventually(t, "the certificate is rejected", func() bool { return strings.Contains(other.routers.outage(), "not other.test") })
}

func trusting(certificate *x509.Certificate) credentials.TransportCredentials {
	roots := x509.NewCertPool()
	roots.AddCert(certificate)
	return credentials.NewClientTLSFromCert(roots, "")
}

func TestConnectRejectsBadAddresses(t *testing.T) {
	for _, addresses := range [][]string{nil, {""}, {"router"}, {":7000"}, {"router:0"}, {"router:70000"}, {"http://router:7000"}, {"a:1,b:2"}} {
		_, err := Connect(addresses)
		wantError(t, err, ErrInvalidArgument)
	}
}
