package etalon

import (
	"strconv"
	"unicode/utf8"

	"etalon.dev/clients/go/storepb"
)

// A ShardingKey selects a bucket and is part of a record's identity. Its type must be that of the
// collection's spec.shardBy. Sharding keys are comparable, and the zero value means no key.
type ShardingKey struct {
	kind   keyKind
	number uint64
	text   string
}

type keyKind uint8

const (
	noKey keyKind = iota
	intKey
	stringKey
	routingKey
)

// Int returns a sharding key of the type Int64.
func Int(key int64) ShardingKey { return ShardingKey{kind: intKey, number: uint64(key)} }

// String returns a sharding key of the type String. It may contain any bytes.
func String(key string) ShardingKey { return ShardingKey{kind: stringKey, text: key} }

// Bytes is the same as String(string(key)).
func Bytes(key []byte) ShardingKey { return String(string(key)) }

// RoutingValue addresses the records that were written with a hash and without a sharding key.
func RoutingValue(hash uint64) ShardingKey { return ShardingKey{kind: routingKey, number: hash} }

// Value returns the int64, the string or the uint64 routing value, or nil for the zero key.
func (k ShardingKey) Value() any {
	switch k.kind {
	case intKey:
		return int64(k.number)
	case stringKey:
		return k.text
	case routingKey:
		return k.number
	}
	return nil
}

// String formats the key for display.
func (k ShardingKey) String() string {
	switch k.kind {
	case intKey:
		return strconv.FormatInt(int64(k.number), 10)
	case routingKey:
		return "#" + strconv.FormatUint(k.number, 10)
	}
	return k.text
}

func (k ShardingKey) proto() *storepb.ShardingKey {
	switch k.kind {
	case intKey:
		return &storepb.ShardingKey{Value: &storepb.ShardingKey_Int{Int: int64(k.number)}}
	case stringKey:
		if utf8.ValidString(k.text) {
			return &storepb.ShardingKey{Value: &storepb.ShardingKey_Text{Text: k.text}}
		}
		return &storepb.ShardingKey{Value: &storepb.ShardingKey_Raw{Raw: []byte(k.text)}}
	case routingKey:
		return &storepb.ShardingKey{Value: &storepb.ShardingKey_RoutingValue{RoutingValue: k.number}}
	}
	return nil
}

func shardingKeyOf(key *storepb.ShardingKey) ShardingKey {
	switch value := key.GetValue().(type) {
	case *storepb.ShardingKey_Int:
		return Int(value.Int)
	case *storepb.ShardingKey_Text:
		return String(value.Text)
	case *storepb.ShardingKey_Raw:
		return Bytes(value.Raw)
	case *storepb.ShardingKey_RoutingValue:
		return RoutingValue(value.RoutingValue)
	}
	return ShardingKey{}
}

// A Ref names a record for [Client.BatchGet].
type Ref struct {
	ShardingKey ShardingKey
	Space, Key  string
}

// A Lookup is the result of one read of [Client.BatchGet].
type Lookup struct {
	Value []byte
	Found bool
}

// A Condition is a precondition of [Client.Txn].
type Condition struct{ proto *storepb.Condition }

// Exists requires that the record exists.
func Exists(space, key string) Condition {
	return Condition{&storepb.Condition{Space: space, Key: []byte(key), Check: &storepb.Condition_Exists{Exists: true}}}
}

// Missing requires that the record does not exist.
func Missing(space, key string) Condition {
	return Condition{&storepb.Condition{Space: space, Key: []byte(key), Check: &storepb.Condition_Exists{Exists: false}}}
}

// Equals requires that the record exists and has this value.
func Equals(space, key string, value []byte) Condition {
	return Condition{&storepb.Condition{Space: space, Key: []byte(key), Check: &storepb.Condition_Equals{Equals: value}}}
}

// A Mutation is one change of [Client.Txn].
type Mutation struct {
	proto   *storepb.Mutation
	change  *storepb.Change // Replaces proto for what only Mutate can express.
	invalid *Error
}

// Put creates or replaces the record.
func Put(space, key string, value []byte) Mutation {
	return Mutation{proto: &storepb.Mutation{Space: space, Key: []byte(key), Change: &storepb.Mutation_Put{Put: value}}}
}

// Delete deletes the record if it exists.
func Delete(space, key string) Mutation {
	return Mutation{proto: &storepb.Mutation{Space: space, Key: []byte(key), Change: &storepb.Mutation_Delete{Delete: true}}}
}
