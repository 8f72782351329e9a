package etalon

import (
	"container/list"
	"hash/maphash"
	"sync"
	"time"
)

// processIDs is shared by all clients, because an application may repeat a write through a new one.
var processIDs = newIDTable(1 << 15)

// An idTable remembers the expiry and the fate of the request IDs that the application holds. An ID on
// another sharding key is another write, as it is for the shard. The table is safe for concurrent use.
type idTable struct {
	limit int // Of each list.
	seed  maphash.Seed

	mu      sync.Mutex
	entries map[idKey]*idEntry
	// The entries that no call uses, oldest first. The lists are bounded separately, so that neither
	// successful writes nor the generated IDs of an outage displace a supplied ID that is in doubt.
	settled, unknown, generated list.List
}

type idKey struct {
	client, sequence uint64
	scope            uint64 // A hash of the sharding key.
}

type idEntry struct {
	key         idKey
	id          timedID
	calls       int
	doubt       doubt // With which another call starts.
	appliedHere bool  // Whether an attempt of this process may have been applied.
	answered    bool  // Whether the last call has returned the write's result.
	renewed     bool  // Whether a map call has moved on to a later expiry.

	list    *list.List // Nil while a call uses the entry.
	element *list.Element
}

// A doubt says whether a write may have been applied.
type doubt uint8

const (
	notApplied  doubt = iota
	maybeRepeat       // The application supplied the ID, and another process may have used it.
	maybeApplied
)

// A claim is one call's use of a request ID. The zero value belongs to a read.
type claim struct {
	id          timedID
	doubt       doubt
	choseExpiry bool
	lost        bool     // Whether an attempt of this call may have been applied.
	answered    bool     // Whether the call has the write's result.
	renewed     bool     // Whether the expiry covers only the rest of a map call.
	entry       *idEntry // Nil if the table does not track this use.
}

// markLost records that an attempt may have been applied.
func (c *claim) markLost() { c.doubt, c.lost = maybeApplied, true }

// repeatable returns the ID with which the application may repeat the call.
func (c *claim) repeatable() timedID {
	if c.renewed {
		return c.id.expired()
	}
	return c.id
}

func newIDTable(limit int) *idTable {
	return &idTable{limit: limit, seed: maphash.MakeSeed(), entries: map[idKey]*idEntry{}}
}

func (t *idTable) keyOf(id RequestID, scope ShardingKey) idKey {
	return idKey{id.Client, id.Sequence, maphash.Comparable(t.seed, scope)}
}

// adopt records a generated ID that an ErrOutcomeUnknown passes to the application.
func (t *idTable) adopt(id timedID, scope ShardingKey) {
	e := &idEntry{key: t.keyOf(id.RequestID, scope), id: id, doubt: maybeApplied, appliedHere: true}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.entries[e.key] == nil {
		t.entries[e.key] = e
		t.park(e, &t.generated)
	}
}

func (t *idTable) park(e *idEntry, into *list.List) {
	e.list, e.element = into, into.PushBack(e)
	if into.Len() > t.limit {
		delete(t.entries, into.Remove(into.Front()).(*idEntry).key)
	}
}

// acquire starts a call with a supplied ID. If the call chooses the expiry, the TTL is at least minTTL.
// The caller must release the claim.
func (t *idTable) acquire(given RequestID, scope ShardingKey, minTTL time.Duration, now time.Time) claim {
	key, explicit := t.keyOf(given, scope), !given.ExpiresAt.IsZero()
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[key]
	if e != nil && e.list != nil {
		e.list.Remove(e.element)
		e.list, e.element = nil, nil
	}
	chose := false
	if e == nil || (!explicit && e.reusable(now)) {
		e = &idEntry{key: key}
		t.entries[key] = e
		if explicit {
			e.id = given.byWallClock(now)
		} else {
			given.TTL = max(given.TTL, minTTL)
			e.id, e.doubt, chose = given.startingAt(now), maybeRepeat, true
		}
	}
	if e.calls++; explicit || (e.calls > 1 && !e.renewed) {
		e.doubt = maybeApplied // Another process or call may apply the write without this one's knowledge.
	}
	if explicit && given.expiryMillis() != e.id.expiryMillis() {
		return claim{id: given.byWallClock(now), doubt: maybeApplied, entry: e}
	}
	if e.renewed {
		return claim{id: e.id.expired(), doubt: maybeApplied, entry: e}
	}
	return claim{id: e.id, doubt: e.doubt, choseExpiry: chose, entry: e}
}

// reusable reports whether the ID now stands for a new write if it comes without an expiry.
func (e *idEntry) reusable(now time.Time) bool {
	switch {
	case e.calls > 0:
		return false
	case e.answered:
		return !now.Before(e.id.end)
	}
	return !e.appliedHere && !now.Before(e.id.lastAttempt())
}

// contested reports whether another call may have applied the write.
func (t *idTable) contested(c *claim) bool {
	if c.entry == nil {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return c.entry.doubt == maybeApplied
}

// extend gives the claim a later expiry. It returns false if another call relies on the current one.
func (t *idTable) extend(c *claim, id timedID, renewal bool) bool {
	if !c.choseExpiry {
		return false
	}
	if e := c.entry; e != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		if e.doubt == maybeApplied {
			return false
		}
		e.id, e.renewed = id, renewal
	}
	c.id, c.renewed = id, renewal
	return true
}

// release records how a call has ended.
func (t *idTable) release(c *claim) {
	e := c.entry
	if e == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if !e.renewed || c.renewed { // A repeat after a renewal was not sent, and must not prevent the next one.
		e.doubt = max(e.doubt, c.doubt)
	}
	if c.answered || c.lost {
		e.doubt, e.appliedHere = maybeApplied, true
	}
	e.answered = c.answered
	switch e.calls--; {
	case e.calls > 0:
	case e.appliedHere && !e.answered:
		t.park(e, &t.unknown)
	default:
		t.park(e, &t.settled)
	}
}
