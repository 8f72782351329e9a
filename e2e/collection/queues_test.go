package collection

import (
	"flag"
	"testing"
)

// A queue runs its tests one at a time, in source order, alongside the other queues. That bounds the load, and makes the
// same tests overlap in every run. Tests that disturb the whole cluster, or read the operator's actions from its log, join
// no queue: they run first, alone.
type queue struct {
	last chan struct{} // It is closed when the test that joined last has ended.
}

// The slowest queue determines the duration of the package, so keep them about equally long.
var (
	reshardingTests  queue // These have the most pods and the highest load.
	applicationTests queue // These run programs that use the client library.
	waitingTests     queue // These are idle most of the time.
	smallTests       queue // These have at most three storages.
)

// join must be the first call of a test. It returns when the queue's earlier tests have ended and cleaned up.
func (q *queue) join(t *testing.T) {
	previous, done := q.last, make(chan struct{})
	q.last = done
	t.Cleanup(func() { close(done) })
	t.Parallel()
	if previous != nil {
		<-previous
	}
}

// liftParallelLimit overrides -parallel. A waiting test counts against that limit, and could keep its predecessor from starting.
func liftParallelLimit() error {
	flag.Parse()
	return flag.Set("test.parallel", "1000")
}
