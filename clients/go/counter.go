package etalon

import (
	"cmp"
	"context"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
)

// Results has the outcomes of a transaction's increments and touches, in their order.
type Results struct {
	Counters []int64 // The new value of each counter.
	Touched  []bool  // Whether each touched record exists.
}

// Increment is [Client.Increment] as a mutation. Only a new counter gets the expiry.
func Increment(space, key string, by int64, expiry Expiry) Mutation {
	change := &storepb.Change{Space: space, Key: []byte(key), Action: &storepb.Change_Increment{Increment: by}, Expiry: expiry.proto}
	return Mutation{change: change, invalid: expiry.invalid}
}

// Touch is [Client.Touch] as a mutation.
func Touch(space, key string, expiry Expiry) Mutation {
	change := &storepb.Change{Space: space, Key: []byte(key), Action: &storepb.Change_Touch{Touch: true}, Expiry: expiry.proto}
	return Mutation{change: change, invalid: expiry.invalid}
}

// Increment adds to a decimal counter and returns the sum. A missing record counts as 0 and gets the
// expiry of [WithTTL] or [WithExpiry], while an existing one keeps its own. It fails with [ErrNotANumber]
// or [ErrCounterOverflow], and needs version 0.4.0 and the Read grant.
func (c *Client) Increment(ctx context.Context, shardingKey ShardingKey, space, key string, by int64, options ...CallOption) (int64, error) {
	retry := c.newRetry(ctx)
	collected := retry.accept(options, expiryOptions)
	results, err := c.transact(&retry, shardingKey, collected.id, nil, Increment(space, key, by, collected.expiry))
	if err != nil {
		return 0, err
	}
	return results.Counters[0], nil
}

// Touch sets a record's expiry to that of [WithTTL] or [WithExpiry], or else to the TTL of its space.
// It reports whether the record exists, and needs version 0.4.0.
func (c *Client) Touch(ctx context.Context, shardingKey ShardingKey, space, key string, options ...CallOption) (found bool, err error) {
	retry := c.newRetry(ctx)
	collected := retry.accept(options, expiryOptions)
	results, err := c.transact(&retry, shardingKey, collected.id, nil, Touch(space, key, collected.expiry))
	return err == nil && results.Touched[0], err
}

// Mutate is [Client.Txn], and returns the results of the increments and touches.
func (c *Client) Mutate(ctx context.Context, shardingKey ShardingKey, conditions []Condition, mutations []Mutation, options ...CallOption) (Results, error) {
	retry := c.newRetry(ctx)
	return c.transact(&retry, shardingKey, retry.accept(options, basicOptions).id, conditions, mutations...)
}

func (c *Client) transact(retry *retry, shardingKey ShardingKey, id RequestID, conditions []Condition, mutations ...Mutation) (Results, error) {
	txn := &storepb.TxnRequest{ShardingKey: shardingKey.proto(), RequestId: retry.identify(shardingKey, id, 0)}
	for _, condition := range conditions {
		txn.Conditions = append(txn.Conditions, condition.proto)
	}
	request, invalid := withMutations(txn, mutations)
	retry.invalid = cmp.Or(retry.invalid, invalid)
	response, err := c.do(retry, request)
	if err != nil {
		return Results{}, err
	}
	increments, touches := 0, 0
	for _, mutation := range mutations {
		switch mutation.change.GetAction().(type) {
		case *storepb.Change_Increment:
			increments++
		case *storepb.Change_Touch:
			touches++
		}
	}
	results := Results{response.GetMutate().GetCounters(), response.GetMutate().GetTouched()}
	if len(results.Counters) != increments || len(results.Touched) != touches {
		return Results{}, newError(codes.Unknown, "", "the result does not match the mutations: was its request ID used for another write?", nil)
	}
	return results, nil
}
