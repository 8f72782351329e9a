// Package crd tries the ShardedCollection against a real API server.
package crd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

type object = map[string]any
type list = []any

var (
	kube cluster.Cluster
	api  *cluster.API
	file string // of the definition
)

const collections = "/apis/sharding.etalon.dev/v1alpha1/namespaces/default/shardedcollections"

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	ctx, cancel := context.WithTimeout(context.Background(), cluster.StartTimeout()+3*time.Minute)
	defer cancel()
	begun := time.Now()
	err := start(ctx)
	if kube != nil {
		defer func() {
			if err := kube.Close(); err != nil {
				fmt.Fprintln(os.Stderr, err)
			}
		}()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	fmt.Printf("API server and definition ready after %.1f s\n", time.Since(begun).Seconds())
	return m.Run()
}

func start(ctx context.Context) (err error) {
	if kube, err = cluster.Start(ctx, cluster.Options{}); err != nil {
		return err
	}
	if api, err = cluster.Dial(kube); err != nil {
		return err
	}
	root, err := cluster.Root()
	if err != nil {
		return err
	}
	file = filepath.Join(root, "crds", "sharding.etalon.dev_shardedcollections.yaml")
	if _, err := cluster.Kubectl(ctx, kube, "", "apply", "-f", filepath.Dir(file)); err != nil { // client-side, as people do it
		return err
	}
	if _, err = cluster.Kubectl(ctx, kube, "", "wait", "--for=condition=Established", "--timeout=30s", "-f", filepath.Dir(file)); err != nil {
		return err
	}
	_, err = cluster.Kubectl(ctx, kube, "", "api-resources") // what kubectl remembers is of before
	return err
}

// collection is a valid one, with some fields set: "spec.shardNum", 4, ...; nil removes a field.
func collection(t *testing.T, changes ...any) object {
	t.Helper()
	made := object{
		"apiVersion": "sharding.etalon.dev/v1alpha1",
		"kind":       "ShardedCollection",
		"metadata":   object{"name": "orders"},
		"spec": object{
			"version":  "0.4.0",
			"shardNum": 3,
			"shardBy":  object{"field": "customer_id", "type": "Int64", "hash": "Murmur3"},
		},
	}
	return with(t, made, changes...)
}

// with changes the object itself.
func with(t *testing.T, made object, changes ...any) object {
	t.Helper()
	for i := 0; i < len(changes); i += 2 {
		steps := strings.Split(changes[i].(string), ".")
		at := made
		for _, step := range steps[:len(steps)-1] {
			next, ok := at[step].(object)
			if !ok {
				next = object{}
				at[step] = next
			}
			at = next
		}
		if last := steps[len(steps)-1]; changes[i+1] == nil {
			delete(at, last)
		} else {
			at[last] = changes[i+1]
		}
	}
	return made
}

// create makes a collection that is gone after the test, and returns what the server stored.
func create(t *testing.T, changes ...any) object {
	t.Helper()
	var stored object
	if err := api.Do(t.Context(), "POST", collections, collection(t, changes...), &stored); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		name := stored["metadata"].(object)["name"].(string)
		if err := api.Do(context.Background(), "DELETE", collections+"/"+name, nil, nil); err != nil {
			t.Error(err)
		}
	})
	return stored
}

func wantRefusal(t *testing.T, err error, sentence string) {
	t.Helper()
	if err == nil {
		t.Errorf("taken; wanted: %s", sentence)
	} else if !strings.Contains(err.Error(), sentence) {
		t.Errorf("refused with: %v\nwanted: %s", err, sentence)
	}
}

func TestRefusedWhenMade(t *testing.T) {
	long := strings.Repeat("a", 41)
	for _, test := range []struct {
		name     string
		changes  list
		sentence string
	}{
		{"name too long", list{"metadata.name", long}, "the name must be at most 40 characters, it has 41: pod names"},
		{"name with a dot", list{"metadata.name", "a.b"}, `the name must consist of lowercase letters, digits and "-"`},
		{"name with a digit first", list{"metadata.name", "1a"}, "begin with a letter"},
		{"no spec", list{"spec", nil}, "spec: Required value"},
		{"no version", list{"spec.version", nil}, "spec.version: Required value"},
		{"no version to speak of", list{"spec.version", "new one"}, "must be a version of Etalon, such as 0.3.0"},
		{"format 0", list{"spec.maxFormat", 0}, "spec.maxFormat in body should be greater than or equal to 1"},
		{"no number of shards", list{"spec.shardNum", nil}, "spec.shardNum: Required value"},
		{"no shards", list{"spec.shardNum", 0}, "spec.shardNum: Invalid value: \"integer\": must be 1 to 1024: to suspend reconciliation set spec.paused"},
		{"too many shards", list{"spec.shardNum", 1025}, "spec.shardNum: Invalid value: \"integer\": must be 1 to 1024"},
		{"more shards than buckets", list{"spec.shardNum", 12, "spec.bucketCount", 11}, "must be at most bucketCount (11) when the collection is created: lower shardNum or raise bucketCount"},
		{"too many buckets", list{"spec.bucketCount", 1048577}, "spec.bucketCount: Invalid value: \"integer\": must be 1 to 1048576"},
		{"no buckets", list{"spec.bucketCount", 0}, "spec.bucketCount: Invalid value: \"integer\": must be 1 to 1048576"},
		{"even replicas", list{"spec.replicasPerShard", 2}, "spec.replicasPerShard: Invalid value: \"integer\": must be 1, 3 or 5: an even number adds cost, not safety"},
		{"seven replicas", list{"spec.replicasPerShard", 7}, "must be 1, 3 or 5"},
		{"no sharding key", list{"spec.shardBy", nil}, "spec.shardBy: Required value"},
		{"unknown type of key", list{"spec.shardBy.type", "Float"}, `spec.shardBy.type: Unsupported value: "Float": supported values: "Int64", "String"`},
		{"hash for strings only", list{"spec.shardBy.hash", "VshardCrc32c"}, "VshardCrc32c hashes String keys only: choose Murmur3 or Crc32 for Int64"},
		{"a key with a blank", list{"spec.shardBy.field", "customer id"}, "must name one field, without parentheses or spaces"},
		{"two fields as key", list{"spec.shardBy.field", "f(a)"}, "spec.shardBy.field: Invalid value: \"string\": must name one field"},
		{"one shard twice", list{"spec.shards", list{object{"name": "shard-0"}, object{"name": "shard-0", "weight": 5}}}, `spec.shards[1]: Duplicate value: {"name":"shard-0"}`},
		{"unknown shard", list{"spec.shards", list{object{"name": "first"}}}, "invalid shard name: shards are named shard-0, shard-1"},
		{"negative weight", list{"spec.shards", list{object{"name": "shard-0", "weight": -1}}}, "spec.shards[0].weight: Invalid value: \"integer\": must be 0 to 1000000: 0 empties the shard"},
		{"weight too large", list{"spec.shards", list{object{"name": "shard-0", "weight": 1000001}}}, "must be 0 to 1000000"},
		{"one space twice", list{"spec.spaces", list{object{"name": "a"}, object{"name": "a"}}}, `spec.spaces[1]: Duplicate value: {"name":"a"}`},
		{"manual without a shard", list{"spec.rebalancing.mode", "Manual"}, "must name the shard that runs the rebalancer when the mode is Manual, such as shard-0"},
		{"mode Off is a boolean", list{"spec.rebalancing.mode", false}, `spec.rebalancing.mode: Invalid value: "boolean"`},
		{"part of a byte", list{"spec.rebalancing.maxTransferBytesPerSecond", "1500m"}, "must be a number of bytes such as 200Mi; 0 is no limit"},
		{"negative rate", list{"spec.rebalancing.maxTransferBytesPerSecond", -1}, "must be a number of bytes such as 200Mi"},
		{"volume of no size", list{"spec.storage.dataVolumeClaim.resources.requests.storage", "big"}, "must be a size such as 10Gi"},
		{"distance without a zone", list{"spec.zones.distances", list{object{"from": "a", "distance": 1}}}, "spec.zones.distances[0].to: Required value"},
	} {
		t.Run(test.name, func(t *testing.T) {
			wantRefusal(t, api.Do(t.Context(), "POST", collections+"?dryRun=All", collection(t, test.changes...), nil), test.sentence)
		})
	}
}

func TestChanges(t *testing.T) {
	const size = "spec.storage.dataVolumeClaim.resources.requests.storage"
	stored := create(t, "spec.spaces", list{object{"name": "orders"}, object{"name": "accounts"}}, "spec.bucketCount", 4, size, "1.5Gi")
	for _, test := range []struct {
		name     string
		changes  list
		sentence string // empty: taken
	}{
		{"other buckets", list{"spec.bucketCount", 3001}, "spec.bucketCount: Invalid value: \"integer\": is fixed at creation: set it back to 4"},
		{"buckets left out", list{"spec.bucketCount", nil}, "spec.bucketCount: Invalid value: \"integer\": is fixed at creation: set it back to 4"},
		{"other key", list{"spec.shardBy.field", "id"}, "is fixed at creation because it determines the bucket of every record: set it back"},
		{"other hash", list{"spec.shardBy.hash", "Crc32"}, "is fixed at creation because it determines the bucket of every record: set it back"},
		{"space gone", list{"spec.spaces", list{object{"name": "orders"}, object{"name": "others"}}}, ""},
		{"all spaces gone", list{"spec.spaces", nil}, ""},
		{"volume shrinks", list{size, "1Gi"}, ""},
		{"no shards", list{"spec.shardNum", 0}, "spec.shardNum: Invalid value: \"integer\": must be 1 to 1024"},
		{"more shards than buckets", list{"spec.shardNum", 8}, ""},
		{"space added, others in another order", list{"spec.spaces", list{object{"name": "new"}, object{"name": "accounts"}, object{"name": "orders"}}}, ""},
		{"volume grows", list{size, "1537Mi"}, ""},
		{"volume of the same size in other words", list{size, 1610612736}, ""},
		{"one replica", list{"spec.replicasPerShard", 1}, ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			text, err := json.Marshal(stored)
			if err != nil {
				t.Fatal(err)
			}
			var changed object
			if err := json.Unmarshal(text, &changed); err != nil {
				t.Fatal(err)
			}
			err = api.Do(t.Context(), "PUT", collections+"/orders?dryRun=All", with(t, changed, test.changes...), nil)
			if test.sentence != "" {
				wantRefusal(t, err, test.sentence)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}

func TestDefaults(t *testing.T) {
	stored := create(t, "spec.shards", list{object{"name": "shard-0"}})
	const want = `{
		"version": "0.4.0", "shardNum": 3, "bucketCount": 3000, "replicasPerShard": 3, "paused": false,
		"shardBy": {"field": "customer_id", "type": "Int64", "hash": "Murmur3"},
		"shards": [{"name": "shard-0", "weight": 100, "policy": "Balanced"}],
		"rebalancing": {"mode": "Automatic", "maxFreezeMilliseconds": 5, "disbalanceThresholdPercent": 1,
			"maxSendingPerShard": 4, "maxReceivingPerShard": 16, "maxTransferBytesPerSecond": "200Mi",
			"pace": "Adaptive", "balanceBy": "Buckets"},
		"resharding": {"strategy": "Automatic"},
		"scaleDown": {"policy": "Drain"},
		"storage": {
			"dataVolumeClaim": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "10Gi"}}},
			"volumeRetention": {"whenScaled": "Retain", "whenDeleted": "Retain"}},
		"router": {"replicas": 2, "configUpdate": "Rolling", "service": {"type": "ClusterIP"}},
		"sidecar": {},
		"zones": {"topologyKey": "topology.kubernetes.io/zone"}
	}`
	var wanted object
	if err := json.Unmarshal([]byte(want), &wanted); err != nil {
		t.Fatal(err)
	}
	got, _ := json.Marshal(stored["spec"])
	if normal, _ := json.Marshal(wanted); string(got) != string(normal) {
		t.Errorf("got    %s\nwanted %s", got, normal)
	}
}

// Tools that wait with kstatus take a resource for finished unless its status is about an older generation.
func TestANewCollectionIsNotObservedYet(t *testing.T) {
	name := create(t)["metadata"].(object)["name"].(string)
	var stored object
	if err := api.Do(t.Context(), "GET", collections+"/"+name, nil, &stored); err != nil {
		t.Fatal(err)
	}
	if got, _ := json.Marshal(stored["status"]); string(got) != `{"observedGeneration":-1}` {
		t.Errorf("the status is %s", got)
	}
}
