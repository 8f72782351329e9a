//go:build acceptance

package collection

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	etalon "etalon.dev/clients/go"
	"etalon.dev/e2e/cluster"
)

const counterModule = `return {
  increment = etalon.strict.read_write(function(tx)
    tx.space.accounts:put("counter", string.format("%d", tonumber(tx.space.accounts:get("counter")) + 1))
  end),
}`

// inBackground runs copies of work until the returned function is called, which waits for them.
func (o *orders) inBackground(copies int, work func(ctx context.Context, n int)) (stop func()) {
	ctx, cancel := context.WithCancel(o.ctx)
	var running sync.WaitGroup
	for n := range copies {
		running.Add(1)
		go func() {
			defer running.Done()
			work(ctx, n)
		}()
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	o.t.Cleanup(stop)
	return stop
}

// counters holds a number for each sharding key.
type counters struct {
	mutex  sync.Mutex
	values map[string]int
	total  int
}

func (c *counters) increment(key string) int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.values == nil {
		c.values = map[string]int{}
	}
	c.values[key]++
	c.total++
	return c.values[key]
}

func (c *counters) read() (values map[string]int, total int) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return maps.Clone(c.values), c.total
}

// raiseCounter sets a counter to its next value. Most of these writes change other records too.
func raiseCounter(ctx context.Context, client *etalon.Client, owner etalon.ShardingKey, value int) error {
	text := strconv.Itoa(value)
	mutations := []etalon.Mutation{etalon.Put("accounts", "counter", []byte(text))}
	switch value % 6 {
	case 0:
		return client.Call(ctx, owner, "counter.increment", nil, nil)
	case 1:
		mutations = append(mutations, etalon.PutExpiring("sessions", "short-"+text, []byte(text), etalon.TTL(time.Second)))
	case 2:
		mutations = append(mutations, etalon.PutExpiring("sessions", "long-"+text, []byte(text), etalon.TTL(9*time.Hour)))
	case 3:
		for _, kind := range []string{"a", "b", "c"} {
			mutations = append(mutations, etalon.Put("accounts", kind+text, []byte(text)))
		}
	case 4:
		mutations = append(mutations, etalon.DeleteRange("accounts", etalon.Keys{Prefix: "b"}))
	default:
		mutations = append(mutations, etalon.Delete("accounts", "a"+strconv.Itoa(value-2)))
	}
	previous := etalon.Equals("accounts", "counter", []byte(strconv.Itoa(value-1)))
	if value == 1 {
		previous = etalon.Missing("accounts", "counter")
	}
	return client.Txn(ctx, owner, []etalon.Condition{previous}, mutations)
}

// startWriters starts 16 writers, each of which has four counters.
func (o *orders) startWriters(written *counters) (stop func()) {
	client := o.connectAs("app")
	return o.inBackground(16, func(ctx context.Context, writer int) {
		for n := 0; ctx.Err() == nil; n++ {
			owner := fmt.Sprintf("customer-%d-%d", writer, n%4)
			if err := raiseCounter(o.ctx, client, etalon.String(owner), written.increment(owner)); err != nil {
				o.t.T.Errorf("writing %s: %v", owner, err)
				return
			}
			time.Sleep(200 * time.Millisecond) // The load leaves most of the CPU to the cluster.
		}
	})
}

// feedReaders are two listed consumers. One requires that each event raises its counter by one, and the other is the SQLite mirror.
type feedReaders struct {
	*orders
	seen            counters
	token           []byte
	client          *etalon.Client
	secret, scratch string
	stop            func() // It kills both, and is nil while they are stopped.
}

func (o *orders) newFeedReaders() *feedReaders {
	r := &feedReaders{orders: o, client: o.connectAs("mirror"), secret: o.copySecret("orders-user-mirror"), scratch: o.t.TempDir()}
	r.token = o.firstToken(r.client, etalon.Feed{Spaces: []string{"accounts"}})
	return r
}

func (o *orders) firstToken(client *etalon.Client, feed etalon.Feed) []byte {
	o.t.Helper()
	for batch, err := range client.Watch(o.ctx, feed) {
		if err != nil {
			o.t.Fatal(err)
		}
		return batch.Token
	}
	return nil
}

func (r *feedReaders) start() {
	address := r.field("service/orders", ".spec.clusterIP") + ":7100"
	program, library := r.sourcePath("examples/mirror/mirror.py"), r.sourcePath("clients/python/src")
	stop := r.inBackground(2, func(ctx context.Context, n int) {
		if n == 0 {
			r.checkCounters(ctx)
			return
		}
		mirror := exec.CommandContext(ctx, cluster.Python(), "-B", program, filepath.Join(r.scratch, "db"), address, "--consumer", "sqlite")
		mirror.Env = append(os.Environ(), "PYTHONPATH="+library, "ETALON_SECRET_DIR="+r.secret)
		out, err := mirror.CombinedOutput()
		// After a gap, it would copy the collection again.
		if ctx.Err() == nil || strings.Contains(string(out), "has a gap") {
			r.t.T.Errorf("the mirror: %v\n%s", err, out)
		}
	})
	r.stop = func() {
		stop()
		r.stop = nil
	}
}

func (r *feedReaders) checkCounters(ctx context.Context) {
	for batch, err := range r.client.Watch(ctx, etalon.Feed{Spaces: []string{"accounts"}, Consumer: "counters", Resume: r.token}) {
		if err != nil {
			if ctx.Err() == nil {
				r.t.T.Errorf("the watch ended: %v", err)
			}
			return
		}
		for _, event := range batch.Events {
			change := event.Changes[0]
			if want := strconv.Itoa(r.seen.increment(change.ShardingKey.String())); string(change.Value) != want {
				r.t.T.Errorf("%s: got the value %s, want %s", change.ShardingKey, change.Value, want)
				return
			}
		}
		r.token = batch.Token
	}
}

// mirrored returns the mirror's unexpired records, as exportedRecords does.
func (r *feedReaders) mirrored() (records map[string]string) {
	r.t.Helper()
	const query = `import json, sqlite3, sys
rows = sqlite3.connect(sys.argv[1]).execute("SELECT sharding_key, space, key, value FROM live")
json.dump({f"{owner}/{space}/{key.decode()}": value.decode() for owner, space, key, value in rows}, sys.stdout)`
	out, err := exec.CommandContext(r.ctx, cluster.Python(), "-c", query, filepath.Join(r.scratch, "db")).Output()
	if err != nil || json.Unmarshal(out, &records) != nil {
		r.t.Fatalf("reading the mirror: %v", err)
	}
	return records
}
