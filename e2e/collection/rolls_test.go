package collection

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

// eachLogged calls f for each line that the pods with a label logged.
func (o *orders) eachLogged(ns, label, container string, f func(pod string, at time.Time, line map[string]string)) {
	o.t.Helper()
	// Pods that are being replaced may go between the list of them and their logs.
	out, err := cluster.Kubectl(o.ctx, kube, "", "-n", ns, "logs", "-l", label, "-c", container, "--prefix", "--tail=-1", "--ignore-errors")
	if err != nil {
		o.t.Fatal(err)
	}
	for _, text := range strings.Split(out, "\n") {
		pod, entry, _ := strings.Cut(text, "] ")
		var line map[string]string
		if json.Unmarshal([]byte(entry), &line) != nil {
			continue
		}
		at, err := time.Parse(time.RFC3339Nano, line["time"])
		if err != nil {
			o.t.Fatal(err)
		}
		f(pod, at, line)
	}
}

// eachDone calls f for what the operator did, as it says.
func (o *orders) eachDone(f func(at time.Time, action string)) {
	o.t.Helper()
	o.eachLogged("etalon-system", "app.kubernetes.io/component=operator", "operator",
		func(_ string, at time.Time, line map[string]string) {
			if line["event"] == "done" && line["collection"] == o.ns+"/orders" {
				f(at, line["action"])
			}
		})
}

func (o *orders) images() (images []string) {
	o.t.Helper()
	return strings.Fields(o.kubectl("get", "pods", "-l", "app.kubernetes.io/component=storage",
		"-o", "jsonpath={.items[*].spec.containers[0].image}"))
}

// runs: a kubelet tells that a pod runs again.
func runs(w cluster.Write) bool {
	var body struct{ Status struct{ Phase string } }
	return w.Resource == "pods/status" && json.Unmarshal(w.Body, &body) == nil && body.Status.Phase == "Running"
}

func TestImages(t *testing.T) {
	o := newOrders(t, `{"spec": {"shardNum": 1}}`)
	// Only on a quiet shard does a restarted replica look caught up before its leader has reached it.
	l := o.startPacedLoad(time.Second)
	begun := time.Now()
	o.patch(`{"spec": {"storage": {"image": "etalon/etalon-storage:next"}}}`)
	count := func(image string) (n int) {
		for _, i := range o.images() {
			if i == image {
				n++
			}
		}
		return n
	}
	o.eventually("every storage has the new image", func() bool { return count("etalon/etalon-storage:next") == 3 })
	o.ready()
	t.Logf("rolled after %.1f s", time.Since(begun).Seconds())
	turns, err := cluster.Writes(o.ctx, kube, begun, func(w cluster.Write) bool {
		return w.Namespace == o.ns && (runs(w) || w.Verb == "delete" && w.Resource == "pods" && strings.HasPrefix(w.Agent, "etalon"))
	})
	var restarted []string
	away := ""
	for _, w := range turns {
		switch {
		case w.Verb != "delete" && w.Name == away:
			away = ""
		case w.Verb == "delete" && away != "":
			o.t.Errorf("%s went before %s was back", w.Name, away)
		case w.Verb == "delete":
			away = w.Name
			restarted = append(restarted, w.Name)
		}
	}
	// Who leads may have changed since the start. Whoever it was handed over to one that was back, and went then.
	var story []string
	o.eachDone(func(at time.Time, action string) {
		if at.After(begun) && (strings.HasPrefix(action, "transfer leadership of shard ") || strings.HasPrefix(action, "restart ")) {
			story = append(story, action)
		}
	})
	each := []string{"orders-shard-0-0", "orders-shard-0-1", "orders-shard-0-2"}
	if err != nil || !slices.Equal(slices.Sorted(slices.Values(restarted)), each) || len(story) < 4 ||
		!strings.HasPrefix(story[len(story)-2], "transfer leadership of shard ") || strings.HasSuffix(story[len(story)-2], restarted[2]) {
		o.t.Errorf("each pod is restarted once, the leader last: %v, %q, %v", restarted, story, err)
	}

	// The update has given every pod a new address, and the followers have had nothing to send to each other since.
	o.failOverWithoutDNS()

	o.patch(`{"spec": {"storage": {"image": "etalon/etalon-storage:none"}}}`)
	o.eventually("the first pod has the bad image, and it is told", func() bool {
		return count("etalon/etalon-storage:none") == 1 && strings.Contains(o.condition("Ready"), "revert the change")
	})
	time.Sleep(10 * time.Second)
	if n := count("etalon/etalon-storage:none"); n != 1 {
		o.t.Errorf("%d pods have the bad image", n)
	}
	o.patch(`{"spec": {"storage": {"image": "etalon/etalon-storage:next"}}}`)
	o.ready()
	l.stop()
}
