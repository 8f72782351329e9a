package etalon

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

func TestTransientFailuresAreRetriedWithTheSameID(t *testing.T) {
	router, streams := manual()
	result := putAsync(t.Context(), connect(t, router), "k")
	stream := await(t, streams)
	request := stream.one(t)
	first := request.GetPut()
	if id := first.RequestId; id.Client == 0 || id.TtlMillis != 40_000 || request.TimeoutMillis == 0 || request.TimeoutMillis > 30_000 {
		t.Fatalf("unexpected request %v", request)
	}
	for _, failure := range []*storepb.Response{
		failWith(codes.Unavailable, "OUTCOME_UNKNOWN"), failWith(codes.Aborted, "WRONG_BUCKET"), failWith(codes.Canceled, ""),
		failWith(codes.ResourceExhausted, "OVERLOADED"), failWith(codes.DeadlineExceeded, "MISSING_MASTER"),
	} {
		stream.reply(t, request, failure)
		if request = stream.one(t); !proto.Equal(request.GetPut(), first) {
			t.Fatalf("the retry %v differs from %v", request, first)
		}
	}
	stream.reply(t, request, succeed(request))
	must(t, await(t, result))
}

func TestBrokenStreamsAreRetriedWithTheSameID(t *testing.T) {
	for _, end := range []error{nil, status.Error(codes.Unavailable, ""), status.Error(codes.ResourceExhausted, "")} {
		router, streams := manual()
		result := putAsync(t.Context(), connect(t, router), "k")
		stream := await(t, streams)
		first := stream.one(t)
		stream.end <- end
		stream = await(t, streams)
		second := stream.one(t)
		if !proto.Equal(first.GetPut(), second.GetPut()) {
			t.Fatalf("the retry %v differs from %v", second, first)
		}
		stream.reply(t, second, succeed(second))
		must(t, await(t, result))
	}
}

func TestResultsHaveKindsAndAreNotRetried(t *testing.T) {
	for _, c := range []struct {
		code   codes.Code
		reason string
		kind   error
	}{
		{codes.AlreadyExists, "KEY_EXISTS", ErrKeyExists},
		{codes.NotFound, "KEY_NOT_FOUND", ErrKeyNotFound},
		{codes.NotFound, "UNKNOWN_SPACE", ErrUnknownSpace},
		{codes.FailedPrecondition, "CONDITION_FAILED", ErrConditionFailed},
		{codes.FailedPrecondition, "FUNCTION_FAILED", ErrFunctionFailed},
		{codes.ResourceExhausted, "FUNCTION_LIMIT", ErrFunctionLimit},
		{codes.Unimplemented, "UNKNOWN_FUNCTION", ErrUnknownFunction},
		{codes.InvalidArgument, "TOO_LARGE", ErrTooLarge},
		{codes.InvalidArgument, "MALFORMED", ErrInvalidArgument},
		{codes.ResourceExhausted, "DISK_FULL", nil},
	} {
		var attempts atomic.Int32
		client := connect(t, &fakeRouter{batch: answering(func(*storepb.Request) *storepb.Response {
			attempts.Add(1)
			response := failWith(c.code, c.reason)
			response.GetError().Metadata = map[string]string{"condition": "2", "code": "BROKE"}
			return response
		})})
		err := fmt.Errorf("wrapped: %w", client.Txn(t.Context(), alice, nil, nil))
		e := wantError(t, err)
		if e.kind != c.kind || (c.kind != nil && !errors.Is(err, c.kind)) || status.Code(err) != c.code || e.Reason != c.reason ||
			e.Condition != 2 || FunctionCode(err) != "BROKE" || attempts.Load() != 1 {
			t.Errorf("%s: got %#v after %d attempts", c.reason, e, attempts.Load())
		}
	}
}

func TestOnlyAResultSettlesALostAttempt(t *testing.T) {
	for _, c := range []struct {
		second *storepb.Response
		want   error
	}{
		{failWith(codes.AlreadyExists, "KEY_EXISTS"), ErrKeyExists},
		{failWith(codes.ResourceExhausted, "DISK_FULL"), ErrOutcomeUnknown},
		{failWith(codes.NotFound, "UNKNOWN_SPACE"), ErrOutcomeUnknown},
	} {
		router, streams := manual()
		result := putAsync(t.Context(), connect(t, router), "k")
		stream := await(t, streams)
		stream.one(t)
		stream.end <- status.Error(codes.Unavailable, "")
		stream = await(t, streams)
		stream.reply(t, stream.one(t), c.second)
		if e := wantError(t, await(t, result), c.want); !strings.Contains(e.Error(), c.second.GetError().Reason) {
			t.Errorf("%v does not name the cause", e)
		}
	}
}

func TestDeadline(t *testing.T) {
	client := connect(t, &fakeRouter{batch: answering(func(*storepb.Request) *storepb.Response { return nil })},
		WithDefaultTimeout(50*time.Millisecond))
	_, _, err := client.Get(t.Context(), alice, "s", "k")
	wantError(t, err, ErrDeadlineExceeded, context.DeadlineExceeded)
	wantError(t, client.Call(t.Context(), alice, "m.f", nil, nil, ReadFrom(Nearest, 0)), ErrDeadlineExceeded)
	eventually(t, "a write is sent before its deadline", func() bool {
		err = client.Put(t.Context(), alice, "s", "k", nil)
		return !errors.Is(err, ErrDeadlineExceeded)
	})
	if e := wantError(t, err, ErrOutcomeUnknown, context.DeadlineExceeded); e.RequestID.Client == 0 || e.RequestID.Sequence != client.sequence.Load() {
		t.Errorf("the error has the request ID %v", e.RequestID)
	}
}

func TestCancellation(t *testing.T) {
	router, streams := manual()
	client := connect(t, router)
	stream := await(t, streams)
	ctx, cancel := context.WithCancel(t.Context())
	result := putAsync(ctx, client, "abandoned")
	abandoned := stream.one(t)
	cancel()
	wantError(t, await(t, result), ErrOutcomeUnknown, context.Canceled)

	if e := wantError(t, client.Put(ctx, alice, "s", "never sent", nil), context.Canceled); e.kind != nil {
		t.Errorf("a call that was not sent failed with %v", e)
	}

	// The late response must not reach the next call, which may reuse the same memory.
	result = putAsync(t.Context(), client, "next")
	next := stream.one(t)
	if key := string(next.GetPut().Key); key != "next" {
		t.Fatalf("the call %q was sent", key)
	}
	stream.reply(t, abandoned, failWith(codes.AlreadyExists, "KEY_EXISTS"))
	stream.reply(t, next, succeed(next))
	must(t, await(t, result))
}

func TestCloseEndsSentAndWaitingCalls(t *testing.T) {
	router, streams := manual()
	client := connect(t, router, WithMaxInFlight(1))
	sent := putAsync(t.Context(), client, "sent")
	await(t, streams).one(t)
	waiting := putAsync(t.Context(), client, "waiting")
	must(t, client.Close())
	wantError(t, await(t, sent), ErrOutcomeUnknown)
	wantError(t, await(t, waiting), ErrClosed)
	_, err := client.BatchGet(t.Context(), nil)
	wantError(t, err, ErrClosed)
	_, err = keysOf(client.Scan(t.Context(), Range{}))
	wantError(t, err, ErrClosed)
}

func TestRequestIDs(t *testing.T) {
	client := connect(t, &fakeRouter{})
	start := time.Now()
	identify := func(timeout time.Duration, options ...CallOption) (*storepb.RequestId, time.Duration) {
		r := retry{client: client, start: start, deadline: start.Add(timeout)}
		id := r.write(alice, options)
		defer r.finish()
		return id, r.deadline.Sub(start)
	}
	short, timeout := identify(time.Second)
	if short.TtlMillis != 11_000 || timeout != time.Second {
		t.Errorf("1 s: got %v and %v", short, timeout)
	}
	long, timeout := identify(1<<63 - 1)
	if long.TtlMillis != 600_000 || timeout != 595*time.Second || long.Sequence == short.Sequence {
		t.Errorf("no end: got %v and %v", long, timeout)
	}
	number := bareID().Client
	own, _ := identify(time.Second, WithRequestID(RequestID{Client: number, Sequence: 8, TTL: time.Minute}))
	if !proto.Equal(own, &storepb.RequestId{Client: number, Sequence: 8, TtlMillis: 60_000, ExpiresAtMillis: uint64(start.UnixMilli()) + 60_000}) {
		t.Errorf("own ID: got %v", own)
	}
}

func TestBackoffGrowsWithinItsBounds(t *testing.T) {
	var delays backoff
	for i := range 100 {
		if delay := delays.next(); delay < minBackoff || delay > maxBackoff || (i > 5 && delay < maxBackoff/2) {
			t.Fatalf("delay %d is %v", i, delay)
		}
	}
}

func TestBatchGetRetriesAndReadsErrorDetails(t *testing.T) {
	var attempts atomic.Int32
	client := connect(t, &fakeRouter{batchGet: func(request *storepb.BatchGetRequest) (*storepb.BatchGetResponse, error) {
		switch attempts.Add(1) {
		case 1:
			return nil, statusWith(codes.ResourceExhausted, "OVERLOADED")
		case 2:
			return &storepb.BatchGetResponse{Responses: []*storepb.GetResponse{{}, {Found: true, Value: request.Requests[1].Key}}}, nil
		}
		return nil, statusWith(codes.NotFound, "UNKNOWN_SPACE")
	}})
	refs := []Ref{{alice, "s", "a"}, {Int(-1), "s", "\xff"}}
	lookups, err := client.BatchGet(t.Context(), refs)
	if err != nil || len(lookups) != 2 || lookups[0].Found || !lookups[1].Found || string(lookups[1].Value) != "\xff" {
		t.Fatalf("got %v, %v", lookups, err)
	}
	_, err = client.BatchGet(t.Context(), refs)
	wantError(t, err, ErrUnknownSpace)
}

func TestCallEncodesAndDecodesJSON(t *testing.T) {
	client := connect(t, &fakeRouter{batch: answering(func(request *storepb.Request) *storepb.Response {
		call := request.GetFunction()
		result := fmt.Sprintf(`{"Args": [%s], "HasID": %t}`, call.ArgsJson, call.RequestId != nil)
		return &storepb.Response{Outcome: &storepb.Response_Function{Function: &storepb.CallResponse{ResultJson: result}}}
	})})
	var result struct {
		Args  []int64
		HasID bool
	}
	must(t, client.Call(t.Context(), alice, "m.f", int64(1<<63-1), &result))
	if len(result.Args) != 1 || result.Args[0] != 1<<63-1 || !result.HasID {
		t.Errorf("on the leader: got %+v", result)
	}
	must(t, client.Call(t.Context(), alice, "m.f", nil, &result, ReadFrom(Balanced, time.Second)))
	if len(result.Args) != 0 || result.HasID {
		t.Errorf("on any replica: got %+v", result)
	}
	wantError(t, client.Call(t.Context(), alice, "m.f", make(chan int), nil), ErrInvalidArgument)
	if e := wantError(t, client.Call(t.Context(), alice, "m.f", "text", &result)); !strings.Contains(e.Message, "succeeded") {
		t.Errorf("got %v", e)
	}
}
