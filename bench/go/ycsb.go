package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/magiconair/properties"
	"github.com/pingcap/go-ycsb/pkg/measurement"
	_ "github.com/pingcap/go-ycsb/pkg/workload"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
)

const ycsbRecords = 30_000

// The core workloads as YCSB defines them. The files in go-ycsb differ: they choose keys uniformly
// and scan one record.
var workloads = []struct {
	name   string
	shares map[string]string
}{
	{"A: 50% reads, 50% updates", map[string]string{"readproportion": "0.5", "updateproportion": "0.5"}},
	{"B: 95% reads, 5% updates", map[string]string{"readproportion": "0.95", "updateproportion": "0.05"}},
	{"C: reads", map[string]string{"readproportion": "1"}},
	{"E: 95% scans, 5% inserts", map[string]string{"scanproportion": "0.95", "insertproportion": "0.05"}},
	{"F: 50% reads, 50% read-modify-writes", map[string]string{"readproportion": "0.5", "readmodifywriteproportion": "0.5"}},
}

var systems = []struct {
	name  string
	scans bool
	start func(*servers, context.Context) (string, error)
	open  func(address string, s settings) (ycsb.DB, error)
}{
	{"Etalon", true, (*servers).startEtalon, openEtalon},
	{"etcd", true, (*servers).startEtcd, openEtcd},
	{"Valkey", false, (*servers).startValkey, openValkey},
}

func newWorkload(shares map[string]string) (ycsb.Workload, error) {
	all := map[string]string{
		"table": space, "recordcount": strconv.Itoa(ycsbRecords), "requestdistribution": "zipfian", "maxscanlength": "100",
		"writeallfields": "true", "readproportion": "0", "updateproportion": "0",
		// The zipfian range of go-ycsb ends one key after insertcount, and that key must exist.
		"insertcount": strconv.Itoa(ycsbRecords - 1),
	}
	maps.Copy(all, shares)
	return ycsb.GetWorkloadCreator("core").Create(properties.LoadMap(all))
}

// fill is YCSB's load phase.
func fill(ctx context.Context, s settings, db ycsb.DB) error {
	workload, err := newWorkload(nil)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	var started atomic.Int64
	return inParallel(ctx, s.callers, func(ctx context.Context, caller int) (err error) {
		ctx = workload.InitThread(ctx, caller, s.callers)
		for err == nil && started.Add(1) <= ycsbRecords {
			err = workload.DoInsert(ctx, db)
		}
		return err
	})
}

func compareYCSB(ctx context.Context, s settings, out io.Writer) error {
	// go-ycsb records no latencies during its warm-up, which never ends here: load.measure does that.
	measurement.InitMeasure(properties.NewProperties())
	measurement.EnableWarmUp(true)
	servers, err := newServers(s)
	if err != nil {
		return err
	}
	defer servers.stop()

	dbs := make([]ycsb.DB, len(systems))
	for i, system := range systems {
		address, err := system.start(servers, ctx)
		if errors.Is(err, errMissing) {
			log.Printf("skipping %s: %v", system.name, err)
			continue
		} else if err != nil {
			return err
		}
		if dbs[i], err = system.open(address, s); err != nil {
			return fmt.Errorf("%s: %w", system.name, err)
		}
		defer dbs[i].Close()
		log.Printf("loading %s", system.name)
		if err := fill(ctx, s, dbs[i]); err != nil {
			return fmt.Errorf("loading %s: %w", system.name, err)
		}
	}

	var loads []*load
	table := make([][]*load, len(workloads))
	for w, definition := range workloads {
		table[w] = make([]*load, len(systems))
		for i, system := range systems {
			if dbs[i] == nil || (definition.shares["scanproportion"] != "" && !system.scans) {
				continue
			}
			workload, err := newWorkload(definition.shares)
			if err != nil {
				return err
			}
			table[w][i] = &load{name: definition.name[:1] + " on " + system.name, newCaller: func(ctx context.Context) func() error {
				ctx = workload.InitThread(ctx, 0, s.callers)
				return func() error { return workload.DoTransaction(ctx, dbs[i]) }
			}}
			loads = append(loads, table[w][i])
		}
	}
	if err := interleave(ctx, s, loads); err != nil {
		return err
	}
	if s.json {
		return printJSON(out, loads)
	}
	printYCSB(out, s, table)
	return nil
}

func printYCSB(out io.Writer, s settings, table [][]*load) {
	fmt.Fprintf(out, "YCSB with %s records and %d goroutines (median round of %d, %v each):\n\n| workload |",
		grouped(ycsbRecords), s.callers, s.rounds, s.duration)
	for _, system := range systems {
		fmt.Fprintf(out, " %s |", system.name)
	}
	fmt.Fprintf(out, "\n|---|%s\n", strings.Repeat("---|", len(systems)))
	for w, cells := range table {
		fmt.Fprintf(out, "| %s |", workloads[w].name)
		for _, l := range cells {
			if l == nil {
				fmt.Fprint(out, " not measured |")
			} else {
				fmt.Fprintf(out, " %s/s, p99 %s |", grouped(l.median().rate), milliseconds(l.median().p99))
			}
		}
		fmt.Fprintln(out)
	}
}
