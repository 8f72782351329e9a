// Package etalon is the Go client of Etalon, a sharded, Raft-replicated key-value store.
//
// Create one [Client] per collection and share it between goroutines. It balances over the routers,
// batches concurrent calls, and retries until the deadline. Every write carries a request ID, so a
// retry never applies it twice.
//
// Keys are strings of any bytes, and values are byte slices. The client keeps no reference to an
// argument after a method returns. Failed calls return an [*Error].
package etalon

import (
	"cmp"
	"context"
	"encoding/json"
	"sync/atomic"
	"time"

	"etalon.dev/clients/go/storepb"
)

// A Client is a connection to the routers of one collection. It is safe for concurrent use.
type Client struct {
	timeout   time.Duration
	sequence  atomic.Uint64
	unstarted atomic.Int64 // Writing map calls whose iterators have not run.
	window    *window
	queue     *queue
	routers   *routerSet
	ctx       context.Context // Ends on Close.
	cancel    context.CancelFunc

	watchLimits watchLimits
}

// Connect returns a client for the routers at the given "host:port" addresses. A host name stands
// for all its IP addresses and is resolved again while the client runs. With [WithSecret], the
// addresses may be nil, which selects those in the Secret.
//
// Connect does not wait for a connection. Calls wait for one until their deadline.
func Connect(addresses []string, options ...Option) (*Client, error) {
	config := defaultConfig()
	for _, option := range options {
		option(&config)
	}
	if config.timeout <= 0 || config.maxInFlight <= 0 {
		return nil, invalidArgument("the default timeout and the limit of calls in flight must be positive")
	}
	c := &Client{
		timeout: config.timeout,
		window:  &window{limit: config.maxInFlight},
		queue:   newQueue(),

		watchLimits: watchLimits{silence: 30 * time.Second, outage: 5 * time.Second},
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	var err error
	if c.routers, err = startRouterSet(c.ctx, addresses, config, c.queue, c.window); err != nil {
		c.cancel()
		return nil, err
	}
	return c, nil
}

// Close ends all calls and closes the connections. A write that was already sent or may be a repeat
// fails with [ErrOutcomeUnknown], and any other call with [ErrClosed]. Close may be called again.
func (c *Client) Close() error {
	c.queue.close()
	c.cancel()
	c.routers.wait()
	if c.unstarted.Load() > 0 {
		unstartedMap.log()
	}
	return nil
}

// Get reads one record. A missing record is not an error.
func (c *Client) Get(ctx context.Context, shardingKey ShardingKey, space, key string, options ...CallOption) (value []byte, found bool, err error) {
	entry, found, err := c.GetEntry(ctx, shardingKey, space, key, options...)
	return entry.Value, found, err
}

// GetEntry is [Client.Get] with the record's expiry.
func (c *Client) GetEntry(ctx context.Context, shardingKey ShardingKey, space, key string, options ...CallOption) (entry Entry, found bool, err error) {
	retry := c.newRetry(ctx)
	get := &storepb.GetRequest{ShardingKey: shardingKey.proto(), Space: space, Key: []byte(key), Read: retry.accept(options, basicOptions).read}
	response, err := c.do(&retry, &storepb.Request{Call: &storepb.Request_Get{Get: get}})
	result := response.GetGet()
	if !result.GetFound() {
		return Entry{}, false, err
	}
	return entryOf(Record{shardingKey, space, key, result.Value}, result.ExpiresAtMillis), true, nil
}

// BatchGet reads up to 1,000 records of any sharding keys and returns the results in the same order.
// The reads are independent, and the call fails if one of them does.
func (c *Client) BatchGet(ctx context.Context, refs []Ref, options ...CallOption) ([]Lookup, error) {
	collected := collect(options)
	if invalid := collected.check(basicOptions); invalid != nil {
		return nil, invalid
	}
	request := &storepb.BatchGetRequest{Requests: make([]*storepb.GetRequest, len(refs))}
	for i, ref := range refs {
		request.Requests[i] = &storepb.GetRequest{ShardingKey: ref.ShardingKey.proto(), Space: ref.Space, Key: []byte(ref.Key), Read: collected.read}
	}
	if _, err := encode(nil, request); err != nil {
		return nil, err
	}
	retry := c.newRetry(ctx)
	ctx, cancel := context.WithDeadline(ctx, retry.deadline)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	for {
		response, failure := c.attemptBatchGet(ctx, request, retry.moves)
		if failure == nil {
			lookups := make([]Lookup, len(response.Responses))
			for i, get := range response.Responses {
				lookups[i] = Lookup{Value: get.Value, Found: get.Found}
			}
			return lookups, nil
		}
		if err := retry.after(failure); err != nil {
			return nil, err
		}
	}
}

func (c *Client) attemptBatchGet(ctx context.Context, request *storepb.BatchGetRequest, moves int) (*storepb.BatchGetResponse, *Error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	lease, failure := c.routers.pick(ctx, cancel, moves)
	if failure != nil {
		return nil, failure
	}
	defer lease.release()
	response, err := lease.conn.BatchGet(ctx, request)
	if err != nil {
		return nil, lease.failure(err)
	}
	return response, nil
}

// Put creates or replaces a record. In a space with a TTL, it expires after the space's default, unless
// [WithTTL] or [WithExpiry] is given.
func (c *Client) Put(ctx context.Context, shardingKey ShardingKey, space, key string, value []byte, options ...CallOption) error {
	retry := c.newRetry(ctx)
	write, expiry := writeRequest(&retry, shardingKey, space, key, value, options)
	_, err := c.do(&retry, expiring(&storepb.Request{Call: &storepb.Request_Put{Put: write}}, write, expiry))
	return err
}

// Insert creates a record. It fails with [ErrKeyExists] if there is one.
func (c *Client) Insert(ctx context.Context, shardingKey ShardingKey, space, key string, value []byte, options ...CallOption) error {
	retry := c.newRetry(ctx)
	write, expiry := writeRequest(&retry, shardingKey, space, key, value, options)
	_, err := c.do(&retry, expiring(&storepb.Request{Call: &storepb.Request_Insert{Insert: write}}, write, expiry))
	return err
}

// Update replaces a record. It fails with [ErrKeyNotFound] if there is none.
func (c *Client) Update(ctx context.Context, shardingKey ShardingKey, space, key string, value []byte, options ...CallOption) error {
	retry := c.newRetry(ctx)
	write, expiry := writeRequest(&retry, shardingKey, space, key, value, options)
	_, err := c.do(&retry, expiring(&storepb.Request{Call: &storepb.Request_Update{Update: write}}, write, expiry))
	return err
}

// Delete deletes a record. A missing record is not an error.
func (c *Client) Delete(ctx context.Context, shardingKey ShardingKey, space, key string, options ...CallOption) error {
	retry := c.newRetry(ctx)
	request := &storepb.DeleteRequest{ShardingKey: shardingKey.proto(), Space: space, Key: []byte(key), RequestId: retry.write(shardingKey, options)}
	_, err := c.do(&retry, &storepb.Request{Call: &storepb.Request_Delete{Delete: request}})
	return err
}

// Txn applies the mutations to the records of one sharding key atomically, if all conditions hold.
// Otherwise it fails with [ErrConditionFailed], and [Error.Condition] is the index of the condition.
func (c *Client) Txn(ctx context.Context, shardingKey ShardingKey, conditions []Condition, mutations []Mutation, options ...CallOption) error {
	_, err := c.Mutate(ctx, shardingKey, conditions, mutations, options...)
	return err
}

// Call runs the stored function "module.function" on the records of one sharding key. It encodes args
// and decodes the function's result into result with encoding/json. Either may be nil. Pass the result
// through [Exact], so that no number is rounded.
//
// If the function returns an error, Call fails with [ErrFunctionFailed] and [Error.FunctionCode] is
// its code. The client cannot tell whether a function writes, so it treats every call on the leader
// as a write.
func (c *Client) Call(ctx context.Context, shardingKey ShardingKey, function string, args, result any, options ...CallOption) error {
	argsJSON, invalid := encodeArgs(args)
	retry := c.newRetry(ctx)
	collected := retry.accept(options, basicOptions)
	retry.invalid = cmp.Or(retry.invalid, invalid)
	request := &storepb.CallRequest{ShardingKey: shardingKey.proto(), Function: function, ArgsJson: argsJSON, Read: collected.read}
	if request.Read.GetMode() == storepb.ReadMode_READ_MODE_LEADER {
		request.RequestId = retry.identify(shardingKey, collected.id, 0)
	}
	response, err := c.do(&retry, &storepb.Request{Call: &storepb.Request_Function{Function: request}})
	if err != nil || result == nil {
		return err
	}
	return decodeResult([]byte(response.GetFunction().GetResultJson()), result)
}

func writeRequest(retry *retry, shardingKey ShardingKey, space, key string, value []byte, options []CallOption) (*storepb.WriteRequest, Expiry) {
	collected := retry.accept(options, expiryOptions)
	id := retry.identify(shardingKey, collected.id, 0)
	return &storepb.WriteRequest{ShardingKey: shardingKey.proto(), Space: space, Key: []byte(key), Value: value, RequestId: id}, collected.expiry
}

func encodeArgs(args any) (string, *Error) {
	if args == nil {
		return "", nil
	}
	text, err := json.Marshal(args)
	if err != nil {
		return "", invalidArgument("cannot encode the function's argument: %v", err)
	}
	return string(text), nil
}
