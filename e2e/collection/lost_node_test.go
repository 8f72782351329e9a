package collection

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

// lostAfter is the shortest replaceLostReplicas.afterSeconds.
const lostAfter = time.Minute

// pool is a collection whose storages run only on the nodes that its test has chosen. The nodes that the test adds are tainted,
// so it can switch them off while other tests run.
type pool struct {
	*orders
	machines cluster.Machines
	begun    time.Time
}

func newPool(t *testing.T) *pool {
	t.Helper()
	machines, ok := kube.(cluster.Machines)
	if !ok {
		t.Skip("kind cannot add nodes to a running cluster")
	}
	p := &pool{orders: newNamespace(t), machines: machines, begun: time.Now()}
	t.Cleanup(func() {
		p.cleanUp(func(ctx context.Context) error {
			_, err := cluster.Kubectl(ctx, kube, "", "label", "nodes", "-l", p.ns, p.ns+"-")
			return err
		})
	})
	return p
}

func (p *pool) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// cleanUp runs a step after the test's own context has ended.
func (p *pool) cleanUp(step func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := step(ctx); err != nil {
		p.t.Error(err)
	}
}

// withDeadline runs an operation of the machines on a node.
func (p *pool) withDeadline(operation func(context.Context, string) error, node string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	p.must(operation(ctx, node))
}

// shareNodes lets the storages use the nodes that all tests have in these zones.
func (p *pool) shareNodes(zones ...string) {
	p.t.Helper()
	for _, zone := range zones {
		p.kubectl("label", "node", p.machines.FirstNode(zone), p.ns+"=yes")
	}
}

func (p *pool) addNode(zone string) string {
	p.t.Helper()
	options := cluster.NodeOptions{Zone: zone, Taint: "owner=" + p.ns + ":NoSchedule"}
	for _, name := range []string{"etalon-storage", "etalon-sidecar", "etalon-router"} {
		image, err := cluster.Built("images/" + name + ".tar")
		p.must(err)
		options.Images = append(options.Images, image)
	}
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	node, err := p.machines.AddNode(ctx, options)
	p.must(err)
	p.t.Cleanup(func() {
		p.cleanUp(func(ctx context.Context) error {
			if p.t.Failed() {
				return nil // The logs of its pods are still to be printed.
			}
			if err := p.machines.PowerOff(ctx, node); err != nil {
				return err
			}
			return kubeAPI.Do(ctx, "DELETE", "/api/v1/nodes/"+node, nil, nil)
		})
	})
	p.kubectl("label", "node", node, p.ns+"=yes")
	return node
}

// podSettings are those of a pod that runs in the pool.
func (p *pool) podSettings() string {
	return fmt.Sprintf(`{"nodeSelector": {%q: "yes"}, "tolerations": [{"key": "owner", "value": %[1]q}]}`, p.ns)
}

// start creates the collection with replaceLostReplicas, and an application that also checks bounded reads. The two lists of
// further fields are empty or end with a comma.
func (p *pool) start(spec, storage string, flags ...string) *application {
	p.t.Helper()
	p.create(fmt.Sprintf(`{"spec": {%s "storage": {%s "replaceLostReplicas": {"afterSeconds": %.0f}, "pod": %s}}}`,
		spec, storage, lostAfter.Seconds(), p.podSettings()))
	p.ready()
	return p.startApplication("plaintext", append(flags, "-reconnect=false", "-staleness=1s")...)
}

// storagesOn returns the sorted names of the storage pods on a node.
func (p *pool) storagesOn(node string) []string {
	p.t.Helper()
	return strings.Fields(p.kubectl("get", "pods", "-l", "app.kubernetes.io/component=storage", "--field-selector=spec.nodeName="+node,
		"-o", "jsonpath={.items[*].metadata.name}"))
}

// expectReplaced checks that the operator has deleted the claims of exactly these pods, and none too soon after the fault.
func (p *pool) expectReplaced(fault time.Time, pods ...string) {
	p.t.Helper()
	deletions, err := cluster.Writes(p.ctx, kube, p.begun, func(w cluster.Write) bool {
		return w.Namespace == p.ns && w.Verb == "delete" && w.Resource == "persistentvolumeclaims" && w.Code/100 == 2 &&
			strings.HasPrefix(w.Agent, "etalon")
	})
	p.must(err)
	var replaced []string
	for _, w := range deletions {
		replaced = append(replaced, strings.TrimPrefix(w.Name, "data-"))
		if w.Time.Sub(fault) < lostAfter {
			p.t.Errorf("%s was deleted only %s after the fault", w.Name, w.Time.Sub(fault))
		}
	}
	if slices.Sort(replaced); !slices.Equal(replaced, pods) {
		p.t.Errorf("the operator deleted the claims of %v, want %v", replaced, pods)
	}
}

// awaitMove waits until the collection is ready without the node.
func (p *pool) awaitMove(node string) {
	p.t.Helper()
	p.says("Ready", "its node "+node+" is not ready")
	p.eventually("the storages have left "+node, func() bool { return len(p.storagesOn(node)) == 0 })
	p.ready()
}

// expectIntact waits for three voters in each shard, compares them, and looks for divergence.
func (p *pool) expectIntact() {
	p.t.Helper()
	s, _ := p.status()
	p.eventually("each storage is a voter that has caught up", func() bool {
		ready := p.kubectl("get", "pods", "-l", "app.kubernetes.io/component=storage",
			"-o", `jsonpath={.items[*].status.conditions[?(@.type=="Ready")].status}`)
		return strings.Count(ready, "True") == 3*s.ShardNum
	})
	p.eventually("replicas are equal", func() bool {
		said, err := p.tryCtl("status", "--verify")
		if strings.Contains(said, "DIVERGED") {
			p.t.Fatal(said)
		}
		return err == nil && strings.Contains(said, "replicas equal")
	})
}

// longestWrite returns how long the slowest write since the last call took.
func (a *application) longestWrite() time.Duration {
	a.o.t.Helper()
	a.awaitWrites(100) // A write that is still waiting has not been counted.
	text, err := httpGet(a.ip+":8080", "/longest")
	longest, invalid := time.ParseDuration(text)
	if err != nil || invalid != nil {
		a.o.t.Fatalf("the longest write is %q: %v", text, err)
	}
	return longest
}

// loseNode has a node with a replica of each shard fail, and return after its replicas have been replaced.
func (p *pool) loseNode(fail, restore func(context.Context, string) error) {
	p.t.Helper()
	node := p.addNode("zone-1")
	p.shareNodes("zone-2", "zone-3")
	a := p.start(`"shardNum": 3,`, "")
	p.shareNodes("zone-1")
	lost := p.storagesOn(node)
	if len(lost) != 3 || !slices.Contains(p.machines.Programs(node), "etalon-storage") {
		p.t.Fatalf("%s must run a replica of each shard, but has %v and runs %v", node, lost, p.machines.Programs(node))
	}

	fault := time.Now()
	p.withDeadline(fail, node)
	p.awaitMove(node)
	took := time.Since(fault)
	p.t.Logf("ready %.0f s after the fault; the longest write took %s", took.Seconds(), a.longestWrite())
	if took > 5*time.Minute {
		p.t.Error("that is more than five minutes")
	}

	p.withDeadline(restore, node)
	p.eventually("Kubernetes sees the node again", func() bool {
		return p.field("node/"+node, `.status.conditions[?(@.type=="Ready")].status`) == "True"
	})
	p.eventually("no old storage runs", func() bool { return !slices.Contains(p.machines.Programs(node), "etalon-storage") })
	a.awaitWrites(100)
	a.stop()
	p.ready()
	p.expectIntact()
	p.expectReplaced(fault, lost...)
}

// TestLostNode joins no queue, because its nine storages would take too much CPU time from the tests beside it.
func TestLostNode(t *testing.T) {
	p := newPool(t)
	p.loseNode(p.machines.PowerOff, p.machines.PowerOn)
}
