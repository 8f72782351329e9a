package etalon

import (
	"container/list"
	"sync"
)

const (
	defaultWindow = 4096
	// A router keeps up to 512 calls of a stream for unresponsive shards. They must not fill the window.
	windowPerRouter = 1024
)

// A lane separates first attempts from retries. The lanes take turns, so neither starves the other.
type lane uint8

const (
	firstAttempts lane = iota
	retries
)

func (l lane) other() lane { return 1 - l }

// A window limits the attempts in flight. It is safe for concurrent use.
type window struct {
	mu      sync.Mutex
	limit   int
	used    int
	waiting [2]list.List // The tickets of each lane.
	turn    lane
}

// A ticket is a place in the line for a slot.
type ticket struct {
	granted chan struct{} // Closed when the slot is taken for the ticket's owner.
	lane    lane
	element *list.Element
}

// enter takes a slot and returns nil, or returns a ticket if there is none.
func (w *window) enter(l lane) *ticket {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.used < w.limit {
		w.used++
		return nil
	}
	t := &ticket{granted: make(chan struct{}), lane: l}
	t.element = w.waiting[l].PushBack(t)
	return t
}

// leave frees a slot.
func (w *window) leave() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.used--
	w.grant()
}

// cancel returns a ticket, and frees its slot if it has one.
func (w *window) cancel(t *ticket) {
	w.mu.Lock()
	defer w.mu.Unlock()
	select {
	case <-t.granted:
		w.used--
		w.grant()
	default:
		w.waiting[t.lane].Remove(t.element)
	}
}

func (w *window) resize(limit int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.limit = limit
	w.grant()
}

func (w *window) grant() {
	for w.used < w.limit && w.waiting[firstAttempts].Len()+w.waiting[retries].Len() > 0 {
		if line := &w.waiting[w.turn]; line.Len() > 0 {
			w.used++
			close(line.Remove(line.Front()).(*ticket).granted)
		}
		w.turn = w.turn.other()
	}
}
