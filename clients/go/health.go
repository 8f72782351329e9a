package etalon

import (
	"slices"
	"time"
)

// Health counts ticks instead of time, so that a pause of this process is not blamed on a router.
const (
	healthTick = 50 * time.Millisecond

	quietTicks   = 4   // From the last data until a probe.
	probeTicks   = 2   // From the probe until the suspension.
	abandonTicks = 3   // From the suspension until the calls in flight move.
	reprobeTicks = 20  // Between probes without a response.
	forgiveTicks = 600 // Until one suspension is forgotten.

	maxSuspensions = 6
)

// health tells a frozen router from one that waits for a shard. It has no clock and does no I/O.
type health struct {
	// The inputs of a tick.
	serving bool // The router has a stream that can carry a probe.
	busy    bool // It has calls in flight.
	heard   bool // It has sent data since the previous tick.

	// The outputs of a tick.
	probe     bool // A probe must be sent.
	suspended bool // The router must get no new calls.

	quiet       int64 // Ticks without data since it was busy.
	overdue     int64 // Ticks of suspension during which another router responded.
	heardAt     int64
	probedAt    int64 // 0 unless a probe is unanswered.
	suspensions int   // Recent ones that have ended.
	forgiveAt   int64
}

// checkHealth advances all routers to the tick now, which counts from 1.
func checkHealth(routers []*health, now int64) {
	for _, h := range routers {
		h.observe(now, slices.ContainsFunc(routers, h.replaceableBy))
	}
	for _, h := range routers {
		if h.probedAt != 0 && h.probedAt < now {
			h.compare(routers, now)
		}
	}
}

func (h *health) replaceableBy(other *health) bool {
	return other != h && other.serving && !other.suspended
}

// patience stretches a number of ticks for a router that keeps coming back, and so is merely slow.
func (h *health) patience(ticks int64) int64 { return ticks << max(h.suspensions-1, 0) }

func (h *health) observe(now int64, replaceable bool) {
	h.probe = false
	if h.heard {
		h.heardAt = now
	}
	if h.heard && h.suspended {
		h.suspensions, h.forgiveAt = min(h.suspensions+1, maxSuspensions), now+forgiveTicks
	} else if h.suspensions > 0 && now >= h.forgiveAt {
		h.suspensions, h.forgiveAt = h.suspensions-1, now+forgiveTicks
	}
	switch {
	case h.heard || !replaceable || (!h.serving && !h.suspended):
		h.quiet, h.overdue, h.probedAt, h.suspended = 0, 0, 0, false
	case h.probedAt != 0:
		h.probe = (now-h.probedAt)%reprobeTicks == 0
	case h.busy || h.quiet > 0: // A call that timed out was not answered either.
		if h.quiet++; h.quiet >= h.patience(quietTicks) {
			h.probe, h.probedAt = true, now
		}
	}
}

func (h *health) late(now int64) bool {
	return h.probedAt != 0 && now-h.probedAt >= h.patience(probeTicks)
}

// compare suspends a router with an unanswered probe if another has responded since. If none has, the
// cause may be the network or this machine.
func (h *health) compare(routers []*health, now int64) {
	witnessed := false
	for _, other := range routers {
		switch {
		case !h.replaceableBy(other):
		case other.heardAt > h.probedAt:
			witnessed = witnessed || !other.late(now)
		case other.probedAt == 0:
			other.probe, other.probedAt = true, now
		}
	}
	if witnessed && h.late(now) {
		h.suspended = true
		h.overdue++
	}
}

// abandons reports whether a call that has already left so many routers should leave this one. Each move
// makes it 16 times as patient, because a large request on a slow link delays the probe on any router.
func (h *health) abandons(moves int) bool {
	return h.overdue > h.patience(abandonTicks)<<(4*min(moves, 4))
}
