package collection

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	etalon "etalon.dev/clients/go"
)

const feedWithUsers = `{"spec": {
	"shardNum": 1, "router": {"replicas": 2}, "security": {},
	"changes": {"consumers": ["mirror"], "retiredShardSeconds": 0},
	"users": [
		{"name": "app", "grants": [{"space": "*", "allow": ["Read", "Write"]}]},
		{"name": "mirror", "grants": [{"space": "accounts", "allow": ["Watch"]}]}]}}`

var accountsFeed = etalon.Feed{Spaces: []string{"accounts"}, Consumer: "mirror"}

// connectAs returns a client with a copy of a user's Secret.
func (o *orders) connectAs(user string) *etalon.Client {
	o.t.Helper()
	dir := o.t.TempDir()
	for name, content := range o.secret("orders-user-" + user) {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			o.t.Fatal(err)
		}
	}
	address := o.field("service/orders", ".spec.clusterIP") + ":7100"
	client, err := etalon.Connect([]string{address}, etalon.WithSecret(dir), etalon.WithDefaultTimeout(time.Minute))
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(func() { _ = client.Close() })
	return client
}

// counters holds a number for each sharding key.
type counters struct {
	mutex  sync.Mutex
	values map[string]int
}

func (c *counters) increment(key string) int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.values == nil {
		c.values = map[string]int{}
	}
	c.values[key]++
	return c.values[key]
}

func (c *counters) copy() map[string]int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return maps.Clone(c.values)
}

// inBackground runs work until the returned function is called, which waits for it.
func (o *orders) inBackground(work func(ctx context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(o.ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		work(ctx)
	}()
	stop = func() {
		cancel()
		<-done
	}
	o.t.Cleanup(stop)
	return stop
}

// writeCounters increments 200 counters in turn, one write at a time.
func (o *orders) writeCounters(ctx context.Context, client *etalon.Client, written *counters) {
	for i := 0; ctx.Err() == nil; i++ {
		key := fmt.Sprint("customer-", i%200)
		value := strconv.Itoa(written.increment(key))
		if err := client.Put(o.ctx, etalon.String(key), "accounts", "counter", []byte(value)); err != nil {
			o.t.Errorf("writing %s: %v", key, err)
			return
		}
	}
}

// mirrorCounters continues after token, and requires that each event raises its counter by one.
func (o *orders) mirrorCounters(ctx context.Context, client *etalon.Client, token *atomic.Value, seen *counters) {
	feed := accountsFeed
	feed.Resume, _ = token.Load().([]byte)
	for batch, err := range client.Watch(ctx, feed) {
		if err != nil {
			if ctx.Err() == nil {
				o.t.Errorf("the watch ended: %v", err)
			}
			return
		}
		for _, event := range batch.Events {
			change := event.Changes[0]
			if want := strconv.Itoa(seen.increment(change.ShardingKey.String())); string(change.Value) != want {
				o.t.Errorf("%s: got the value %s, want %s", change.ShardingKey, change.Value, want)
				return
			}
		}
		token.Store(batch.Token)
	}
}

func (o *orders) expectWatchDenied(client *etalon.Client, feed etalon.Feed) {
	o.t.Helper()
	for _, err := range client.Watch(o.ctx, feed) {
		if !errors.Is(err, etalon.ErrPermissionDenied) {
			o.t.Errorf("a watch of %v without the grant: %v", feed.Spaces, err)
		}
		return
	}
}

// TestChangeFeed mirrors counters with security on, through resharding, killed pods and a reader that stops.
func TestChangeFeed(t *testing.T) {
	applicationTests.join(t)
	o := newOrders(t, feedWithUsers)
	o.secure("Secured")
	app, mirror := o.connectAs("app"), o.connectAs("mirror")
	o.expectWatchDenied(app, etalon.Feed{Spaces: []string{"accounts"}})
	o.expectWatchDenied(mirror, etalon.Feed{})

	var written, seen counters
	var token atomic.Value
	read := func(ctx context.Context) { o.mirrorCounters(ctx, mirror, &token, &seen) }
	stopReader := o.inBackground(read)
	o.eventually("the first token", func() bool { return token.Load() != nil })
	stopWriter := o.inBackground(func(ctx context.Context) { o.writeCounters(ctx, app, &written) })
	advance := func(of *counters) {
		before := of.copy()["customer-0"]
		o.eventually("the counters rise", func() bool { return of.copy()["customer-0"] > before+1 })
	}
	advance(&seen)

	o.patch(shards(3))
	o.kubectl("delete", "pod", o.leader(0), "--force", "--grace-period=0", "--wait=false")
	o.ready()
	router := o.sortedFields("pods", routerLabel, ".metadata.name")[0]
	o.kubectl("delete", "pod", router, "--force", "--grace-period=0", "--wait=false")
	advance(&seen)

	stopReader()
	o.patch(shards(1))
	retired := func() string { return o.field("shcol/orders", ".status.changes.retiredShards[*].awaited[*]") }
	o.eventually("both drained shards wait", func() bool { return strings.Count(retired(), "mirror") == 2 })
	o.ready()
	advance(&written)
	o.inBackground(read)
	o.eventually("the retired shards are removed", func() bool { return retired() == "" })
	advance(&seen)

	stopWriter()
	o.eventually("the mirror has every write", func() bool { return maps.Equal(seen.copy(), written.copy()) })
	t.Logf("each of 200 counters had about %d events", seen.copy()["customer-0"])
}
