//go:build acceptance

package collection

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	etalon "etalon.dev/clients/go"
	"etalon.dev/e2e/cluster"
)

// With more shards than its four buckets, the modulus doubles.
const feedCollection = `{"spec": {
	"bucketCount": 4, "security": {}, "rebalancing": {"mode": "Disabled"}, "functionsConfigMapRef": {"name": "modules"},
	"spaces": [{"name": "accounts"}, {"name": "sessions", "ttl": {}}],
	"storage": {"pod": ` + adjustableClock + `}, "router": {"replicas": 2, "pod": ` + adjustableClock + `},
	"changes": {"consumers": ["counters", "sqlite"], "retiredShardSeconds": 0},
	"users": [
		{"name": "app", "grants": [{"space": "*", "allow": ["Read", "Write", "Function"]}]},
		{"name": "mirror", "grants": [{"space": "*", "allow": ["Read", "Watch"]}]}]}}`

// exportedRecords maps "sharding key/space/key" to the value.
func (o *orders) exportedRecords() map[string]string {
	o.t.Helper()
	return o.parseExport(o.startPlugin("export").finish())
}

func (o *orders) parseExport(lines string) map[string]string {
	o.t.Helper()
	records := map[string]string{}
	for line := range strings.Lines(lines) {
		var record struct {
			ShardKey, Space, Key string
			Value                json.RawMessage
		}
		if err := json.Unmarshal([]byte(line), &record); err != nil {
			o.t.Fatalf("%v in %s", err, line)
		}
		records[record.ShardKey+"/"+record.Space+"/"+record.Key] = strings.Trim(string(record.Value), `"`)
	}
	return records
}

// crash kills the pod's container if it runs. It also deletes the pod, whose restarts would otherwise back off for minutes.
func (o *orders) crash(pod string) {
	o.t.Helper()
	found := strings.Fields(o.field("pod/"+pod, `.spec.nodeName} {.status.containerStatuses[?(@.name!="sidecar")].containerID`))
	if len(found) == 2 {
		if err := kube.Kill(o.ctx, cluster.Container{Node: found[0], ID: strings.TrimPrefix(found[1], "containerd://")}); err != nil {
			o.t.Logf("%s was not running: %v", pod, err)
		}
	}
	o.kubectl("delete", "pod", pod, "--force", "--grace-period=0", "--wait=false", "--ignore-not-found")
}

// whileStopped does the work while no process of a shard runs.
func (o *orders) whileStopped(shard string, work func()) {
	o.t.Helper()
	o.patch(`{"spec": {"paused": true}}`)
	o.says("Paused", "True")
	o.kubectl("scale", "statefulset/orders-"+shard, "--replicas=0")
	o.eventually(shard+" has stopped", func() bool { return len(o.sortedFields("pods", "etalon.dev/shard="+shard, ".metadata.name")) == 0 })
	work()
	o.patch(`{"spec": {"paused": false}}`)
}

// feedTrial kills a leader, a router and the readers every 20 seconds while it waits.
type feedTrial struct {
	*feedReaders
	kills    int
	lastKill time.Time
}

func (f *feedTrial) await(what string, met func(status) bool) {
	f.t.Helper()
	begun := time.Now()
	f.eventually(what, func() bool {
		if f.t.Failed() {
			f.t.FailNow()
		}
		s, generation := f.status()
		if s.ObservedGeneration == generation && met(s) {
			return true
		}
		if time.Since(f.lastKill) < 20*time.Second {
			return false
		}
		f.kills++
		f.lastKill = time.Now()
		if leader := s.Shards[f.kills%len(s.Shards)].Leader; leader != "" {
			f.crash(leader)
		}
		routers := f.sortedFields("pods", routerLabel, ".metadata.name")
		f.crash(routers[f.kills%len(routers)])
		if f.stop != nil {
			f.stop()
			f.start()
		}
		return false
	})
	f.t.Logf("%s: after %.0f s, with %d rounds of kills so far", what, time.Since(begun).Seconds(), f.kills)
}

func (f *feedTrial) awaitEvents() {
	f.t.Helper()
	_, before := f.seen.read()
	f.await("more events", func(status) bool {
		_, now := f.seen.read()
		return now > before+1000
	})
}

// awaitShards does not wait for Ready, which the kills may keep false.
func (f *feedTrial) awaitShards(count int) {
	f.t.Helper()
	f.await(fmt.Sprint(count, " shards own buckets"), func(s status) bool {
		owners := 0
		for _, shard := range s.Shards {
			owners += int(min(shard.Buckets, 1))
		}
		return owners == count && len(s.Shards) == count
	})
}

func (f *feedTrial) moveABucketAwayAndBack() {
	var buckets []struct{ Bucket int }
	if err := json.Unmarshal([]byte(f.startPlugin("buckets", "--shard", "shard-0", "-o", "json").finish()), &buckets); err != nil {
		f.t.Fatal(err)
	}
	bucket := strconv.Itoa(buckets[0].Bucket)
	for _, to := range []string{"shard-1", "shard-0"} {
		f.await("the bucket is on "+to, func(status) bool {
			_, _ = f.tryCtl("move", bucket, to) // It fails without a leader, or once the bucket has moved.
			route, err := f.tryCtl("route", "bucket:"+bucket)
			return err == nil && strings.Contains(route, to)
		})
		f.awaitEvents()
	}
}

// TestFeedAcceptance mirrors a collection through reshardings and crashes, and then measures the delay for 1,000 watchers.
func TestFeedAcceptance(t *testing.T) {
	o := newNamespace(t)
	o.createClockLibrary()
	o.kubectl("create", "configmap", "modules", "--from-literal=counter.lua="+counterModule)
	o.create(feedCollection)
	o.ready()
	o.secure("Secured")
	if err := o.watchUntilError(o.connectAs("app"), nil); !errors.Is(err, etalon.ErrPermissionDenied) {
		o.t.Errorf("a watch without the grant: %v", err)
	}
	var written counters
	f := &feedTrial{feedReaders: o.newFeedReaders()}
	f.start()
	stopWriters := o.startWriters(&written)
	f.awaitEvents()
	f.moveABucketAwayAndBack()

	o.patch(`{"spec": {"shardNum": 5, "rebalancing": {"mode": "Automatic"}}}`)
	f.await("the modulus doubles", func(s status) bool { return s.RoutingModulus > 4 })
	f.awaitShards(5)
	f.awaitEvents()

	f.stop()
	o.patch(shards(2))
	f.await("three drained shards wait for the mirror", func(status) bool {
		return strings.Count(o.field("shcol/orders", ".status.changes.retiredShards[*].awaited[*]"), "sqlite") == 3
	})
	o.ready()
	if sets := strings.Fields(o.kubectl("get", "statefulsets", "-o", "name")); len(sets) != 5 {
		o.t.Errorf("a drained shard was removed before it was read: %v", sets)
	}
	f.start()
	f.awaitShards(2)
	f.awaitEvents()
	stopWriters()

	want, writes := written.read()
	o.eventually("every write was an event", func() bool {
		seen, _ := f.seen.read()
		return maps.Equal(seen, want)
	})
	o.ready()
	var exported map[string]string
	o.eventually("the mirror equals an export", func() bool {
		exported = o.exportedRecords()
		return maps.Equal(f.mirrored(), exported)
	})
	for owner, count := range want {
		if got := exported[owner+"/accounts/counter"]; got != strconv.Itoa(count) {
			o.t.Errorf("%s has the counter %q after %d writes", owner, got, count)
		}
	}
	f.stop()
	t.Logf("%d writes, %d rounds of kills, %d records", writes, f.kills, len(exported))
	o.checkWatchers()
}

// keyWatchers watch one sharding key each.
type keyWatchers struct {
	*orders
	writer  *etalon.Client
	mutex   sync.Mutex
	arrived []time.Duration // The times from the start of a put to its event.
	ahead   map[int]bool    // Whether a key's last event was dated hours ahead.
}

const keyWatcherCount = 1000

func watchedKey(n int) etalon.ShardingKey { return etalon.String(fmt.Sprint("watched-", n)) }

func (w *keyWatchers) watch(ctx context.Context, client *etalon.Client, n int, started func()) {
	for batch, err := range client.Watch(ctx, etalon.Feed{ShardingKey: watchedKey(n)}) {
		if err != nil && ctx.Err() == nil {
			w.t.T.Errorf("the watch of %s ended: %v", watchedKey(n), err)
		}
		started()
		for _, event := range batch.Events {
			w.mutex.Lock()
			if begun, err := time.Parse(time.RFC3339Nano, string(event.Changes[0].Value)); err == nil {
				w.arrived = append(w.arrived, time.Since(begun))
			}
			w.ahead[n] = time.Until(event.Time) > 7*time.Hour
			w.mutex.Unlock()
		}
	}
}

// putEach writes each of the keys once, and returns the 99th percentile of the events' delays.
func (w *keyWatchers) putEach(keys []int) time.Duration {
	w.t.Helper()
	w.mutex.Lock()
	w.arrived = nil
	w.mutex.Unlock()
	var puts sync.WaitGroup
	for _, n := range keys {
		puts.Add(1)
		go func() {
			defer puts.Done()
			if err := w.writer.Put(w.ctx, watchedKey(n), "accounts", "time", time.Now().AppendFormat(nil, time.RFC3339Nano)); err != nil {
				w.t.T.Errorf("writing %s: %v", watchedKey(n), err)
			}
		}()
		time.Sleep(10 * time.Millisecond) // This sets the rate.
	}
	puts.Wait()
	var delays []time.Duration
	w.eventually("each put is one event", func() bool {
		w.mutex.Lock()
		defer w.mutex.Unlock()
		delays = slices.Sorted(slices.Values(w.arrived))
		return len(delays) == len(keys)
	})
	return delays[len(delays)*99/100]
}

// byClock divides the keys by the dates of their last events.
func (w *keyWatchers) byClock() (ahead, right []int) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for n := range keyWatcherCount {
		if w.ahead[n] {
			ahead = append(ahead, n)
		} else {
			right = append(right, n)
		}
	}
	return ahead, right
}

func (w *keyWatchers) measure(situation string, keys []int) {
	w.t.Helper()
	delay := w.putEach(keys)
	w.t.Logf("%s: 99 %% of %d events arrived within %s", situation, len(keys), delay)
	if delay > 300*time.Millisecond {
		w.t.Errorf("%s: that is more than 300 ms", situation)
	}
}

func (o *orders) checkWatchers() {
	w := &keyWatchers{orders: o, writer: o.connectAs("app"), ahead: map[int]bool{}}
	reader := o.connectAs("mirror")
	var started atomic.Int64
	stop := o.inBackground(keyWatcherCount, func(ctx context.Context, n int) { w.watch(ctx, reader, n, sync.OnceFunc(func() { started.Add(1) })) })
	o.eventually("all watches have begun", func() bool { return started.Load() == keyWatcherCount })
	_, all := w.byClock()
	w.measure("undisturbed", all)

	s, _ := o.status()
	wrong := s.Shards[0].Name
	o.setClocksAhead(wrong, 8*time.Hour)
	o.eventually(wrong+" is ahead", func() bool {
		ahead, _ := w.byClock()
		for n := range 50 {
			// A jump ends a router's streams, and then the request IDs of the writes in flight have expired.
			if err := w.writer.Put(o.ctx, watchedKey(n), "accounts", "probe", nil); errors.Is(err, etalon.ErrOutcomeUnknown) {
				return false
			} else if err != nil {
				o.t.Fatal(err)
			}
		}
		return len(ahead) > 0
	})
	w.measure("with one shard eight hours ahead", all)
	ahead, right := w.byClock()
	if min(len(ahead), len(right)) < keyWatcherCount/4 {
		o.t.Fatalf("%d keys have a time that is ahead, and %d do not", len(ahead), len(right))
	}
	o.whileStopped(wrong, func() {
		w.measure("with the other shard stopped", right)
		stop() // The new pods have the right time, and that correction resets the shard's journal.
	})
}

// watchUntilError returns the error that ends a watch of all changes, or that of a timeout.
func (o *orders) watchUntilError(client *etalon.Client, token []byte) error {
	ctx, cancel := context.WithTimeout(o.ctx, patience)
	defer cancel()
	for _, err := range client.Watch(ctx, etalon.Feed{Resume: token}) {
		if err != nil {
			return err
		}
	}
	return nil
}

// copyVolume replaces the contents of one directory with those of another, and keeps their owners.
func (o *orders) copyVolume(from, to string) {
	o.t.Helper()
	const script = `find "$2" -mindepth 1 -delete && find "$1" -mindepth 1 -maxdepth 1 -exec cp -a -t "$2" {} +`
	command := exec.CommandContext(o.ctx, "sh", "-c", script, "sh", from, to)
	command.Stderr = os.Stderr
	if err := command.Run(); err != nil {
		o.t.Fatal(err)
	}
}

// TestFeedGaps requires the documented error after each way to lose changes, and that a new watch then works.
func TestFeedGaps(t *testing.T) {
	o := newOrders(t, `{"spec": {"shardNum": 1, "security": {}, "router": {"replicas": 1}, "changes": {"maxBytesPerShard": "1Mi"}}}`)
	client := o.connectAsAdmin()
	put := func(value []byte) {
		if err := client.Put(o.ctx, etalon.String("alice"), "accounts", "k", value); err != nil {
			o.t.Fatal(err)
		}
	}
	// It returns a token that has seen a new write.
	follow := func() []byte {
		token := o.firstToken(client, etalon.Feed{})
		put([]byte("new"))
		for batch, err := range client.Watch(o.ctx, etalon.Feed{Resume: token}) {
			if err != nil {
				o.t.Fatal(err)
			}
			if len(batch.Events) > 0 {
				return batch.Token
			}
		}
		return nil
	}
	expectGap := func(cause string, token []byte, want error) {
		o.ready()
		err := o.watchUntilError(client, token)
		o.t.Logf("%s: %v", cause, err)
		if !errors.Is(err, want) {
			o.t.Errorf("%s: want %v", cause, want)
		}
	}

	token := follow()
	o.eventually("the journal is truncated", func() bool {
		for range 20 {
			put(bytes.Repeat([]byte("x"), 100_000))
		}
		return strings.Contains(o.ctl("changes", "status", "-o", "json"), `"truncated": true`)
	})
	expectGap("the size limit", token, etalon.ErrCursorExpired)

	var volumes, snapshots []string
	for replica := range 3 {
		volumes = append(volumes, o.volumeOf(fmt.Sprint("orders-shard-0-", replica)))
		snapshots = append(snapshots, t.TempDir())
	}
	copyAll := func(from, to []string) {
		o.whileStopped("shard-0", func() {
			for i := range from {
				o.copyVolume(from[i], to[i])
			}
		})
	}
	copyAll(volumes, snapshots)
	token = follow()
	copyAll(snapshots, volumes)
	expectGap("older volumes", token, etalon.ErrHistoryChanged)

	copyAll(volumes, snapshots)
	token = follow()
	copyAll([]string{snapshots[0], t.TempDir(), t.TempDir()}, volumes)
	o.says("Available", "etalonctl recover")
	o.eventually("the recovery", func() bool {
		_, err := o.tryCtl("recover", "orders-shard-0-0", "--yes-lose-data")
		return err == nil
	})
	expectGap("a recovery from a stale replica", token, etalon.ErrHistoryChanged)
	follow()
}
