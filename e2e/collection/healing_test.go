//go:build healing

// Run by tests/long/self-healing. TestLostNode is the case that CI runs.

package collection

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	etalon "etalon.dev/clients/go"
	"etalon.dev/e2e/cluster"
)

// actionIn returns what a line of the operator's log says it did to the collection after that time, or nothing.
func (p *pool) actionIn(text string, since time.Time) string {
	var line struct {
		Time                      time.Time
		Event, Collection, Action string
	}
	if json.Unmarshal([]byte(text), &line) != nil || line.Event != "done" || line.Collection != p.ns+"/orders" || !line.Time.After(since) {
		return ""
	}
	return line.Action
}

// followActions streams what the running operators do to the collection from now on, until stop is called.
func (p *pool) followActions() (next func() string, stop func()) {
	p.t.Helper()
	kubectl, err := cluster.Built("bin/kubectl")
	p.must(err)
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	command := exec.CommandContext(ctx, kubectl, "--kubeconfig", kube.Kubeconfig(), "-n", "etalon-system", "logs", "-l", operatorPods,
		"--follow", "--tail=-1")
	out, err := command.StdoutPipe()
	p.must(err)
	since := time.Now()
	p.must(command.Start())
	lines := bufio.NewScanner(out)
	next = func() string {
		p.t.Helper()
		for lines.Scan() {
			if action := p.actionIn(lines.Text(), since); action != "" {
				return action
			}
		}
		p.t.Fatalf("the operator has done nothing more; %s", p.condition("Ready"))
		return ""
	}
	return next, func() {
		cancel()
		_ = command.Wait() // It was killed.
	}
}

// bulk writes records that do not compress.
type bulk struct {
	p       *pool
	client  *etalon.Client
	records int
}

const bulkRecordBytes = 64 << 10

func (p *pool) connectBulk() *bulk {
	p.t.Helper()
	client, err := etalon.Connect([]string{p.field("service/orders", ".spec.clusterIP") + ":7100"})
	p.must(err)
	p.t.Cleanup(func() { _ = client.Close() })
	return &bulk{p: p, client: client}
}

func (b *bulk) bytes() int { return b.records * bulkRecordBytes }

func (b *bulk) put() {
	b.p.t.Helper()
	value := make([]byte, bulkRecordBytes)
	_, _ = rand.Read(value) // It never fails.
	b.p.must(b.client.Put(b.p.ctx, etalon.String(fmt.Sprint("bulk-", b.records)), "customers", "data", value))
	b.records++
}

func (b *bulk) expectAllStored() {
	b.p.t.Helper()
	for n := range b.records {
		value, _, err := b.client.Get(b.p.ctx, etalon.String(fmt.Sprint("bulk-", n)), "customers", "data")
		if err != nil || len(value) != bulkRecordBytes {
			b.p.t.Fatalf("record %d has %d bytes: %v", n, len(value), err)
		}
	}
}

// startOnOwnNode starts one shard with a replica on a new node in the first zone.
func (p *pool) startOnOwnNode() (node string, a *application) {
	p.t.Helper()
	node = p.addNode("zone-1")
	p.shareNodes("zone-2", "zone-3")
	return node, p.start(`"shardNum": 1,`, "")
}

// The old storages keep running while they are replaced, and then meet their shards again.
func TestHealingOfCutOffNode(t *testing.T) {
	p := newPool(t)
	p.loseNode(kube.CutOff, kube.Reconnect)
}

// It joins no queue, because all tests share the operator.
func TestHealingWithKilledOperator(t *testing.T) {
	p := newPool(t)
	node, a := p.startOnOwnNode()
	p.shareNodes("zone-1")
	lost, fault := p.storagesOn(node), time.Now()
	p.withDeadline(p.machines.PowerOff, node)
	p.says("Ready", "its node "+node+" is not ready")
	var killedAfter []string
	for since := fault; ; since = time.Now() {
		var action string
		p.eventually("the operator acts, or has finished", func() bool {
			logs, _ := cluster.Kubectl(p.ctx, kube, "", "-n", "etalon-system", "logs", "-l", operatorPods, "--tail=-1") // It may be starting.
			for line := range strings.Lines(logs) {
				action = cmp.Or(p.actionIn(line, since), action)
			}
			return action != "" || p.field("shcol/orders", `.status.conditions[?(@.type=="Ready")].status`) == "True"
		})
		if action == "" {
			break
		}
		p.killOperator()
		killedAfter = append(killedAfter, action)
	}
	t.Logf("ready %.0f s after the fault; the operator was killed after %q", time.Since(fault).Seconds(), killedAfter)
	if len(killedAfter) < 2 || len(p.storagesOn(node)) > 0 {
		t.Errorf("the replacement was not interrupted, or %v are still on the node", p.storagesOn(node))
	}
	a.stop()
	p.expectIntact()
	p.expectReplaced(fault, lost...)
}

func TestHealingIgnoresStoppedKubelet(t *testing.T) {
	smallTests.join(t)
	p := newPool(t)
	node, a := p.startOnOwnNode()
	p.shareNodes("zone-1")
	fault := time.Now()
	p.withDeadline(p.machines.StopKubelet, node)
	p.says("Stalled", "the storage itself still responds, so check the node's kubelet")
	time.Sleep(time.Until(fault.Add(4 * lostAfter))) // This is the duration of the fault.
	p.withDeadline(p.machines.StartKubelet, node)
	p.ready()
	a.stop()
	p.expectIntact()
	p.expectReplaced(fault)
}

// Each shard has two of its three replicas on the two nodes.
func TestHealingKeepsVolumesWithoutQuorum(t *testing.T) {
	smallTests.join(t)
	p := newPool(t)
	nodes := []string{p.addNode("zone-1"), p.addNode("zone-2")}
	p.shareNodes("zone-3")
	a := p.start(`"shardNum": 1,`, "", "-timeout=9m")
	p.shareNodes("zone-1", "zone-2")
	fault := time.Now()
	for _, node := range nodes {
		p.withDeadline(p.machines.PowerOff, node)
	}
	p.says("Stalled", "it is not replaced, because shard-0 has no leader")
	t.Log(p.condition("Stalled"))
	time.Sleep(time.Until(fault.Add(3 * lostAfter))) // This is the duration of the fault.
	for _, node := range nodes {
		p.withDeadline(p.machines.PowerOn, node)
	}
	p.ready()
	a.stop()
	p.expectIntact()
	p.expectReplaced(fault)
}

func TestHealingWhenTheReplacementDies(t *testing.T) {
	waitingTests.join(t)
	p := newPool(t)
	first, a := p.startOnOwnNode()
	b := p.connectBulk()
	for b.bytes() < 128*mebibyte {
		b.put()
	}
	second := p.addNode("zone-1")
	lost, fault := p.storagesOn(first), time.Now()
	next, stop := p.followActions()
	defer stop()
	p.withDeadline(p.machines.PowerOff, first)
	for !strings.HasPrefix(next(), "add learner") {
	}
	p.withDeadline(p.machines.PowerOff, second)
	p.says("Stalled", "already has a replica of shard-0: add a node")
	p.eachDone(func(at time.Time, action string) {
		if at.After(fault) && strings.HasPrefix(action, "promote") {
			p.t.Fatal("the copy had ended before its node failed")
		}
	})
	p.addNode("zone-1")
	p.awaitMove(second)
	a.stop()
	b.expectAllStored()
	p.expectIntact()
	p.expectReplaced(fault, lost[0], lost[0])
}

// sizeRecords returns the number of steps that the operator has recorded.
func (p *pool) sizeRecords() int {
	p.t.Helper()
	return strings.Count(p.kubectl("get", "configmaps", "-o", "name"), "orders-size-")
}

func TestHealingGrowsVolumes(t *testing.T) {
	waitingTests.join(t)
	p := newPool(t)
	p.shareNodes("zone-1", "zone-2", "zone-3")
	a := p.start(`"shardNum": 1,`, p.smallVolumes(true, `{"maxSize": "1Gi", "atPercent": 50, "byPercent": 300, "minIntervalSeconds": 60}`))
	spec := p.field("shcol/orders", ".spec")
	b, volume, deadline := p.connectBulk(), p.volumeOf("orders-shard-0-0"), time.Now().Add(patience)
	for b.bytes() < 384*mebibyte {
		b.put()
		// A slow writer leaves the operator its five minutes.
		if used, capacity := p.usage(volume); used > capacity/100*60 && capacity < 1024*mebibyte {
			time.Sleep(2 * time.Second)
		}
		if time.Now().After(deadline) {
			p.t.Fatalf("only %d MiB are written, on volumes of %s", b.bytes()/mebibyte, p.volumeSize())
		}
	}
	p.ready()
	t.Log(p.kubectl("get", "events", "--field-selector=reason=VolumesGrow", "-o", "jsonpath={.items[*].message}"))
	if size, now := p.volumeSize(), p.field("shcol/orders", ".spec"); size != "1Gi" || now != spec || p.sizeRecords() != 1 {
		p.t.Errorf("the size is %s after %d steps, and the spec went from %s to %s", size, p.sizeRecords(), spec, now)
	}
	for _, pod := range p.storages() {
		if strings.Contains(p.kubectl("logs", pod, "-c", "storage"), "DISK_FULL") {
			p.t.Errorf("%s was full", pod)
		}
	}

	const claim = "pvc/data-orders-shard-0-1"
	old := p.field(claim, ".metadata.uid")
	p.kubectl("delete", claim, "--wait=false")
	p.eventually("a new claim", func() bool { return !slices.Contains([]string{"", old}, p.field(claim, ".metadata.uid")) })
	p.patch(shards(2))
	p.ready()
	for _, pod := range p.storages() {
		if _, capacity := p.usage(p.volumeOf(pod)); capacity != 1024*mebibyte {
			p.t.Errorf("the volume of %s has %d MiB", pod, capacity/mebibyte)
		}
	}
	a.stop()
	b.expectAllStored()
	p.expectIntact()
}

func TestHealingReportsVolumesThatCannotGrow(t *testing.T) {
	applicationTests.join(t)
	p := newPool(t)
	p.shareNodes("zone-1", "zone-2", "zone-3")
	a := p.start(`"shardNum": 1,`, p.smallVolumes(false, `{"maxSize": "8Gi", "minIntervalSeconds": 0}`))
	_, query := p.startPrometheus(scrapeInterval)
	p.fill(p.volumeOf("orders-shard-0-0"))
	p.says("Stalled", "the last expansion has not enlarged it")
	t.Log(p.condition("Stalled"))
	stalled := fmt.Sprintf(`ALERTS{alertstate="firing", alertname="EtalonCollectionStalled", namespace=%q}`, p.ns)
	p.eventually("the alert fires", func() bool { return len(query(stalled)) > 0 })
	t.Logf("firing: %v", query(firingAlerts))
	if records := p.sizeRecords(); records != 1 {
		p.t.Errorf("%d sizes are recorded", records)
	}
	a.stop()
}
