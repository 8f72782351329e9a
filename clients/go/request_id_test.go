package etalon

import (
	"context"
	"errors"
	"math/rand/v2"
	"strconv"
	"testing"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
)

// bareID returns an ID without an expiry that the process has not seen.
func bareID() RequestID { return RequestID{Client: rand.Uint64() | 1, Sequence: 1} }

// foreignID returns an ID from another process.
func foreignID(left time.Duration) RequestID {
	id := bareID()
	id.TTL, id.ExpiresAt = time.Minute, time.UnixMilli(time.Now().Add(left).UnixMilli())
	return id
}

// scripted returns a client whose attempts get these responses and then succeed, and the attempts.
func scripted(t *testing.T, responses ...*storepb.Response) (*Client, chan *storepb.Request) {
	attempts := make(chan *storepb.Request, 100)
	return connect(t, &fakeRouter{batch: answering(func(request *storepb.Request) *storepb.Response {
		if attempts <- request; len(responses) == 0 {
			return succeed(request)
		}
		response := proto.CloneOf(responses[0])
		responses = responses[1:]
		return response
	})}), attempts
}

func putWith(ctx context.Context, client *Client, id RequestID) error {
	return client.Put(ctx, alice, "s", "k", nil, WithRequestID(id))
}

func expiredAt(collectionTime time.Time) *storepb.Response {
	response := failWith(codes.FailedPrecondition, "REQUEST_EXPIRED")
	response.GetError().Metadata = map[string]string{"time_millis": strconv.FormatInt(collectionTime.UnixMilli(), 10)}
	return response
}

var (
	lostAttempt = failWith(codes.Unavailable, "OUTCOME_UNKNOWN")
	diskFull    = failWith(codes.ResourceExhausted, "DISK_FULL")
)

func TestGeneratedIDsDoNotDependOnTheClientsState(t *testing.T) {
	client, attempts := scripted(t)
	seen := map[uint64]bool{}
	for range 10 {
		client.sequence.Store(0) // A copy of the process starts from the same state.
		must(t, putWith(t.Context(), client, RequestID{}))
		seen[await(t, attempts).GetPut().RequestId.Client] = true
	}
	if len(seen) != 10 {
		t.Errorf("got %d different IDs", len(seen))
	}
}

func TestTextForm(t *testing.T) {
	minted := new(Client).NewRequestID(0)
	if minted.TTL != 300*time.Second {
		t.Errorf("the default TTL is %v", minted.TTL)
	}
	for text, want := range map[string]RequestID{
		"00000000000000ab-18446744073709551615-0-0": {Client: 0xab, Sequence: 1<<64 - 1},
		"ffffffffffffffff-0-40000-1790000000123":    {Client: 1<<64 - 1, TTL: 40 * time.Second, ExpiresAt: time.UnixMilli(1790000000123)},
		minted.String():                             minted,
	} {
		if got, err := ParseRequestID(" " + text + "\r\n"); got != want || err != nil || want.String() != text {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	const client = "00000000000000ab"
	for _, text := range []string{client + "-0-1-1", client + "-1-4294967295-18446744073709551615"} {
		if got, err := ParseRequestID(text); got.String() != text || err != nil {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
	for _, text := range []string{
		"", "ab-1-2-3", "00000000000000AB-1-2-3", "0000000000000000-1-2-3", client + "-1-2", client + "-1-2-3-4", client + "-+1-2-3",
		client + "-01-2-3", client + "-1-2-3\u00a0",
		client + "-1- 2-3", client + "-18446744073709551616-2-3", client + "-1-4294967296-3", client + "-1-2-18446744073709551616",
	} {
		_, err := ParseRequestID(text)
		wantError(t, err, ErrInvalidArgument)
	}
}

func TestARepeatThroughAnotherClientKeepsTheExpiry(t *testing.T) {
	for _, id := range []RequestID{{}, bareID(), new(Client).NewRequestID(0)} {
		client, attempts := scripted(t, lostAttempt, diskFull)
		reported := wantError(t, putWith(t.Context(), client, id), ErrOutcomeUnknown).RequestID
		first := await(t, attempts).GetPut().RequestId
		if first.ExpiresAtMillis == 0 || first.ExpiresAtMillis != reported.expiryMillis() {
			t.Fatalf("sent %v, but reported %v", first, reported)
		}
		other, repeats := scripted(t)
		other.timeout = time.Hour
		for _, again := range []RequestID{reported, {Client: reported.Client, Sequence: reported.Sequence}} {
			must(t, putWith(t.Context(), other, again))
			if repeat := await(t, repeats); !proto.Equal(repeat.GetPut().RequestId, first) || repeat.TimeoutMillis > first.TtlMillis-5000 {
				t.Errorf("%v was repeated as %v", first, repeat)
			}
		}
	}
}

func TestNothingIsSentCloseToTheExpiry(t *testing.T) {
	client, attempts := scripted(t)
	for _, id := range []RequestID{foreignID(ttlMargin), foreignID(-time.Hour), bareID().expired().RequestID} {
		_, mapErr := client.MapWrite(t.Context(), "m.f", nil, WithRequestID(id))
		for _, err := range []error{putWith(t.Context(), client, id), mapErr} {
			if e := wantError(t, err, ErrOutcomeUnknown); e.RequestID != id {
				t.Errorf("got %v for %v", e.RequestID, id)
			}
		}
	}
	wantError(t, putWith(t.Context(), client, client.NewRequestID(ttlMargin)), ErrOutcomeUnknown)
	if len(attempts) != 0 {
		t.Errorf("%v was sent", <-attempts)
	}
}

func TestARepeatNeverSaysNotApplied(t *testing.T) {
	healthy, _ := scripted(t)
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		id                  func() RequestID
		transient, rejected bool // Whether these failures leave the outcome unknown.
	}{
		"generated": {func() RequestID { return RequestID{} }, false, false},
		"minted":    {func() RequestID { return healthy.NewRequestID(0) }, true, true},
		"bare":      {bareID, true, false},
		"foreign":   {func() RequestID { return foreignID(time.Minute) }, true, true},
		"applied": {func() RequestID {
			id := bareID()
			must(t, putWith(t.Context(), healthy, id))
			return id
		}, true, true},
	} {
		client, _ := scripted(t, diskFull, failWith(codes.NotFound, "UNKNOWN_SPACE"),
			failWith(codes.FailedPrecondition, "CLOCK_SKEW"), failWith(codes.AlreadyExists, "KEY_EXISTS"))
		check := func(ctx context.Context, unknown bool) {
			t.Helper()
			if err := putWith(ctx, client, c.id()); err == nil || errors.Is(err, ErrOutcomeUnknown) != unknown {
				t.Errorf("%s: got %v", name, err)
			}
		}
		for _, unknown := range []bool{c.transient, c.rejected, c.rejected, false} {
			check(t.Context(), unknown)
		}
		check(cancelled, c.transient)
		client.Close()
		check(t.Context(), c.transient)
	}
}

func TestABareIDThatWasNeverSentGetsANewExpiry(t *testing.T) {
	client, _ := scripted(t)
	id, start := bareID(), time.Now()
	expiryAfter := func(passed time.Duration) time.Time {
		call := retry{client: client, ctx: t.Context(), start: start.Add(passed), deadline: start.Add(passed + 30*time.Second)}
		call.identify(alice, id, 0)
		defer call.finish()
		return wantError(t, call.interrupted(), ErrOutcomeUnknown).RequestID.ExpiresAt
	}
	first, kept, fresh := expiryAfter(0), expiryAfter(30*time.Second), expiryAfter(36*time.Second)
	if !kept.Equal(first) || fresh.Sub(first) != 36*time.Second {
		t.Errorf("got %v, %v and %v", first, kept, fresh)
	}
}

func TestAClockThatIsBehindIsCorrected(t *testing.T) {
	ahead := time.Now().Add(time.Hour)
	client, attempts := scripted(t, expiredAt(ahead))
	id := bareID()
	for _, id := range []RequestID{id, id, {}} {
		must(t, putWith(t.Context(), client, id))
	}
	next := func() *storepb.RequestId { return await(t, attempts).GetPut().RequestId }
	first, corrected, repeat, later := next(), next(), next(), next()
	left := time.UnixMilli(int64(corrected.ExpiresAtMillis)).Sub(ahead)
	if corrected.Client != first.Client || corrected.Sequence != first.Sequence || left < ttlSlack || left > 40*time.Second ||
		!proto.Equal(repeat, corrected) || int64(later.ExpiresAtMillis) > ahead.UnixMilli() {
		t.Errorf("got %v, %v, %v and %v", first, corrected, repeat, later)
	}
}

func TestWhenAnExpiryIsFinal(t *testing.T) {
	in := func(hours time.Duration) *storepb.Response { return expiredAt(time.Now().Add(hours * time.Hour)) }
	for name, c := range map[string]struct {
		id        RequestID
		responses []*storepb.Response
		reason    string
	}{
		"in doubt":    {RequestID{}, []*storepb.Response{lostAttempt, in(1)}, "OUTCOME_UNKNOWN"},
		"foreign":     {foreignID(time.Minute), []*storepb.Response{in(1)}, "OUTCOME_UNKNOWN"},
		"minted":      {new(Client).NewRequestID(0), []*storepb.Response{in(1)}, "OUTCOME_UNKNOWN"},
		"lower":       {RequestID{}, []*storepb.Response{in(-1)}, "REQUEST_EXPIRED"},
		"fourth time": {RequestID{}, []*storepb.Response{in(1), in(2), in(3), in(4)}, "REQUEST_EXPIRED"},
	} {
		client, attempts := scripted(t, c.responses...)
		if e := wantError(t, putWith(t.Context(), client, c.id)); e.Reason != c.reason || len(attempts) != len(c.responses) {
			t.Errorf("%s: got %v after %d attempts", name, e, len(attempts))
		}
	}
}
