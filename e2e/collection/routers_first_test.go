package collection

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

const (
	routerLabel    = "app.kubernetes.io/component=router"
	defaultRouters = 2
)

// routerHistory describes one router pod with regard to one topology. A zero time means that the event has not happened.
type routerHistory struct {
	hadOlder               bool
	loaded, ready, deleted time.Time
}

// checkRoutersFirst requires that no running router had an older topology when the storages applied the new one, and that
// the full number of routers was ready with it. A terminating pod no longer counts as running.
func checkRoutersFirst(routers map[string]routerHistory, applied time.Time) error {
	inTime := func(at time.Time) bool { return !at.IsZero() && at.Before(applied) }
	var faults []error
	serving := 0
	for name, router := range routers {
		switch {
		case inTime(router.deleted):
		case router.hadOlder && !inTime(router.loaded):
			faults = append(faults, fmt.Errorf("%s still ran with an older topology", name))
		case inTime(router.loaded) && inTime(router.ready):
			serving++
		}
	}
	if serving < defaultRouters {
		faults = append(faults, fmt.Errorf("only %d routers were ready with the topology", serving))
	}
	return errors.Join(faults...)
}

func TestRoutersFirstCheckFindsPlantedFaults(t *testing.T) {
	early, applied, late := time.Unix(1, 0), time.Unix(2, 0), time.Unix(3, 0)
	pushed := routerHistory{hadOlder: true, ready: early, loaded: early}
	replacement := routerHistory{ready: early, loaded: early}
	replaced := routerHistory{hadOlder: true, ready: early, deleted: early}
	starting := routerHistory{ready: late, loaded: late}
	if err := checkRoutersFirst(map[string]routerHistory{"a": pushed, "b": replaced, "c": replacement, "d": starting}, applied); err != nil {
		t.Errorf("a push in the middle of a rolling update: %v", err)
	}
	for fault, routers := range map[string]map[string]routerHistory{
		"a skipped router":   {"a": pushed, "b": replacement, "c": {hadOlder: true, ready: early, deleted: late}},
		"a late push":        {"a": pushed, "b": replacement, "c": {hadOlder: true, ready: early, loaded: late}},
		"a late replacement": {"a": replaced, "b": replaced, "c": replacement, "d": starting},
	} {
		if checkRoutersFirst(routers, applied) == nil {
			t.Errorf("%s was accepted", fault)
		}
	}
}

// routerLogs keeps copies of the routers' logs, which Kubernetes deletes together with the pods.
type routerLogs struct {
	o     *orders
	files map[string]string // by pod
}

// followRunning starts to copy the log of each running router that is not followed yet.
func (r *routerLogs) followRunning() {
	o := r.o
	o.t.Helper()
	kubectl, err := cluster.Built("bin/kubectl")
	if err != nil {
		o.t.Fatal(err)
	}
	const notTerminating = `go-template={{range .items}}{{if not .metadata.deletionTimestamp}}{{.metadata.name}} {{end}}{{end}}`
	for pod := range strings.FieldsSeq(o.kubectl("get", "pods", "-l", routerLabel, "--field-selector=status.phase=Running", "-o", notTerminating)) {
		if r.files[pod] != "" {
			continue
		}
		file, err := os.Create(filepath.Join(o.t.TempDir(), pod))
		if err != nil {
			o.t.Fatal(err)
		}
		r.files[pod] = file.Name()
		command := exec.CommandContext(o.ctx, kubectl, "--kubeconfig", kube.Kubeconfig(), "-n", o.ns, "logs", "--follow", pod, "-c", "router")
		command.Stdout, command.Stderr = file, os.Stderr
		if err := errors.Join(command.Start(), file.Close()); err != nil {
			o.t.Fatal(err)
		}
		o.t.Cleanup(func() { _ = command.Wait() }) // The end of the test's context has killed it.
		o.eventually("the log of "+pod+" says that it is ready", func() bool { return !r.history(pod, 0).ready.IsZero() })
	}
}

// history returns all but the time of the deletion, which a router does not know.
func (r *routerLogs) history(pod string, version int64) (history routerHistory) {
	text, err := os.ReadFile(r.files[pod])
	if err != nil {
		r.o.t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		var entry struct {
			Time    time.Time
			Event   string
			Version int64 `json:",string"`
		}
		switch err := json.Unmarshal([]byte(line), &entry); {
		case err != nil: // The last line may be incomplete.
		case entry.Event == "router_ready":
			history.ready = entry.Time
		case entry.Event == "router_topology_loaded" && entry.Version < version:
			history.hadOlder = true
		case entry.Event == "router_topology_loaded" && entry.Version == version:
			history.loaded = entry.Time
		}
	}
	return history
}

// expectRoutersFirst waits until the storages have applied a topology, and checks the state of all routers at that moment.
// Anything before `begun` belongs to the collections of earlier tests.
func (r *routerLogs) expectRoutersFirst(version int64, begun time.Time) {
	o := r.o
	o.t.Helper()
	var applied time.Time
	o.eventually("the storages have applied the topology", func() bool {
		o.eachDone(func(at time.Time, action string) {
			if at.After(begun) && action == fmt.Sprint("apply topology ", version) && (applied.IsZero() || at.Before(applied)) {
				applied = at
			}
		})
		return !applied.IsZero()
	})
	r.followRunning()
	deletions, err := cluster.Writes(o.ctx, kube, begun, func(w cluster.Write) bool {
		return w.Namespace == o.ns && w.Resource == "pods" && w.Verb == "delete" && w.Code/100 == 2
	})
	if err != nil {
		o.t.Fatal(err)
	}
	// The copies lag behind the logs. Waiting hides no fault, because each line has the router's own timestamp.
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		routers := map[string]routerHistory{}
		for pod := range r.files {
			history := r.history(pod, version)
			for _, deletion := range deletions {
				if deletion.Name == pod && history.deleted.IsZero() {
					history.deleted = deletion.Time
				}
			}
			routers[pod] = history
		}
		err := checkRoutersFirst(routers, applied)
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			o.t.Fatalf("when the storages applied topology %d, at %s: %v", version, applied, err)
		}
	}
}

// TestRoutersFirst adds spaces, each of which makes a new topology. Every running router must have it before any storage.
func TestRoutersFirst(t *testing.T) {
	o := newOrders(t, oneReplica)
	l := o.startLoad()
	logs := &routerLogs{o: o, files: map[string]string{}}
	logs.followRunning()
	begun := time.Now()

	// The routers are replaced. If a busy kubelet warns about a new pod, the operator also pushes to the remaining old ones.
	o.patch(`{"spec": {"spaces": [{"name": "customers"}, {"name": "accounts"}, {"name": "notes"}]}}`)
	o.ready()
	s, _ := o.status()
	replacements := 0
	o.eachLogged(o.ns, routerLabel, "router", func(_ string, _ time.Time, line map[string]string) {
		if line["event"] == "router_ready" && line["topology"] == strconv.FormatInt(s.TopologyVersion, 10) {
			replacements++
		}
	})
	if replacements != defaultRouters {
		o.t.Fatalf("%d routers have started with topology %d", replacements, s.TopologyVersion)
	}
	logs.expectRoutersFirst(s.TopologyVersion, begun)

	// No new router can be scheduled, so the operator has to push to all of them.
	o.patch(`{"spec": {"spaces": [{"name": "customers"}, {"name": "accounts"}, {"name": "notes"}, {"name": "tags"}],
		"router": {"pod": {"nodeSelector": {"no": "node"}}}}}`)
	logs.expectRoutersFirst(s.TopologyVersion+1, begun)
	o.patch(`{"spec": {"router": {"pod": null}}}`)
	o.ready()
	l.stop()
}
