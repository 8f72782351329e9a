package etalon

import (
	"testing"
	"time"
)

// use runs a call that is sent and ends at once, and returns the claim with which it started.
func (t *idTable) use(id RequestID, scope ShardingKey, now time.Time, answered bool) claim {
	start := t.acquire(id, scope, time.Minute, now)
	end := start
	end.markLost()
	end.answered = answered
	t.release(&end)
	return start
}

func TestOnlyASettledIDWithoutExpiryBecomesANewWrite(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		answered, explicit, isNew bool
		scope                     ShardingKey
		after                     time.Duration
	}{
		"settled":        {answered: true, scope: alice, after: time.Minute, isNew: true},
		"within the TTL": {answered: true, scope: alice, after: 59 * time.Second},
		"explicit":       {answered: true, explicit: true, scope: alice, after: time.Hour},
		"unknown":        {scope: alice, after: time.Hour},
		"another key":    {scope: String("bob"), after: 59 * time.Second, isNew: true},
	} {
		table, id := newIDTable(4), bareID()
		first := table.use(id, alice, now, c.answered)
		if c.explicit {
			id = first.id.RequestID
		}
		second := table.use(id, c.scope, now.Add(c.after), false)
		if (second.id != first.id) != c.isNew || (second.doubt != maybeApplied) != c.isNew || second.choseExpiry != c.isNew {
			t.Errorf("%s: got %+v after %+v", name, second, first)
		}
	}
}

func TestAnUnsentRepeatKeepsAnAppliedIDFromBecomingANewWrite(t *testing.T) {
	for _, answered := range []bool{true, false} {
		table, id, now := newIDTable(4), bareID(), time.Now()
		first := table.use(id, alice, now, answered)
		for _, after := range []time.Duration{56 * time.Second, 70 * time.Second} {
			repeat := table.acquire(id, alice, time.Minute, now.Add(after))
			if table.release(&repeat); repeat.id != first.id {
				t.Errorf("got %+v after %v", repeat, after)
			}
		}
	}
}

func TestConcurrentCallsShareTheExpiryAndTheDoubt(t *testing.T) {
	table, id, now := newIDTable(4), bareID(), time.Now()
	first := table.acquire(id, alice, time.Minute, now)
	second := table.acquire(id, alice, maxTTL, now.Add(time.Second))
	if second.id != first.id || second.doubt != maybeApplied || !table.contested(&first) {
		t.Errorf("got %+v and %+v", first, second)
	}
	if table.release(&second); table.extend(&first, id.startingAt(now.Add(time.Hour)), false) {
		t.Error("the expiry was raised, although the other call may have applied the write")
	}
}

func TestTheTableIsBoundedAndKeepsUnknownOutcomes(t *testing.T) {
	table, id, now := newIDTable(4), bareID(), time.Now()
	first := table.use(id, alice, now, false)
	for range 100 {
		table.use(bareID(), alice, now, true)
		table.adopt(bareID().startingAt(now), alice)
	}
	if again := table.use(id, alice, now.Add(time.Hour), false); again.id != first.id {
		t.Error("the unknown outcome was evicted")
	}
	for range 100 {
		table.use(bareID(), alice, now, false)
	}
	if len(table.entries) != 3*table.limit {
		t.Errorf("the table has %d entries", len(table.entries))
	}
}
