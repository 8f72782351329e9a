package etalon

import (
	"context"
	"encoding/json"
	"iter"
	"runtime"
	"sync"
	"time"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc"
)

// A MapResult is the outcome of a map call on one bucket. A bucket that resharding has divided has one
// result for each part.
type MapResult struct {
	Bucket uint32          // The bucket number at that level.
	Level  uint32          // How often the bucket has been halved.
	JSON   json.RawMessage // The function's result, if Err is nil.
	Err    error           // Why the function failed on this bucket.
}

// Decode returns Err if the function failed, and otherwise decodes its result with encoding/json.
// Pass the result through [Exact], so that no number is rounded.
func (r MapResult) Decode(result any) error {
	if r.Err != nil {
		return r.Err
	}
	return decodeResult(r.JSON, result)
}

// MapCall runs a read-only stored function once on each bucket and iterates over the results. It encodes
// args, which may be nil, with encoding/json. For a read-write function, use [Client.MapWrite].
//
// A function's error is part of its bucket's result. An error of the whole call is the last element.
// Leaving the loop cancels the call for the remaining buckets, and each loop starts a new call.
func (c *Client) MapCall(ctx context.Context, function string, args any, options ...CallOption) iter.Seq2[MapResult, error] {
	collected, started := collect(options), func() {}
	if collected.write {
		started = c.expectStart(function)
	}
	return func(yield func(MapResult, error) bool) {
		started()
		if err := c.runMap(ctx, function, args, collected, func(result MapResult) bool { return yield(result, nil) }); err != nil {
			yield(MapResult{}, err)
		}
	}
}

// MapWrite runs a read-write stored function once on each bucket and returns all results. It encodes
// args, which may be nil, with encoding/json.
//
// A function's error is part of its bucket's result. If the whole call fails, MapWrite returns the
// results so far with the error.
func (c *Client) MapWrite(ctx context.Context, function string, args any, options ...CallOption) ([]MapResult, error) {
	collected := collect(options)
	collected.write = true
	var results []MapResult
	err := c.runMap(ctx, function, args, collected, func(result MapResult) bool {
		results = append(results, result)
		return true
	})
	return results, err
}

// expectStart logs a warning if started has not been called when it is collected or the client is closed.
func (c *Client) expectStart(function string) (started func()) {
	c.unstarted.Add(1)
	guard := new(struct {
		once    sync.Once
		cleanup runtime.Cleanup
	})
	guard.cleanup = runtime.AddCleanup(guard, func(function string) {
		c.unstarted.Add(-1)
		unstartedMap.log("function", function)
	}, function)
	return func() {
		guard.once.Do(func() {
			guard.cleanup.Stop()
			c.unstarted.Add(-1)
		})
	}
}

// runMap passes each result to accept, until that returns false.
func (c *Client) runMap(ctx context.Context, function string, args any, options callOptions, accept func(MapResult) bool) error {
	if invalid := options.check(basicOptions); invalid != nil {
		return invalid
	}
	if options.noBuckets {
		return nil
	}
	argsJSON, invalid := encodeArgs(args)
	request := &storepb.MapCallRequest{Function: function, ArgsJson: argsJSON, Buckets: options.buckets, Write: options.write}
	pages := pager[storepb.MapCallResponse]{retry: c.newRetry(ctx)}
	if options.write {
		var minTTL time.Duration
		deadline, bounded := ctx.Deadline()
		if !bounded {
			minTTL = maxTTL // The call continues for as long as it makes progress.
		}
		request.RequestId = pages.retry.identify(ShardingKey{}, options.id, minTTL)
		defer pages.retry.finish()
		pages.overlaps = pages.retry.doubt == maybeApplied
		pages.mayOutlastID = !bounded || deadline.After(pages.retry.id.lastAttempt())
	}
	if invalid == nil {
		_, invalid = encode(nil, request)
	}
	if invalid != nil {
		return pages.retry.fail(invalid)
	}
	pages.open = func(ctx context.Context, store storepb.StoreClient, token []byte) (grpc.ServerStreamingClient[storepb.MapCallResponse], error) {
		request.ResumeToken, request.Renewable = token, pages.renewable()
		return store.MapCall(ctx, request)
	}
	pages.consume = func(page *storepb.MapCallResponse) ([]byte, step) {
		for _, result := range page.Results {
			if !accept(mapResultOf(result)) {
				return nil, stop
			}
		}
		if page.Renew && len(page.ResumeToken) > 0 { // Without a token, no bucket is left.
			return page.ResumeToken, renew
		}
		return page.ResumeToken, readOn
	}
	return pages.run()
}

func mapResultOf(result *storepb.MapResult) MapResult {
	if failure := result.GetError(); failure != nil {
		return MapResult{Bucket: result.Bucket, Level: result.Level, Err: fromProto(failure)}
	}
	return MapResult{Bucket: result.Bucket, Level: result.Level, JSON: json.RawMessage(result.GetResultJson())}
}
