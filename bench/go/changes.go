package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	replicas = 3
	// A trial fails if it takes this much longer than its loads, such as when an event is lost.
	patience = time.Minute
)

var valueSizes = []struct {
	name                 string
	bytes, journalFactor int
}{{"100 B", 100, 1}, {"1 KiB", 1024, 4}}

type figures map[string]float64

// A trial has a new system to itself, so that it does not pay for the compactions of another.
type trial struct {
	name    string
	start   starter
	measure func(ctx context.Context, s settings, w watchable) (figures, error)
}

func changeTrials(s settings) (trials []trial) {
	for _, size := range valueSizes {
		name := "puts of " + size.name
		trials = append(trials, trial{name + ", feed off", etalonWith(s.bin, ""), puts(size.bytes, false)})
		if s.baseline != "" {
			trials = append(trials, trial{name + ", baseline", etalonWith(s.baseline, ""), puts(size.bytes, false)})
			continue
		}
		changes := fmt.Sprintf("{maxBytesPerShard: %dMi}", s.journalMebibytes*size.journalFactor)
		trials = append(trials, trial{name + ", feed on", etalonWith(s.bin, changes), puts(size.bytes, true)})
	}
	if s.baseline != "" {
		return trials
	}
	return append(trials, trial{"watch on Etalon", etalonWith(s.bin, "{}"), watches}, trial{"watch on etcd", etcdCluster, watches})
}

func (t trial) run(ctx context.Context, s settings) (figures, error) {
	servers, err := newServers(s)
	if err != nil {
		return nil, err
	}
	defer servers.stop()
	w, err := t.start(ctx, servers)
	if err != nil {
		return nil, err
	}
	w.pids = servers.pids
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(3*s.duration+patience, func() { cancel(errors.New("timed out")) })
	defer watchdog.Stop()
	return t.measure(ctx, s, w)
}

func compareChanges(ctx context.Context, s settings, out io.Writer) error {
	trials, all := changeTrials(s), map[string][]float64{}
	for round := 1; round <= s.rounds; round++ {
		for _, t := range trials {
			result, err := t.run(ctx, s)
			if errors.Is(err, errMissing) {
				log.Printf("skipping %s: %v", t.name, err)
				continue
			} else if err != nil {
				return fmt.Errorf("%s: %w", t.name, err)
			}
			line, progress := map[string]any{"name": t.name}, ""
			for _, figure := range slices.Sorted(maps.Keys(result)) {
				value := result[figure]
				progress += fmt.Sprintf(" %s=%.1f", figure, value)
				row := figure + " | " + t.name
				line[figure], all[row] = value, append(all[row], value)
			}
			log.Printf("round %d of %d: %s:%s", round, s.rounds, t.name, progress)
			if s.json {
				if err := json.NewEncoder(out).Encode(line); err != nil {
					return err
				}
			}
		}
	}
	if !s.json {
		fmt.Fprint(out, "| figure | trial | median | lowest | highest |\n|---|---|---|---|---|\n")
		for _, row := range slices.Sorted(maps.Keys(all)) {
			values := slices.Sorted(slices.Values(all[row]))
			fmt.Fprintf(out, "| %s | %.2f | %.2f | %.2f |\n", row, values[(len(values)-1)/2], values[0], values[len(values)-1])
		}
	}
	return nil
}

// cpuDuring returns the CPU time that the processes use during work.
func cpuDuring(pids []int, work func() error) (used time.Duration, _ error) {
	add := func(sign int64) error {
		for _, pid := range pids {
			var now unix.Timespec
			// This is the clock ID of clock_getcpuclockid(3). The ticks in /proc are too coarse for idle servers.
			if err := unix.ClockGettime(int32(^pid<<3|2), &now); err != nil {
				return fmt.Errorf("the CPU time of process %d: %w", pid, err)
			}
			used += time.Duration(sign * now.Nano())
		}
		return nil
	}
	err := errors.Join(add(-1), work(), add(1))
	return used, err
}

// corePercent returns the share of one core that the processes use during work.
func corePercent(pids []int, work func() error) (float64, error) {
	begin := time.Now()
	used, err := cpuDuring(pids, work)
	return 100 * used.Seconds() / time.Since(begin).Seconds(), err
}

func sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-time.After(duration):
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// numbered returns a value that starts with the number of its put. The rest is random, so it cannot be compressed.
func numbered(number, size int) []byte {
	value := binary.LittleEndian.AppendUint64(make([]byte, 0, size+8), uint64(number))
	for len(value) < size {
		value = binary.LittleEndian.AppendUint64(value, rand.Uint64())
	}
	return value[:size]
}

// keyOf scatters the numbers of puts over that many keys.
func keyOf(number, keys int) string {
	return keyName(int(rand.NewPCG(uint64(number), 0).Uint64() % uint64(keys)))
}

func keyName(index int) string { return "key-" + strconv.Itoa(index) }

// A ledger checks that each put becomes exactly one event.
type ledger struct {
	keys, size int
	seen       []atomic.Bool
	count      atomic.Int64
}

// errComplete ends the watches when the ledger has all events.
var errComplete = errors.New("all events have arrived")

// enter returns the number of the event's put.
func (l *ledger) enter(key string, value []byte) (int, error) {
	if len(value) != l.size {
		return 0, fmt.Errorf("the event of %q has %d bytes instead of %d", key, len(value), l.size)
	}
	number := int(binary.LittleEndian.Uint64(value))
	if number < 0 || number >= len(l.seen) || key != keyOf(number, l.keys) || l.seen[number].Swap(true) {
		return 0, fmt.Errorf("the event %d of %q is unknown or repeated", number, key)
	}
	if l.count.Add(1) == int64(len(l.seen)) {
		return number, errComplete
	}
	return number, nil
}

// verdict takes the error that ended the watches.
func (l *ledger) verdict(err error) error {
	if errors.Is(err, errComplete) {
		return nil
	}
	return fmt.Errorf("%d of %d events have arrived: %w", l.count.Load(), len(l.seen), err)
}

// write puts as fast as it can, and returns the number of puts. CPU time includes the warm-up.
func write(ctx context.Context, s settings, w watchable, size int) (int, figures, error) {
	var count atomic.Int64
	l := load{newCaller: func(ctx context.Context) func() error {
		return func() error {
			number := int(count.Add(1) - 1)
			return w.put(ctx, keyOf(number, speedKeys), numbered(number, size))
		}
	}}
	var r result
	used, err := cpuDuring(w.pids, func() (err error) {
		r, err = l.measure(ctx, s)
		return err
	})
	return int(count.Load()), figures{"putsPerSecond": r.rate, "idleCpuPercent": r.idlePercent,
		"cpuMicrosPerPut": float64(used.Microseconds()) / float64(count.Load())}, err
}

// puts measures puts. With a journal, they must exceed its size limit.
func puts(size int, journal bool) func(context.Context, settings, watchable) (figures, error) {
	return func(ctx context.Context, s settings, w watchable) (_ figures, err error) {
		var start []byte
		if journal {
			if start, err = w.position(ctx); err != nil {
				return nil, err
			}
		}
		_, result, err := write(ctx, s, w, size)
		if err != nil || !journal {
			return result, err
		}
		err = w.watch(ctx, "", start, receiver{func() {}, func(string, []byte) error {
			return errors.New("the journal did not reach its limit: raise --seconds or lower --journal-mib")
		}})
		if errors.Is(err, errTrimmed) {
			return result, nil
		}
		return nil, err
	}
}

// watches measures idle servers first, while they have nothing to compact.
func watches(ctx context.Context, s settings, w watchable) (figures, error) {
	s.duration /= 3
	result, err := watchKeys(ctx, s, w)
	if err != nil {
		return nil, fmt.Errorf("watchers of single keys: %w", err)
	}
	for _, size := range valueSizes {
		caughtUp, err := catchUp(ctx, s, w, size.bytes)
		if err != nil {
			return nil, fmt.Errorf("catching up: %w", err)
		}
		for figure, value := range caughtUp {
			result[figure+strconv.Itoa(size.bytes)] = value
		}
	}
	return result, nil
}

func catchUp(ctx context.Context, s settings, w watchable, size int) (figures, error) {
	start, err := w.position(ctx)
	if err != nil {
		return nil, err
	}
	count, result, err := write(ctx, s, w, size)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	events, begin := ledger{keys: speedKeys, size: size, seen: make([]atomic.Bool, count)}, time.Now()
	err = w.watch(ctx, "", start, receiver{func() {}, func(key string, value []byte) error {
		_, err := events.enter(key, value)
		return err
	}})
	result["events"], result["eventsPerSecond"] = float64(count), float64(count)/time.Since(begin).Seconds()
	return result, events.verdict(errors.Join(err, context.Cause(ctx)))
}

// watchKeys measures idle CPU time without and with the watchers, and then the latency of their events.
func watchKeys(ctx context.Context, s settings, w watchable) (figures, error) {
	ctx, fail := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer fail(nil)
	spawn := func(work func() error) {
		running.Go(func() {
			if err := work(); err != nil {
				fail(err)
			}
		})
	}
	idle := func(duration time.Duration) (float64, error) {
		_ = sleep(ctx, s.duration/5) // Servers settle. The next sleep repeats an error.
		return corePercent(w.pids, func() error { return sleep(ctx, duration) })
	}
	without, err := idle(s.duration)
	if err != nil {
		return nil, err
	}

	count, origin := max(1, int(float64(s.watchers)*s.duration.Seconds())), time.Now()
	events := ledger{keys: s.watchers, size: valueBytes, seen: make([]atomic.Bool, count)}
	sent, latencies := make([]atomic.Int64, count), make([]time.Duration, count)
	for i := range s.watchers {
		started := make(chan struct{})
		spawn(func() error {
			own := keyName(i)
			return w.watch(ctx, own, nil, receiver{sync.OnceFunc(func() { close(started) }), func(key string, value []byte) error {
				if key != own {
					return fmt.Errorf("the watcher of %q got an event of %q", own, key)
				}
				number, err := events.enter(key, value)
				if err == nil || errors.Is(err, errComplete) {
					latencies[number] = time.Since(origin) - time.Duration(sent[number].Load())
				}
				return err
			}})
		})
		select {
		case <-started:
		case <-ctx.Done():
		}
	}
	// By default, this covers two periods of Etalon's empty responses.
	with, err := idle(2 * s.duration)
	if err != nil {
		return nil, err
	}

	busy, err := corePercent(w.pids, func() error {
		// Puts follow a schedule, so a slow response does not delay the next put.
		begin := time.Now()
		for number := 0; number < count && ctx.Err() == nil; number++ {
			time.Sleep(time.Until(begin.Add(time.Duration(number) * time.Second / time.Duration(s.watchers))))
			sent[number].Store(int64(time.Since(origin)))
			spawn(func() error { return w.put(ctx, keyOf(number, s.watchers), numbered(number, valueBytes)) })
		}
		<-ctx.Done()
		return events.verdict(context.Cause(ctx))
	})
	running.Wait()
	slices.Sort(latencies)
	return figures{"watchers": float64(s.watchers), "idleCorePercent": without, "idleWatchersCorePercent": with - without,
		"busyCorePercent": busy, "p50Micros": float64(latencies[count/2].Microseconds()),
		"p99Micros": float64(latencies[count*99/100].Microseconds())}, err
}
