package collection

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

const oneStorage = `{"spec": {"replicasPerShard": 1, "shardNum": 1}}`

func (o *orders) says(condition, text string) {
	o.t.Helper()
	o.eventually(condition+" says "+text, func() bool { return strings.Contains(o.condition(condition), text) })
}

func (o *orders) field(object, path string) string {
	o.t.Helper()
	return o.kubectl("get", object, "--ignore-not-found", "-o", "jsonpath={"+path+"}")
}

// volumeOf returns the directory of a storage's volume on this machine.
func (o *orders) volumeOf(pod string) string {
	o.t.Helper()
	return o.field("pv/"+o.field("pvc/data-"+pod, ".spec.volumeName"), ".spec.local.path")
}

func (o *orders) deleteCollection() {
	o.t.Helper()
	o.kubectl("delete", "shcol", "orders", "--timeout=2m")
	o.eventually("its objects are gone", func() bool {
		return o.kubectl("get", "pods,statefulsets,configmaps,services", "-l", "etalon.dev/collection=orders", "-o", "name") == ""
	})
}

// reportLargeVolumes makes the bound claims report 100Gi, as they do on the bare nodes. On kind they report just their first
// request, so a larger one would keep the collection from being ready.
func (o *orders) reportLargeVolumes() {
	o.t.Helper()
	for claim := range strings.FieldsSeq(o.kubectl("get", "pvc", "-o", "name")) {
		o.kubectl("patch", claim, "--subresource=status", "--type=merge", "-p", `{"status": {"capacity": {"storage": "100Gi"}}}`)
	}
}

// expectNoWrites fails if the operator has sent a write for one of the objects, such as "services/orders".
func (o *orders) expectNoWrites(since time.Time, objects ...string) {
	o.t.Helper()
	writes, err := cluster.Writes(o.ctx, kube, since, func(w cluster.Write) bool {
		return strings.HasPrefix(w.Agent, "etalon") && w.Namespace == o.ns && slices.Contains(objects, w.Resource+"/"+w.Name)
	})
	if err != nil || len(writes) > 0 {
		o.t.Errorf("the operator wrote objects that are not its own: %v %v", writes, err)
	}
}

// TestOwnership: neither an application's objects nor a predecessor's volumes are touched.
func TestOwnership(t *testing.T) {
	smallTests.join(t)
	o := newNamespace(t)
	begun := time.Now()
	o.kubectl("create", "service", "clusterip", "orders", "--tcp=80:8080")
	o.kubectl("create", "serviceaccount", "orders")
	o.create(oneStorage)
	o.says("Stalled", "Service orders already exists")
	o.says("Stalled", "ServiceAccount orders already exists")
	o.deleteCollection()
	o.expectNoWrites(begun, "services/orders", "serviceaccounts/orders")
	o.kubectl("delete", "service/orders", "serviceaccount/orders")

	o.create(oneStorage)
	o.ready()
	o.reportLargeVolumes()
	s, _ := o.status()
	o.deleteCollection()
	const claim = "persistentvolumeclaims/data-orders-shard-0-0"
	const careless = `{"spec": {"replicasPerShard": 1, "shardNum": 1, "storage": {"volumeRetention": {"whenDeleted": "Delete"},
		"dataVolumeClaim": {"resources": {"requests": {"storage": "20.1Gi"}}}}}}`
	begun = time.Now()
	o.create(careless)
	o.says("Stalled", "kubectl annotate -n "+o.ns+" shcol orders etalon.dev/adopt="+s.CollectionID)
	o.says("Stalled", "orders-shard-0-0 has a volume that belongs to another collection")
	o.deleteCollection()
	o.expectNoWrites(begun, claim)

	o.create(careless)
	o.kubectl("annotate", "shcol", "orders", "etalon.dev/adopt="+s.CollectionID)
	o.ready()
	if got := o.field(claim, ".spec.resources.requests.storage}{.metadata.ownerReferences"); got != "21582210662400m" {
		o.t.Errorf("the adopted claim must request 20.1Gi and have no owner: %s", got)
	}
	// The volumes of this cluster have 100Gi and never grow.
	for _, size := range []string{"300Gi", "200Gi"} {
		o.patch(`{"spec": {"storage": {"dataVolumeClaim": {"resources": {"requests": {"storage": "` + size + `"}}}}}}`)
		o.says("Stalled", "has 100Gi instead of "+size)
	}
	o.deleteCollection()
	o.eventually("the adopted claim is deleted", func() bool { return o.field(claim, ".metadata.uid") == "" })
}

// TestRepair edits and deletes each kind of object. The simulator does so with every single one.
func TestRepair(t *testing.T) {
	smallTests.join(t)
	o := newOrders(t, oneStorage)
	before, _ := o.status()
	pod := o.field("pod/orders-shard-0-0", ".metadata.uid")
	for _, edit := range []struct{ object, path, patch string }{
		{"service/orders", ".spec.selector", `{"spec": {"selector": {"app": "other"}}}`},
		{"service/orders-storages", ".spec.ports", `{"spec": {"ports": [{"name": "grpc", "port": 1}]}}`},
		{"serviceaccount/orders", ".automountServiceAccountToken", `{"automountServiceAccountToken": true}`},
		{"pdb/orders-router", ".spec", `{"spec": {"maxUnavailable": null, "minAvailable": 9}}`},
		{"configmap/orders-identity", ".data", `{"data": {"record.json": "1234"}}`},
		{"configmap/orders-topology", ".metadata.labels", `{"metadata": {"labels": null}}`},
		{"deployment/orders-router", ".spec", `{"spec": {"paused": true, "replicas": 3}}`},
		{"statefulset/orders-shard-0", ".spec", `{"spec": {"template": {"spec": {"nodeSelector": {"no": "node"}}}}}`},
	} {
		was := o.field(edit.object, edit.path)
		o.kubectl("patch", edit.object, "--type=merge", "-p", edit.patch)
		o.eventually(edit.object+" is repaired", func() bool { return o.field(edit.object, edit.path) == was })
	}
	o.ready()
	if now := o.field("pod/orders-shard-0-0", ".metadata.uid"); now != pod {
		o.t.Error("a reverted edit restarted the storage")
	}

	// An evicted router stays as a Failed pod.
	var routers []string
	o.eventually("the extra router is gone", func() bool {
		routers = strings.Fields(o.kubectl("get", "pods", "-l", "app.kubernetes.io/component=router", "-o", "name"))
		return len(routers) == 2
	})
	router := routers[0]
	o.kubectl("patch", router, "-p", `{"spec": {"activeDeadlineSeconds": 1}}`)
	o.eventually("the router has ended", func() bool {
		return slices.Contains([]string{"Failed", "Succeeded"}, o.field(router, ".status.phase"))
	})
	o.patch(`{"spec": {"rebalancing": {"maxSendingPerShard": 5}}}`)
	o.ready()

	for _, object := range []string{"configmap/orders-identity", "configmap/orders-topology", "configmap/orders-format-0000000007",
		"service/orders", "service/orders-storages", "pdb/orders-router", "serviceaccount/orders", "statefulset/orders-shard-0",
		"deployment/orders-router"} {
		o.kubectl("delete", object, "--wait=false")
		o.eventually(object+" is back", func() bool { return o.field(object, ".metadata.uid") != "" })
	}
	o.eventually("the storage is replaced", func() bool { return o.field("pod/orders-shard-0-0", ".metadata.uid") != pod })
	o.patch(`{"spec": {"rebalancing": {"maxSendingPerShard": 6}}}`)
	o.ready()
	if now, _ := o.status(); now.CollectionID != before.CollectionID {
		o.t.Errorf("the collection ID changed from %s to %s", before.CollectionID, now.CollectionID)
	}
}

// TestRestrictedNamespace runs three replicas on one node, under a quota, with IDs of the user's choice.
func TestRestrictedNamespace(t *testing.T) {
	smallTests.join(t)
	o := newNamespace(t)
	const limits = "requests.cpu=1,requests.memory=2Gi,limits.cpu=16,limits.memory=16Gi,pods="
	o.kubectl("create", "quota", "team", "--hard="+limits+"0")
	o.eventually("the quota is in force", func() bool { return o.field("quota/team", ".status.used") != "" })
	node := o.kubectl("get", "nodes", "-l", "!node-role.kubernetes.io/control-plane", "-o", "jsonpath={.items[0].metadata.name}")
	o.create(`{"spec": {"shardNum": 1, "router": {"replicas": 1, "pod": {"securityContext": {}}},
		"storage": {"antiAffinity": "Preferred", "pod": {"nodeSelector": {"kubernetes.io/hostname": "` + node + `"},
			"securityContext": {"runAsUser": 1000680000, "fsGroup": 1000680000},
			"volumes": [{"name": "extra", "configMap": {"name": "extra"}}], "volumeMounts": [{"name": "extra", "mountPath": "/extra"}]}}}}`)
	o.says("Ready", "exceeded quota: team")
	o.kubectl("patch", "quota", "team", "-p", `{"spec": {"hard": {"pods": 9}}}`)
	o.says("Ready", `configmap "extra" not found`)
	o.kubectl("create", "configmap", "extra")
	o.ready()
	o.patch(`{"spec": {"router": {"image": "etalon/etalon-router:none"}}}`)
	o.says("Stalled", "cannot run its container router")
}

// TestEvictions evicts storages as fast as their budget allows. The DNS server caches names for 30 s, so a
// new pod is up long before its leader can reach it.
func TestEvictions(t *testing.T) {
	waitingTests.join(t)
	o := newOrders(t, `{"spec": {"shardNum": 1}}`)
	api, err := cluster.Dial(kube)
	if err != nil {
		o.t.Fatal(err)
	}
	l := o.startLoad()
	for i, pod := range []string{"orders-shard-0-0", "orders-shard-0-1", "orders-shard-0-2"} {
		if i == 0 { // as with a local disk that goes with its node
			o.kubectl("delete", "pvc", "data-"+pod, "--wait=false")
		}
		eviction := json.RawMessage(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "` + pod + `"}}`)
		begun := time.Now()
		o.eventually("the budget allows the eviction of "+pod, func() bool {
			return api.Do(o.ctx, "POST", "/api/v1/namespaces/"+o.ns+"/pods/"+pod+"/eviction", eviction, nil) == nil
		})
		t.Logf("%s was evicted after %.1f s", pod, time.Since(begun).Seconds())
		if i == 1 && !strings.Contains(o.kubectl("logs", "orders-shard-0-0", "-c", "storage"), "snapshot_restored") {
			o.t.Error("a second replica was evicted before the first had received the data")
		}
	}
	o.says("Ready", "False")
	o.ready()
	l.stop()
}
