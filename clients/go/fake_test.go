package etalon

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const patience = 20 * time.Second

var alice = String("alice")

// A fakeRouter is a gRPC server whose methods a test provides.
type fakeRouter struct {
	storepb.UnimplementedStoreServer
	batch    func(storepb.Store_BatchServer) error // By default every call succeeds.
	batchGet func(*storepb.BatchGetRequest) (*storepb.BatchGetResponse, error)
	scan     func(*storepb.ScanRequest, storepb.Store_ScanServer) error
	mapCall  func(*storepb.MapCallRequest, storepb.Store_MapCallServer) error

	watch        func(*storepb.WatchRequest, storepb.Store_WatchServer) error
	confirmWatch func(context.Context, *storepb.WatchRequest) error
}

func (f *fakeRouter) Batch(stream storepb.Store_BatchServer) error {
	if f.batch == nil {
		return answering(succeed)(stream)
	}
	return f.batch(stream)
}

func (f *fakeRouter) BatchGet(_ context.Context, request *storepb.BatchGetRequest) (*storepb.BatchGetResponse, error) {
	return f.batchGet(request)
}

func (f *fakeRouter) Scan(request *storepb.ScanRequest, stream storepb.Store_ScanServer) error {
	return f.scan(request, stream)
}

func (f *fakeRouter) MapCall(request *storepb.MapCallRequest, stream storepb.Store_MapCallServer) error {
	return f.mapCall(request, stream)
}

func (f *fakeRouter) Watch(request *storepb.WatchRequest, stream storepb.Store_WatchServer) error {
	return f.watch(request, stream)
}

func (f *fakeRouter) ConfirmWatch(ctx context.Context, request *storepb.WatchRequest) (*storepb.ConfirmWatchResponse, error) {
	return &storepb.ConfirmWatchResponse{}, f.confirmWatch(ctx, request)
}

// answering returns a Batch method that passes each call to answer. A nil response is never sent.
func answering(answer func(*storepb.Request) *storepb.Response) func(storepb.Store_BatchServer) error {
	return func(stream storepb.Store_BatchServer) error {
		for {
			batch, err := stream.Recv()
			if err == io.EOF {
				return nil
			} else if err != nil {
				return err
			}
			responses := &storepb.BatchResponse{}
			for _, request := range batch.Requests {
				if response := answer(request); response != nil {
					response.Id = request.Id
					responses.Responses = append(responses.Responses, response)
				}
			}
			if err := stream.Send(responses); err != nil {
				return err
			}
		}
	}
}

// succeed acknowledges a write and answers a get with its key as the value.
func succeed(request *storepb.Request) *storepb.Response {
	if get := request.GetGet(); get != nil {
		return &storepb.Response{Id: request.Id, Outcome: &storepb.Response_Get{Get: &storepb.GetResponse{Found: true, Value: get.Key}}}
	}
	return &storepb.Response{Id: request.Id, Outcome: &storepb.Response_Write{Write: &storepb.WriteResponse{}}}
}

func failWith(code codes.Code, reason string) *storepb.Response {
	return &storepb.Response{Outcome: &storepb.Response_Error{Error: &storepb.Error{Code: uint32(code), Reason: reason, Message: "as scripted"}}}
}

func statusWith(code codes.Code, reason string) error {
	s, err := status.New(code, "as scripted").WithDetails(&errdetails.ErrorInfo{Domain: "etalon.dev", Reason: reason})
	if err != nil {
		panic(err)
	}
	return s.Err()
}

// A manualStream is a Batch stream that the test drives itself.
type manualStream struct {
	storepb.Store_BatchServer
	end chan error
}

func manual() (*fakeRouter, chan manualStream) {
	streams := make(chan manualStream, 100)
	return &fakeRouter{batch: func(stream storepb.Store_BatchServer) error {
		end := make(chan error, 1)
		streams <- manualStream{stream, end}
		select {
		case err := <-end:
			return err
		case <-stream.Context().Done():
			return nil
		}
	}}, streams
}

func (s manualStream) one(t *testing.T) *storepb.Request {
	t.Helper()
	batch, err := s.Recv()
	if err != nil || len(batch.Requests) != 1 {
		t.Fatalf("want a batch of one call, got %v, %v", batch, err)
	}
	return batch.Requests[0]
}

func (s manualStream) reply(t *testing.T, request *storepb.Request, response *storepb.Response) {
	t.Helper()
	response.Id = request.Id
	must(t, s.Send(&storepb.BatchResponse{Responses: []*storepb.Response{response}}))
}

// serveOn starts a server, which has no Store service if router is nil, and returns its address.
func serveOn(t *testing.T, address string, router *fakeRouter, options ...grpc.ServerOption) (string, *grpc.Server) {
	t.Helper()
	listener, err := net.Listen("tcp", address)
	must(t, err)
	server := grpc.NewServer(append(options, grpc.MaxRecvMsgSize(64<<20))...)
	if router != nil {
		storepb.RegisterStoreServer(server, router)
	}
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return listener.Addr().String(), server
}

func serve(t *testing.T, router *fakeRouter) string {
	t.Helper()
	address, _ := serveOn(t, "127.0.0.1:0", router)
	return address
}

func connectTo(t *testing.T, addresses []string, options ...Option) *Client {
	t.Helper()
	client, err := Connect(addresses, options...)
	must(t, err)
	t.Cleanup(func() { client.Close() })
	return client
}

// connect returns a client whose stream to a new server is open.
func connect(t *testing.T, router *fakeRouter, options ...Option) *Client {
	t.Helper()
	client := connectTo(t, []string{serve(t, router)}, options...)
	eventually(t, "the stream is open", func() bool { return client.routers.outage() == "" })
	return client
}

func putAsync(ctx context.Context, client *Client, key string) chan error {
	result := make(chan error, 1)
	go func() { result <- client.Put(ctx, alice, "s", key, nil) }()
	return result
}

func await[T any](t *testing.T, values chan T) T {
	t.Helper()
	select {
	case value := <-values:
		return value
	case <-time.After(patience):
		t.Fatal("timed out")
		panic("unreachable")
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for start := time.Now(); !condition(); time.Sleep(time.Millisecond) {
		if time.Since(start) > patience {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// wantError checks that err matches all targets and returns it as an *Error.
func wantError(t *testing.T, err error, targets ...error) *Error {
	t.Helper()
	var e *Error
	if !errors.As(err, &e) {
		t.Fatalf("got %v, want an *Error", err)
	}
	for _, target := range targets {
		if !errors.Is(err, target) {
			t.Fatalf("got %v, want %v", err, target)
		}
	}
	return e
}
