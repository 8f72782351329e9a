//go:build upgrade

// Run by tests/long/upgrade-kubernetes, which builds the images of the last release.

package collection

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"etalon.dev/e2e/cluster"
)

// The cluster starts with the released operator and its CRD.
func init() {
	installFile = "build/e2e/released-install.yaml"
	imageNames = nil
	for _, name := range []string{"etalon-operator", "etalon-storage", "etalon-router", "etalon-sidecar", "etalonctl"} {
		imageNames = append(imageNames, name, "released/"+name)
	}
}

// workloads changes when a pod is replaced, a container restarts or a template changes.
func (o *orders) workloads() string {
	o.t.Helper()
	selector := "--selector=etalon.dev/collection=orders"
	return o.kubectl("get", "pods", selector, "-o", `jsonpath={range .items[*]}{.metadata.name} {.metadata.uid} `+
		`{.metadata.deletionTimestamp} {.status.containerStatuses[*].restartCount}{"\n"}{end}`) + "\n" +
		o.kubectl("get", "statefulsets,deployments", selector, "-o", "jsonpath={.items[*].spec.template}")
}

// awaitPods waits until the collection is ready and has only the two routers and six storages of that version.
func (o *orders) awaitPods(version string) {
	o.t.Helper()
	// Each storage waits for DNS, so the whole update can take longer than one wait.
	o.eventually("half of the storages run "+version, func() bool {
		return strings.Count(strings.Join(o.images(), " ")+" ", ":"+version+" ") >= 3
	})
	o.eventually("every pod runs "+version, func() bool {
		images := strings.Fields(o.kubectl("get", "pods", "--selector=etalon.dev/collection=orders",
			"-o", "jsonpath={.items[*].spec.containers[0].image}"))
		return len(images) == 8 && !slices.ContainsFunc(images, func(i string) bool { return !strings.HasSuffix(i, ":"+version) })
	})
	o.ready()
}

// formats is "<in force> of <supported>".
func (o *orders) formats() string {
	o.t.Helper()
	return o.kubectl("get", "shcol", "orders", "-o", "jsonpath={.status.format} of {.status.supportedFormat}")
}

func (o *orders) expect(what, got, want string) {
	o.t.Helper()
	if strings.TrimSpace(got) != want {
		o.t.Errorf("%s: got\n%s\nwant\n%s", what, got, want)
	}
}

func TestUpgrade(t *testing.T) {
	root, err := cluster.Root()
	if err != nil {
		t.Fatal(err)
	}
	o := newOrders(t, `{"spec": {"version": "0.1.0", "shardBy": {"hash": "Crc32"},
		"storage": {"volumeRetention": {"whenDeleted": "Delete"}}}}`)
	o.awaitPods("0.1.0")
	o.ctl("put", "customers", "plumless", "legacy", "old")
	l := o.startLoad()

	t.Log("the new operator alone restarts nothing")
	before := o.workloads()
	if err := installOperator(o.ctx, filepath.Join(root, "charts/install.yaml")); err != nil {
		o.t.Fatal(err)
	}
	o.eventually("the new operator reports", func() bool { return o.formats() == "1 of 1" })
	o.ready()
	o.expect("workloads after the operator's upgrade", o.workloads(), before)
	o.expect("owners of claims", o.field("pvc", ".items[*].metadata.ownerReferences"), "")
	o.expect("finalizers", o.field("shcol/orders", ".metadata.finalizers[*]"), "etalon.dev/delete-volumes")

	t.Log("the new version rolls out with the format held back")
	o.patch(`{"spec": {"version": "0.4.0", "maxFormat": 1}}`)
	o.awaitPods("0.4.0")
	o.expect("formats while held back", o.formats(), "1 of 7")

	t.Log("the format is raised")
	before = o.workloads()
	o.patch(`{"spec": {"maxFormat": null}}`)
	o.ready()
	o.expect("formats after the raise", o.formats(), "7 of 7")
	o.ctl("put", "customers", "plumless", "profile", "A")
	o.ctl("put", "customers", "buckeroo", "profile", "B")
	o.expect("plumless", o.ctl("get", "customers", "plumless", "profile"), "A")
	o.expect("buckeroo", o.ctl("get", "customers", "buckeroo", "profile"), "B")
	o.expect("the record of format 1", o.ctl("get", "customers", "plumless", "legacy"), "old")

	t.Log("the released version is rejected")
	o.patch(`{"spec": {"version": "0.1.0"}}`)
	o.eventually("Stalled", func() bool { return strings.HasPrefix(o.condition("Stalled"), "True: spec.version 0.1.0") })
	o.patch(`{"spec": {"version": "0.4.0"}}`)
	o.ready()
	o.expect("workloads after the raise and the rejected version", o.workloads(), before)
	l.stop()
}
