package etalon

import (
	"time"

	"etalon.dev/clients/go/storepb"
)

// An Expiry says when a record expires. The zero value is the space's default, and spaces without a
// TTL reject any other. Pass it to [WithExpiry] or [PutExpiring].
type Expiry struct {
	proto   *storepb.Expiry
	invalid *Error
}

// TTL expires the record this long after the write, rounded up to milliseconds. Unless the TTL is
// positive and at most 100 years, the write fails with [ErrInvalidArgument].
func TTL(ttl time.Duration) Expiry {
	if ttl <= 0 {
		return Expiry{invalid: invalidArgument("a TTL must be positive, not %v: NoExpiry keeps a record forever", ttl)}
	}
	return Expiry{proto: &storepb.Expiry{When: &storepb.Expiry_TtlMillis{TtlMillis: uint64((ttl-1)/time.Millisecond) + 1}}}
}

// ExpiresAt expires the record at this time, which must be in the years 1970 to 9999.
func ExpiresAt(at time.Time) Expiry {
	if at.Before(time.UnixMilli(1)) || at.UTC().Year() > 9999 {
		return Expiry{invalid: invalidArgument("an expiry must be after the start of 1970 and before the year 10000, not %v", at)}
	}
	return Expiry{proto: &storepb.Expiry{When: &storepb.Expiry_AtMillis{AtMillis: uint64(at.UnixMilli())}}}
}

// NoExpiry keeps the record forever, whatever the space's default is.
func NoExpiry() Expiry {
	return Expiry{proto: &storepb.Expiry{When: &storepb.Expiry_Never{Never: true}}}
}

// KeepTTL keeps the record's expiry. A new record gets the space's default.
func KeepTTL() Expiry {
	return Expiry{proto: &storepb.Expiry{When: &storepb.Expiry_Keep{Keep: true}}}
}

// WithExpiry sets the expiry for Put, Insert, Update, GetAndPut, Increment and Touch. Other methods reject it.
func WithExpiry(expiry Expiry) CallOption {
	return func(o *callOptions) { o.expiry, o.groups = expiry, o.groups|expiryOptions }
}

// WithTTL is short for WithExpiry(TTL(ttl)).
func WithTTL(ttl time.Duration) CallOption { return WithExpiry(TTL(ttl)) }

// An Entry is a record with its expiry.
type Entry struct {
	Record
	ExpiresAt time.Time // Zero if the record never expires.
}

func entryOf(record Record, expiresAtMillis uint64) Entry {
	if expiresAtMillis == 0 {
		return Entry{Record: record}
	}
	return Entry{Record: record, ExpiresAt: time.UnixMilli(int64(expiresAtMillis))}
}
