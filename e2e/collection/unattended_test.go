//go:build healing

// Run by tests/long/unattended.

package collection

import (
	"bytes"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	seed     = flag.Uint64("seed", 1, "selects the faults and their victims")
	duration = flag.Duration("duration", time.Hour, "no fault begins after this time")
	only     = flag.String("faults", "", "the only faults to inject, such as 'drain' or 'DNS outage+new shardNum'")
)

const (
	// Each filled volume doubles the size of all volumes, which are in memory.
	maxFills     = 3
	targetOutage = 5 * time.Second
)

type month struct {
	*pool
	random *rand.Rand
	nodes  []string
	fills  int
	round  []fault // These are still to come.
}

// A fault's begin returns once the fault has had its effect, or at once if only the operator can end it.
// The function that it returns lets the fault run its course. Neither repairs anything.
type fault struct {
	name  string
	begin func(*month) (end func())
	// harmless is true if the fault takes no replica away, unless the operator decides to.
	harmless bool
}

var faults = []fault{
	{"dead node", (*month).killNode, false},
	{"drain", (*month).drainNode, false},
	{"full volume", (*month).fillVolume, false},
	{"damaged blocks", (*month).damageBlocks, false},
	{"DNS outage", (*month).stopDNS, true},
	{"operator restart", (*month).restartOperator, true},
	{"new pod templates", (*month).changeTemplates, true},
	{"new shardNum", (*month).changeShardNum, true},
}

func (m *month) anyStorage() string {
	s, _ := m.status()
	return fmt.Sprintf("orders-%s-%d", s.Shards[m.random.IntN(s.ShardNum)].Name, m.random.IntN(3))
}

func (m *month) killNode() func() {
	node := m.nodeOf(m.anyStorage())
	m.withDeadline(m.machines.PowerOff, node)
	m.says("Ready", "its node "+node+" is not ready")
	return func() {
		m.nodes[slices.Index(m.nodes, node)] = m.addNode("zone-1")
		m.eventually("the storages have left "+node, func() bool { return len(m.storagesOn(node)) == 0 })
	}
}

func (m *month) drainNode() func() {
	node := m.nodeOf(m.anyStorage())
	m.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout="+patience.String())
	m.says("Ready", "False")
	return func() { m.kubectl("uncordon", node) }
}

func (m *month) fillVolume() func() {
	m.fills++
	volume := m.volumeOf(m.anyStorage())
	_, before := m.usage(volume)
	ballast := m.fill(volume)
	return func() {
		m.eventually("the volume has grown", func() bool {
			_, capacity := m.usage(volume)
			return capacity > before
		})
		m.ready()
		m.must(os.Remove(ballast)) // Otherwise it would count against the memory of this machine until the end.
	}
}

// overwriteTables damages the first block of each table on a volume.
func overwriteTables(volume string) {
	// A table may be compacted away at any moment. The caller repeats this until the damage is found.
	_ = filepath.WalkDir(volume, func(path string, _ fs.DirEntry, _ error) error {
		if filepath.Ext(path) != ".sst" {
			return nil
		}
		if table, err := os.OpenFile(path, os.O_WRONLY, 0); err == nil {
			_, _ = table.WriteAt(bytes.Repeat([]byte{0x5a}, 16), 8)
			_ = table.Close()
		}
		return nil
	})
}

func (m *month) damageBlocks() func() {
	pod := m.anyStorage()
	volume, claim := m.volumeOf(pod), m.field("pvc/data-"+pod, ".metadata.uid")
	replaced := func() bool { return m.field("pvc/data-"+pod, ".metadata.uid") != claim }
	m.eventually(pod+" finds the damage", func() bool {
		overwriteTables(volume)
		said, _ := m.tryCtl("status", "--verify") // It stands in for the weekly scrub, and fails on damage.
		return strings.Contains(said, "DAMAGED") || replaced()
	})
	return func() {
		m.eventually("the volume of "+pod+" is replaced, or its shard removed", func() bool {
			return replaced() || !slices.Contains(m.storages(), pod)
		})
	}
}

func (m *month) stopDNS() func() {
	m.must(kube.StopDNS(m.ctx))
	until := time.Now().Add(time.Duration(20+m.random.IntN(40)) * time.Second)
	return func() {
		time.Sleep(time.Until(until)) // This is the duration of the fault.
		m.must(kube.StartDNS(m.ctx))
	}
}

func (m *month) restartOperator() func() {
	holder := func() string {
		return m.kubectl("-n", "etalon-system", "get", "leases", "-o", "jsonpath={.items[*].spec.holderIdentity}")
	}
	old := holder()
	m.killOperator()
	return func() { m.eventually("another operator leads", func() bool { return holder() != old }) }
}

func (m *month) changeTemplates() func() {
	m.patch(fmt.Sprintf(`{"spec": {"storage": {"pod": {"annotations": {"revision": "%d"}}},
		"router": {"pod": {"annotations": {"revision": "%[1]d"}}}}}`, m.random.Uint32()))
	return func() {}
}

func (m *month) changeShardNum() func() {
	s, _ := m.status()
	others := slices.DeleteFunc([]int{2, 3, 4}, func(n int) bool { return n == s.ShardNum })
	m.patch(shards(others[m.random.IntN(len(others))]))
	return func() {}
}

// inject runs a fault, with the next ones on top.
func (m *month) inject(stack []fault) {
	m.t.Logf("%s begins", stack[0].name)
	defer stack[0].begin(m)()
	if len(stack) > 1 {
		m.inject(stack[1:])
	}
}

// next returns the faults that happen together. Each kind comes first once before any is repeated.
func (m *month) next(double bool) (stack []fault) {
	if *only != "" {
		for name := range strings.SplitSeq(*only, "+") {
			i := slices.IndexFunc(faults, func(f fault) bool { return f.name == strings.TrimSpace(name) })
			if i < 0 {
				m.t.Fatalf("no fault is called %q", name)
			}
			stack = append(stack, faults[i])
		}
		return stack
	}
	if len(m.round) == 0 {
		m.round = slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return f.name == "full volume" && m.fills == maxFills })
		m.random.Shuffle(len(m.round), func(i, j int) { m.round[i], m.round[j] = m.round[j], m.round[i] })
	}
	first := m.round[0]
	m.round = m.round[1:]
	if !double {
		return []fault{first}
	}
	others := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !f.harmless || f.name == first.name })
	return []fault{first, others[m.random.IntN(len(others))]}
}

// leadersAreEven compares the nodes that have storages.
func (m *month) leadersAreEven() bool {
	s, _ := m.status()
	var counts []int
	for _, node := range m.nodes {
		storages, leaders := m.storagesOn(node), 0
		for _, shard := range s.Shards {
			if slices.Contains(storages, shard.Leader) {
				leaders++
			}
		}
		if len(storages) > 0 {
			counts = append(counts, leaders)
		}
	}
	return slices.Max(counts)-slices.Min(counts) <= 1
}

// TestUnattended runs storages and routers on four nodes of their own. The operator, the application and Prometheus are on others.
func TestUnattended(t *testing.T) {
	m := &month{pool: newPool(t), random: rand.New(rand.NewPCG(*seed, 0))}
	for range 4 {
		m.nodes = append(m.nodes, m.addNode("zone-1"))
	}
	a := m.start(`"shardNum": 3, "router": {"pod": `+m.podSettings()+`},`,
		m.smallVolumes(true, `{"maxSize": "8Gi", "minIntervalSeconds": 0}`), "-timeout=2m")
	_, query := m.startPrometheus(scrapeInterval)
	a.longestWrite()

	longest := map[string]time.Duration{}
	for count, begun := 1, time.Now(); time.Since(begun) < *duration; count++ {
		at, stack := time.Now(), m.next(count%3 == 0)
		name := stack[0].name
		for _, f := range stack[1:] {
			name += " + " + f.name
		}
		m.inject(stack)
		m.ready()
		took, write := time.Since(at), a.longestWrite()
		longest[name] = max(longest[name], write)
		t.Logf("%s: ready after %.0f s; the longest write took %.2f s", name, took.Seconds(), write.Seconds())
	}

	t.Logf("The longest time without writes, with seed %d:", *seed)
	for _, name := range slices.Sorted(maps.Keys(longest)) {
		verdict := ""
		if longest[name] > targetOutage {
			verdict = fmt.Sprint(", above the target of ", targetOutage)
		}
		t.Logf("  %-40s %6.2f s%s", name, longest[name].Seconds(), verdict)
	}
	a.stop()
	m.expectIntact()
	m.eventually("the leaders are even", m.leadersAreEven)
	m.eventually("no pod is left terminating", func() bool {
		return m.kubectl("get", "pods", "-o", "jsonpath={.items[*].metadata.deletionTimestamp}") == ""
	})
	t.Logf("alerts that have fired: %v", query(`count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[30d]))`))
	m.eventually("no alert fires", func() bool {
		firing := query(firingAlerts)
		return firing != nil && len(firing) == 0 && len(query(`etalon_leader == 1`)) > 0
	})
}
