package etalon

import (
	"cmp"
	"context"
	"slices"

	"etalon.dev/clients/go/storepb"
	"google.golang.org/grpc/codes"
)

// Keys selects the keys of a range delete: those that satisfy all its bounds. It needs either a bound
// or All, so that a bound which is empty by mistake does not delete everything.
type Keys struct {
	Start, End string // Only keys in [Start, End), where "" is no bound.
	Prefix     string // Only keys that begin with this.
	All        bool   // All keys. Excludes the bounds.
}

// PutExpiring is [Put] with an expiry.
func PutExpiring(space, key string, value []byte, expiry Expiry) Mutation {
	if expiry == (Expiry{}) {
		return Put(space, key, value)
	}
	change := Put(space, key, value).asChange()
	change.Expiry = expiry.proto
	return Mutation{change: change, invalid: expiry.invalid}
}

// DeleteRange deletes the selected keys of the space.
func DeleteRange(space string, keys Keys) Mutation {
	if bounded := keys.Start != "" || keys.End != "" || keys.Prefix != ""; bounded == keys.All {
		return Mutation{invalid: invalidArgument("a range delete needs either All, or a Start, End or Prefix that is not empty")}
	}
	bounds := &storepb.KeyRange{Start: []byte(keys.Start), End: []byte(keys.End), Prefix: []byte(keys.Prefix)}
	return Mutation{change: &storepb.Change{Space: space, Action: &storepb.Change_DeleteRange{DeleteRange: bounds}}}
}

// DeleteAll deletes the sharding key's records in all spaces.
func DeleteAll() Mutation {
	return Mutation{change: &storepb.Change{Action: &storepb.Change_DeleteAll{DeleteAll: true}}}
}

// GetAndPut is [Client.Put], and returns the previous value.
func (c *Client) GetAndPut(ctx context.Context, shardingKey ShardingKey, space, key string, value []byte, options ...CallOption) (previous []byte, found bool, err error) {
	return c.swap(ctx, shardingKey, Put(space, key, value), storepb.Previous_PREVIOUS_VALUE, options, expiryOptions)
}

// GetAndDelete is [Client.Delete], and returns the previous value.
func (c *Client) GetAndDelete(ctx context.Context, shardingKey ShardingKey, space, key string, options ...CallOption) (previous []byte, found bool, err error) {
	return c.swap(ctx, shardingKey, Delete(space, key), storepb.Previous_PREVIOUS_VALUE, options, basicOptions)
}

// Remove is [Client.Delete], and reports whether there was a record.
func (c *Client) Remove(ctx context.Context, shardingKey ShardingKey, space, key string, options ...CallOption) (found bool, err error) {
	_, found, err = c.swap(ctx, shardingKey, Delete(space, key), storepb.Previous_PREVIOUS_FOUND, options, basicOptions)
	return found, err
}

// DeleteRange atomically deletes the selected keys of a sharding key in one space.
func (c *Client) DeleteRange(ctx context.Context, shardingKey ShardingKey, space string, keys Keys, options ...CallOption) error {
	return c.Txn(ctx, shardingKey, nil, []Mutation{DeleteRange(space, keys)}, options...)
}

// DeleteAll atomically deletes the records of a sharding key in all spaces.
func (c *Client) DeleteAll(ctx context.Context, shardingKey ShardingKey, options ...CallOption) error {
	return c.Txn(ctx, shardingKey, nil, []Mutation{DeleteAll()}, options...)
}

// swap applies one mutation and returns what it replaced.
func (c *Client) swap(ctx context.Context, shardingKey ShardingKey, mutation Mutation, report storepb.Previous, options []CallOption, allowed optionGroups) ([]byte, bool, error) {
	retry := c.newRetry(ctx)
	collected := retry.accept(options, allowed)
	change := mutation.asChange()
	change.Expiry, change.Previous = collected.expiry.proto, report
	response, err := c.do(&retry, mutateRequest(shardingKey.proto(), retry.identify(shardingKey, collected.id, 0), nil, change))
	if err != nil {
		return nil, false, err
	}
	previous := response.GetMutate().GetPrevious()
	if len(previous) != 1 {
		return nil, false, newError(codes.Unknown, "", "the result has no previous value: was its request ID used for another write?", nil)
	}
	return previous[0].Value, previous[0].Found, nil
}

func (m Mutation) asChange() *storepb.Change {
	if m.change != nil {
		return m.change
	}
	change := &storepb.Change{Space: m.proto.GetSpace(), Key: m.proto.GetKey()}
	switch action := m.proto.GetChange().(type) {
	case *storepb.Mutation_Put:
		change.Action = &storepb.Change_Put{Put: action.Put}
	case *storepb.Mutation_Delete:
		change.Action = &storepb.Change_Delete{Delete: true}
	}
	return change
}

func mutateRequest(shardingKey *storepb.ShardingKey, id *storepb.RequestId, conditions []*storepb.Condition, changes ...*storepb.Change) *storepb.Request {
	mutate := &storepb.MutateRequest{ShardingKey: shardingKey, Conditions: conditions, Changes: changes, RequestId: id}
	return &storepb.Request{Call: &storepb.Request_Mutate{Mutate: mutate}}
}

// expiring turns a put, insert or update of write into a Mutate if there is an expiry.
func expiring(request *storepb.Request, write *storepb.WriteRequest, expiry Expiry) *storepb.Request {
	if expiry.proto == nil {
		return request
	}
	change := &storepb.Change{Space: write.Space, Key: write.Key, Expiry: expiry.proto}
	switch request.Call.(type) {
	case *storepb.Request_Put:
		change.Action = &storepb.Change_Put{Put: write.Value}
	case *storepb.Request_Insert:
		change.Action = &storepb.Change_Insert{Insert: write.Value}
	case *storepb.Request_Update:
		change.Action = &storepb.Change_Update{Update: write.Value}
	}
	return mutateRequest(write.ShardingKey, write.RequestId, nil, change)
}

// withMutations completes a transaction. It prefers Txn, which every router and data format supports.
func withMutations(txn *storepb.TxnRequest, mutations []Mutation) (request *storepb.Request, invalid *Error) {
	if !slices.ContainsFunc(mutations, func(m Mutation) bool { return m.change != nil || m.invalid != nil }) {
		for _, mutation := range mutations {
			txn.Mutations = append(txn.Mutations, mutation.proto)
		}
		return &storepb.Request{Call: &storepb.Request_Txn{Txn: txn}}, nil
	}
	changes := make([]*storepb.Change, len(mutations))
	for i, mutation := range mutations {
		changes[i], invalid = mutation.asChange(), cmp.Or(invalid, mutation.invalid)
	}
	return mutateRequest(txn.ShardingKey, txn.RequestId, txn.Conditions, changes...), invalid
}
