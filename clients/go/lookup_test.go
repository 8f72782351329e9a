package etalon

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func querying(query lookupFunc) Option {
	return func(c *config) { c.lookupHost = query }
}

func TestALostQueryIsRepeatedWhileItIsStillPending(t *testing.T) {
	host, port, _ := net.SplitHostPort(serve(t, &fakeRouter{batch: answering(succeed)}))
	var lost atomic.Pointer[context.Context]
	client := connectTo(t, []string{"routers.test:" + port}, querying(func(ctx context.Context, _ string) ([]string, error) {
		if lost.CompareAndSwap(nil, &ctx) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		return []string{host}, nil
	}))
	must(t, client.Put(t.Context(), alice, "s", "k", nil))
	if err := (*lost.Load()).Err(); err == context.DeadlineExceeded {
		t.Error("the client waited for the lost query to time out")
	}
}

func TestAnOutageNamesALookupThatIsPending(t *testing.T) {
	client := connectTo(t, []string{"routers.test:7000"}, WithDefaultTimeout(10*time.Millisecond),
		querying(func(ctx context.Context, _ string) ([]string, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}))
	e := wantError(t, client.Put(t.Context(), alice, "s", "k", nil), ErrDeadlineExceeded)
	if !strings.Contains(e.Message, "no DNS lookup has finished") {
		t.Errorf("the error is %q", e.Message)
	}
}
