//go:build acceptance

package collection

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	etalon "etalon.dev/clients/go"
)

// A pastState has the transfers that were acknowledged before it, and at a later time.
type pastState struct {
	target        []string // The flag that selects it.
	before, after [bankCustomers]int64
}

func (a *archive) export(state pastState) (lines, errors string, code int) {
	export := a.plugin(slices.Concat([]string{"orders", "export", "--space", "accounts", "--from-backup", a.url}, state.target, a.flags)...)
	var stderr strings.Builder
	export.Stderr = &stderr
	out, _ := export.Output() // The exit code tells the outcome.
	return string(out), stderr.String(), export.ProcessState.ExitCode()
}

// check requires that the state has whole transfers: all from before it, and none that began afterwards.
func (a *archive) check(state pastState) {
	a.t.Helper()
	lines, errors, code := a.export(state)
	if code != 0 {
		a.t.Fatalf("the export of %v has the exit code %d: %s", state.target, code, errors)
	}
	records, counts := a.parseExport(lines), map[string]int64{}
	for name := range records {
		counts[name[:strings.Index(name, "/")]]++
	}
	for c := range bankCustomers {
		customer := fmt.Sprint("customer-", c)
		transfers := counts[customer] - 3 // There are two accounts, and the receipts start at 0.
		savings := records[customer+"/accounts/savings"]
		// One more transfer may have been in flight.
		if transfers < state.before[c] || transfers > state.after[c]+1 || savings != string(number(savingsAfter(transfers))) {
			a.t.Errorf("%v has %d transfers and savings of %s for %s, who had %d and then %d transfers",
				state.target, transfers, savings, customer, state.before[c], state.after[c])
		}
	}
}

// checkWrongClocks sets a shard's clocks three hours ahead for eight seconds. That must not move a restored state by hours.
func (a *archive) checkWrongClocks(bank *bank) {
	a.t.Helper()
	state := pastState{before: bank.progress()}
	a.point("before-the-jump")
	bank.clocksJump.Store(true)
	defer bank.clocksJump.Store(false)
	a.setClocksAhead("shard-0", 3*time.Hour)
	for batch, err := range a.connectAsAdmin().Watch(a.ctx, etalon.Feed{}) {
		if err != nil {
			a.t.Fatal(err)
		}
		if slices.ContainsFunc(batch.Events, func(event etalon.ChangeEvent) bool { return time.Until(event.Time) > 2*time.Hour }) {
			break
		}
	}
	time.Sleep(4 * time.Second) // This is the length of the fault.
	state.target = []string{"--time", time.Now().Format(time.RFC3339Nano)}
	time.Sleep(4 * time.Second)
	a.setClocksAhead("shard-0", 0)
	a.point("after-the-jump")
	state.after = bank.progress()
	_, errors, code := a.export(state)
	a.t.Logf("a time with wrong clocks: %s", errors)
	if code != 5 || !strings.Contains(errors, "clocks were wrong") {
		a.check(state)
	}
}

// reshard creates ten points while buckets move, and kills a leader and the archiver in between.
func (a *archive) reshard(shardNum int, bank *bank) (points []pastState) {
	a.t.Helper()
	buckets := func() string { return a.field("shcol/orders", ".status.shards[*].buckets") }
	a.patch(fmt.Sprintf(`{"spec": {"shardNum": %d, "rebalancing": {"maxTransferBytesPerSecond": "16Ki"}}}`, shardNum))
	a.eventually("buckets move", func() bool {
		moved := a.field("shcol/orders", ".status.resharding.moved")
		return moved != "" && moved != "0"
	})
	first := buckets()
	for i := range 10 {
		switch i {
		case 2, 7:
			s, _ := a.status()
			a.crash(a.leader(i / 7 * (len(s.Shards) - 1)))
		case 4:
			a.kill(a.runningContainers(a.ns, "app.kubernetes.io/component=archiver", "etalonctl"))
		}
		point := pastState{target: []string{"--point", fmt.Sprintf("to-%d.%d", shardNum, i)}, before: bank.progress()}
		a.point(point.target[1])
		point.after = bank.progress()
		points = append(points, point)
	}
	if buckets() == first {
		a.t.Errorf("no bucket has moved between the points: %s", first)
	}
	a.patch(`{"spec": {"rebalancing": {"maxTransferBytesPerSecond": "0"}}}`)
	a.ready()
	a.eventually("the retired shards are archived and gone", func() bool {
		s, _ := a.status()
		return len(s.Shards) == shardNum
	})
	return points
}

// TestPointInTime archives to S3 through wrong clocks, a scale-out, a scale-in and crashes, and reads the past back.
func TestPointInTime(t *testing.T) {
	o := newNamespace(t)
	o.createClockLibrary()
	o.create(`{"spec": {"security": {}, "resharding": {"strategy": "Weights"},
		"storage": {"pod": ` + adjustableClock + `}, "router": {"replicas": 1, "pod": ` + adjustableClock + `}}}`)
	o.ready()
	location := o.startS3()
	o.createS3Secret()
	o.createEncryptionSecret()
	bank := o.openBank()
	archive := o.startArchive(location)
	o.says("Archiving", "True")
	window := o.field("shcol/orders", ".status.archive.window")
	archive.checkWrongClocks(bank)

	points := append(archive.reshard(5, bank), archive.reshard(3, bank)...)
	if now := o.field("shcol/orders", ".status.archive.window"); now != window {
		o.t.Errorf("the window %s has ended, and %s has begun", window, now)
	}
	archive.eraseAndRewind(4, bank.progress(), bank.close)
	o.patch(`{"spec": {"backup": null}}`)
	o.eventually("the archiver is gone", func() bool {
		return o.kubectl("get", "deployments,pods", "-l", "app.kubernetes.io/component=archiver", "-o", "name") == ""
	})
	for _, point := range points {
		archive.check(point)
	}
}
