package main

import (
	"context"
	"errors"
	"time"

	etalon "etalon.dev/clients/go"
	"etalon.dev/clients/go/storepb"
	"google.golang.org/protobuf/proto"
)

func change(ctx context.Context, client caller, r *storepb.MutateRequest) (proto.Message, error) {
	c := r.Changes[0]
	owner, key, id, expiry := keyOf(r.ShardingKey), string(c.Key), client.withID(r.RequestId), etalon.WithExpiry(expiryOf(c.Expiry))
	none := &storepb.MutateResponse{}
	switch action := c.Action.(type) {
	case *storepb.Change_Put:
		if c.Previous == storepb.Previous_PREVIOUS_VALUE {
			return previous(client.GetAndPut(ctx, owner, c.Space, key, action.Put, id, expiry))
		}
		return none, client.Put(ctx, owner, c.Space, key, action.Put, id, expiry)
	case *storepb.Change_Insert:
		return none, client.Insert(ctx, owner, c.Space, key, action.Insert, id, expiry)
	case *storepb.Change_Update:
		return none, client.Update(ctx, owner, c.Space, key, action.Update, id, expiry)
	case *storepb.Change_Delete:
		switch c.Previous {
		case storepb.Previous_PREVIOUS_VALUE:
			return previous(client.GetAndDelete(ctx, owner, c.Space, key, id))
		case storepb.Previous_PREVIOUS_FOUND:
			found, err := client.Remove(ctx, owner, c.Space, key, id)
			return previous(nil, found, err)
		}
		return none, client.Delete(ctx, owner, c.Space, key, id)
	case *storepb.Change_Increment:
		counter, err := client.Increment(ctx, owner, c.Space, key, action.Increment, id, expiry)
		return &storepb.MutateResponse{Counters: []int64{counter}}, err
	case *storepb.Change_Touch:
		found, err := client.Touch(ctx, owner, c.Space, key, id, expiry)
		return &storepb.MutateResponse{Touched: []bool{found}}, err
	case *storepb.Change_DeleteRange:
		return none, client.DeleteRange(ctx, owner, c.Space, keysOf(action.DeleteRange), id)
	case *storepb.Change_DeleteAll:
		return none, client.DeleteAll(ctx, owner, id)
	}
	return nil, errors.New("the change has no action")
}

func mutate(ctx context.Context, client caller, r *storepb.MutateRequest) (proto.Message, error) {
	mutations := make([]etalon.Mutation, len(r.Changes))
	for i, c := range r.Changes {
		switch action := c.Action.(type) {
		case *storepb.Change_Put:
			mutations[i] = etalon.PutExpiring(c.Space, string(c.Key), action.Put, expiryOf(c.Expiry))
		case *storepb.Change_Delete:
			mutations[i] = etalon.Delete(c.Space, string(c.Key))
		case *storepb.Change_Increment:
			mutations[i] = etalon.Increment(c.Space, string(c.Key), action.Increment, expiryOf(c.Expiry))
		case *storepb.Change_Touch:
			mutations[i] = etalon.Touch(c.Space, string(c.Key), expiryOf(c.Expiry))
		case *storepb.Change_DeleteRange:
			mutations[i] = etalon.DeleteRange(c.Space, keysOf(action.DeleteRange))
		case *storepb.Change_DeleteAll:
			mutations[i] = etalon.DeleteAll()
		}
	}
	results, err := client.Mutate(ctx, keyOf(r.ShardingKey), conditionsOf(r.Conditions), mutations, client.withID(r.RequestId))
	return &storepb.MutateResponse{Counters: results.Counters, Touched: results.Touched}, err
}

func previous(value []byte, found bool, err error) (proto.Message, error) {
	return &storepb.MutateResponse{Previous: []*storepb.GetResponse{{Found: found, Value: value}}}, err
}

func expiryOf(expiry *storepb.Expiry) etalon.Expiry {
	switch when := expiry.GetWhen().(type) {
	case *storepb.Expiry_TtlMillis:
		return etalon.TTL(time.Duration(when.TtlMillis) * time.Millisecond)
	case *storepb.Expiry_AtMillis:
		return etalon.ExpiresAt(time.UnixMilli(int64(when.AtMillis)))
	case *storepb.Expiry_Never:
		return etalon.NoExpiry()
	case *storepb.Expiry_Keep:
		return etalon.KeepTTL()
	}
	return etalon.Expiry{}
}

func keysOf(r *storepb.KeyRange) etalon.Keys {
	return etalon.Keys{Start: string(r.Start), End: string(r.End), Prefix: string(r.Prefix), All: proto.Size(r) == 0}
}
