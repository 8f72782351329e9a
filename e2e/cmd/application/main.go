// Application is a verifying load that runs in a pod and uses the Go client, as a user's program does.
//
//	application -name NAME -marker TEXT (-address HOST:PORT | -secret DIRECTORY)
//
// On port 8080, GET /progress returns the number of acknowledged writes. GET /stop ends the load, reads everything back and
// returns what was wrong, one line each. GET /longest returns how long the slowest write since the last such request took.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etalon "etalon.dev/clients/go"
)

const (
	space       = "accounts"
	customers   = 50
	maxFailures = 20
)

var (
	name    = flag.String("name", "", "distinguishes this load's records from those of others")
	marker  = flag.String("marker", "", "is part of every value")
	address = flag.String("address", "", "of the routers, comma-separated, for plaintext")
	secret  = flag.String("secret", "", "the directory of a mounted user Secret")

	timeout   = flag.Duration("timeout", 10*time.Second, "of each call")
	reconnect = flag.Bool("reconnect", true, "also write on a new connection every second")
	staleness = flag.Duration("staleness", 0, "also read each record from any replica, with this bound")
)

func connect() (*etalon.Client, error) {
	if *secret != "" {
		return etalon.Connect(nil, etalon.WithSecret(*secret), etalon.WithDefaultTimeout(*timeout))
	}
	return etalon.Connect(strings.Split(*address, ","), etalon.WithDefaultTimeout(*timeout))
}

func customer(n int64) etalon.ShardingKey {
	return etalon.String(fmt.Sprintf("%s-%d", *name, n%customers))
}

func key(n int64) string   { return strconv.FormatInt(n, 10) }
func value(n int64) string { return *marker + key(n) }

type load struct {
	client       *etalon.Client
	next         atomic.Int64
	acknowledged atomic.Int64
	stopping     atomic.Bool
	writers      sync.WaitGroup

	mutex    sync.Mutex
	failures []string
	longest  time.Duration
}

func (l *load) fail(format string, args ...any) {
	failure := time.Now().Format("15:04:05.000 ") + fmt.Sprintf(format, args...)
	log.Print(failure)
	l.mutex.Lock()
	defer l.mutex.Unlock()
	if len(l.failures) < maxFailures {
		l.failures = append(l.failures, failure)
	}
}

// insert fails if a retry applies the write twice.
func (l *load) insert(client *etalon.Client) {
	n, begun := l.next.Add(1), time.Now()
	if err := client.Insert(context.Background(), customer(n), space, key(n), []byte(value(n))); err != nil {
		l.fail("insert %d: %v", n, err)
		return
	}
	l.acknowledged.Add(1)
	l.mutex.Lock()
	l.longest = max(l.longest, time.Since(begun))
	l.mutex.Unlock()
	if *staleness > 0 {
		l.writers.Add(1)
		// A follower learns with some delay that it is caught up, so the record must be well beyond the bound.
		time.AfterFunc(3**staleness, func() {
			defer l.writers.Done()
			l.readFromAnyReplica(n)
		})
	}
}

func (l *load) readFromAnyReplica(n int64) {
	got, _, err := l.client.Get(context.Background(), customer(n), space, key(n), etalon.ReadFrom(etalon.Balanced, *staleness))
	if err != nil || string(got) != value(n) {
		l.fail("read %d with a staleness of at most %s: %q, %v", n, *staleness, got, err)
	}
}

// insertOnNewConnection exercises the handshake, where certificates are checked.
func (l *load) insertOnNewConnection() {
	client, err := connect()
	if err != nil {
		l.fail("connect: %v", err)
		return
	}
	defer client.Close()
	l.insert(client)
}

func (l *load) repeat(pause time.Duration, step func()) {
	l.writers.Go(func() {
		for ; !l.stopping.Load(); time.Sleep(pause) {
			step()
		}
	})
}

// verify requires that exactly the written records are stored.
func (l *load) verify() {
	var found int64
	for c := range int64(customers) {
		for record, err := range l.client.Scan(context.Background(), etalon.Range{ShardingKey: customer(c), Space: space}) {
			if err != nil {
				l.fail("scan: %v", err)
				return
			}
			n, _ := strconv.ParseInt(record.Key, 10, 64)
			if n < 1 || n > l.next.Load() || n%customers != c || string(record.Value) != value(n) {
				l.fail("unexpected record %q: %q", record.Key, record.Value)
			}
			found++
		}
	}
	if found != l.acknowledged.Load() {
		l.fail("%d records are stored, and %d were acknowledged", found, l.acknowledged.Load())
	}
}

func main() {
	flag.Parse()
	client, err := connect()
	if err != nil {
		log.Fatal(err)
	}
	l := &load{client: client}
	for range 2 {
		l.repeat(50*time.Millisecond, func() { l.insert(client) })
	}
	if *reconnect {
		l.repeat(time.Second, l.insertOnNewConnection)
	}

	http.HandleFunc("/progress", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, l.acknowledged.Load()) })
	http.HandleFunc("/longest", func(w http.ResponseWriter, _ *http.Request) {
		l.mutex.Lock()
		defer l.mutex.Unlock()
		fmt.Fprint(w, l.longest)
		l.longest = 0
	})
	http.HandleFunc("/stop", func(w http.ResponseWriter, _ *http.Request) {
		l.stopping.Store(true)
		l.writers.Wait()
		l.verify()
		fmt.Fprint(w, strings.Join(l.failures, "\n"))
	})
	log.Fatal(http.ListenAndServe(":8080", nil))
}
