package crd

import (
	"reflect"
	"testing"
)

const backups = "/apis/sharding.etalon.dev/v1alpha1/namespaces/default/collectionbackups"

func TestOnlyTheDeletionPolicyOfABackupChanges(t *testing.T) {
	location := object{"url": "daily", "claimName": "backups"}
	for name, spec := range map[string]object{"plain": {"collection": "orders"}, "located": {"collection": "orders", "location": location}} {
		backup := object{"apiVersion": "sharding.etalon.dev/v1alpha1", "kind": "CollectionBackup", "metadata": object{"name": name}, "spec": spec}
		if err := api.Do(t.Context(), "POST", backups, backup, nil); err != nil {
			t.Fatal(err)
		}
		path := backups + "/" + name
		for field, value := range (object{"collection": "other", "full": true, "allowPartial": true, "deadlineSeconds": 5, "maxBytesPerSecond": 0,
			"verify": true, "location": object{"url": "weekly", "claimName": "backups"}}) {
			wantRefusal(t, api.Do(t.Context(), "PATCH", path, object{"spec": object{field: value}}, nil), "only deletionPolicy can be changed")
		}
		if err := api.Do(t.Context(), "PATCH", path, object{"spec": object{"deletionPolicy": "Delete"}}, nil); err != nil {
			t.Error(err)
		}
		if err := api.Do(t.Context(), "DELETE", path, nil, nil); err != nil {
			t.Error(err)
		}
	}
}

// The field table tests the rules of a location only in a ShardedCollection.
func TestBothDefinitionsHaveTheSameLocation(t *testing.T) {
	schemaOf := func(plural string, fields ...string) object {
		var definition object
		if err := api.Do(t.Context(), "GET", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"+plural+".sharding.etalon.dev", nil, &definition); err != nil {
			t.Fatal(err)
		}
		schema := definition["spec"].(object)["versions"].(list)[0].(object)["schema"].(object)["openAPIV3Schema"].(object)
		for _, field := range fields {
			schema = schema["properties"].(object)[field].(object)
		}
		delete(schema, "description")
		return schema
	}
	ofCollection, ofBackup := schemaOf("shardedcollections", "spec", "backup", "location"), schemaOf("collectionbackups", "spec", "location")
	if !reflect.DeepEqual(ofCollection, ofBackup) {
		t.Errorf("they differ:\n%v\n%v", ofCollection, ofBackup)
	}
}

func TestRestoreFromComesBackDuringAndAfterTheRestore(t *testing.T) {
	create(t, "spec.restoreFrom", object{}, "spec.bucketCount", 2) // It has more shards than buckets.
	set := func(path string, change object) error {
		return api.Do(t.Context(), "PATCH", collections+"/orders"+path, change, nil)
	}
	for _, restored := range []string{"False", "True"} {
		condition := object{"type": "Restored", "status": restored, "reason": "Any", "message": "", "lastTransitionTime": "2026-01-02T03:04:05Z"}
		if err := set("/status", object{"status": object{"conditions": list{condition}}}); err != nil {
			t.Fatal(err)
		}
		if err := set("", object{"spec": object{"restoreFrom": nil}}); err != nil {
			t.Fatal(err)
		}
		if err := set("", object{"spec": object{"restoreFrom": object{}}}); err != nil {
			t.Error(err)
		}
	}
}

func TestSkipDamagedCanBeAddedToARestore(t *testing.T) {
	create(t, "spec.restoreFrom", object{"location": object{"url": "daily", "claimName": "backups"}})
	if err := api.Do(t.Context(), "PATCH", collections+"/orders", object{"spec": object{"restoreFrom": object{"skipDamaged": true}}}, nil); err != nil {
		t.Error(err)
	}
}
