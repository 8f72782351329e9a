package etalon

import (
	"testing"
	"time"
)

const never = 1 << 40

// A healthModel has routers that answer a probe after a number of ticks. Only the first has calls.
type healthModel struct {
	routers []*health
	delays  []int64
	now     int64
}

func newHealthModel(delays ...int64) *healthModel {
	m := &healthModel{delays: delays}
	for i := range delays {
		m.routers = append(m.routers, &health{serving: true, busy: i == 0})
	}
	return m
}

// run returns how often the first router became suspended.
func (m *healthModel) run(duration time.Duration) (suspensions int) {
	for range duration / healthTick {
		m.now++
		for i, h := range m.routers {
			h.heard = h.probedAt != 0 && m.now-h.probedAt >= m.delays[i]
		}
		before := m.routers[0].suspended
		if checkHealth(m.routers, m.now); m.routers[0].suspended && !before {
			suspensions++
		}
	}
	return suspensions
}

func TestAFrozenRouterIsLeftInHalfASecondAndReturns(t *testing.T) {
	m := newHealthModel(never, 1, never)
	frozen := m.routers[0]
	if m.run(500 * time.Millisecond); !frozen.abandons(0) || frozen.abandons(1) || m.routers[1].suspended || !m.routers[2].suspended {
		t.Fatalf("got %+v, %+v and %+v", frozen, m.routers[1], m.routers[2])
	}
	m.delays[0] = 1
	if m.run(healthTick); frozen.suspended || frozen.abandons(0) {
		t.Errorf("after a response: got %+v", frozen)
	}
	m.routers[0].serving, m.routers[1].serving = false, false
	if m.run(healthTick); m.routers[2].suspended {
		t.Error("the last router is suspended")
	}
}

func TestARouterIsNotBlamedWithoutABetterOne(t *testing.T) {
	for name, delays := range map[string][]int64{
		"alone": {never}, "waiting for a shard": {1, 1}, "network down": {never, never}, "all slow": {30, 30},
	} {
		if suspensions := newHealthModel(delays...).run(time.Minute); suspensions != 0 {
			t.Errorf("%s: got %d suspensions", name, suspensions)
		}
	}
}

func TestPatienceGrowsForASlowRouterAndShrinksAgain(t *testing.T) {
	m := newHealthModel(15, 1)
	if suspensions := m.run(30 * time.Second); suspensions != 4 {
		t.Errorf("got %d suspensions", suspensions)
	}
	m.delays[0] = 1
	m.run(2 * time.Minute)
	m.delays[0] = never
	if m.run(500 * time.Millisecond); !m.routers[0].abandons(0) {
		t.Errorf("got %+v", m.routers[0])
	}
}
