package etalon

import (
	"context"
	"time"
)

const (
	lookupTimeout = 10 * time.Second
	// The system's resolver usually waits 5 s before it repeats a lost query.
	firstLookupRepeat = 500 * time.Millisecond
)

type lookupFunc func(ctx context.Context, host string) ([]string, error)

// lookUp returns the first result for host. While there is none, it starts another query at doubling
// intervals. The earlier ones continue, so a slow DNS server still gets its full time.
func lookUp(ctx context.Context, query lookupFunc, host string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	type result struct {
		ips []string
		err error
	}
	first := make(chan result, 1)
	for interval := firstLookupRepeat; ; interval *= 2 {
		go func() {
			ips, err := query(ctx, host)
			select {
			case first <- result{ips, err}:
			default:
			}
		}()
		select {
		case r := <-first:
			return r.ips, r.err
		case <-time.After(interval):
		}
	}
}
