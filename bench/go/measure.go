package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"
)

const warmUp = 500 * time.Millisecond

// A load is one kind of operation on one system.
type load struct {
	name string
	// newCaller returns the operation that one goroutine repeats.
	newCaller func(ctx context.Context) func() error
	rounds    []result
}

type result struct {
	rate        float64
	p50, p99    time.Duration
	idlePercent float64 // Of the whole machine, including the warm-up.
}

// idleTime returns how long the average core has been idle or waiting for the disk.
func idleTime() (time.Duration, error) {
	const tick = 10 * time.Millisecond
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	var busy, idle, iowait int64
	_, err = fmt.Sscanf(string(text), "cpu %d %d %d %d %d", &busy, &busy, &busy, &idle, &iowait)
	return time.Duration(idle+iowait) * tick / time.Duration(runtime.NumCPU()), err
}

// inParallel runs work in several goroutines and returns the first error.
func inParallel(ctx context.Context, goroutines int, work func(ctx context.Context, index int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var running sync.WaitGroup
	for i := range goroutines {
		running.Go(func() {
			// Each has its own context, as the requests of a server do.
			own, release := context.WithCancel(ctx)
			defer release()
			if err := work(own, i); err != nil {
				cancel(err)
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// measure runs a closed loop and counts the operations that end after the warm-up and before the end.
func (l *load) measure(ctx context.Context, s settings) (result, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// This is no context deadline, because gRPC would send that along and slow the unary calls down.
	watchdog := time.AfterFunc(warmUp+s.duration+time.Minute, func() { cancel(errors.New("an operation took over a minute")) })
	defer watchdog.Stop()

	idleBefore, err := idleTime()
	if err != nil {
		return result{}, err
	}
	begin := time.Now().Add(warmUp)
	samples := make([][]time.Duration, s.callers)
	err = inParallel(ctx, s.callers, func(ctx context.Context, caller int) error {
		operation := l.newCaller(ctx)
		for last := time.Since(begin); ctx.Err() == nil; {
			if err := operation(); err != nil {
				return err
			}
			now := time.Since(begin)
			if now > s.duration {
				break
			} else if now > 0 {
				samples[caller] = append(samples[caller], now-last)
			}
			last = now
		}
		return nil
	})
	if err != nil {
		return result{}, err
	}
	idleAfter, err := idleTime()
	if err != nil {
		return result{}, err
	}
	idlePercent := 100 * (idleAfter - idleBefore).Seconds() / (warmUp + time.Since(begin)).Seconds()
	all := slices.Concat(samples...)
	if len(all) == 0 {
		return result{}, errors.New("no operation finished")
	}
	slices.Sort(all)
	return result{float64(len(all)) / s.duration.Seconds(), all[len(all)/2], all[len(all)*99/100], idlePercent}, nil
}

// interleave measures the loads in turn, so that a slow minute of the machine affects all of them.
func interleave(ctx context.Context, s settings, loads []*load) error {
	for round := 1; round <= s.rounds; round++ {
		for _, l := range loads {
			r, err := l.measure(ctx, s)
			if err != nil {
				return fmt.Errorf("%s: %w", l.name, err)
			}
			l.rounds = append(l.rounds, r)
			log.Printf("round %d of %d: %s: %s/s", round, s.rounds, l.name, grouped(r.rate))
		}
	}
	return nil
}

func printJSON(out io.Writer, loads []*load) error {
	for _, l := range loads {
		for _, r := range l.rounds {
			if err := json.NewEncoder(out).Encode(map[string]any{"name": l.name, "callsPerSecond": r.rate,
				"p50Micros": r.p50.Microseconds(), "p99Micros": r.p99.Microseconds(), "idleCpuPercent": r.idlePercent}); err != nil {
				return err
			}
		}
	}
	return nil
}

// sorted returns the rounds by rising rate.
func (l *load) sorted() []result {
	return slices.SortedFunc(slices.Values(l.rounds), func(a, b result) int { return cmp.Compare(a.rate, b.rate) })
}

// median returns the round with the median rate, or the slower of the two in the middle.
func (l *load) median() result { return l.sorted()[(len(l.rounds)-1)/2] }

// grouped formats a rate with thousands separators.
func grouped(rate float64) string {
	text := fmt.Sprintf("%.0f", rate)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

func milliseconds(d time.Duration) string { return fmt.Sprintf("%.1f ms", d.Seconds()*1000) }
