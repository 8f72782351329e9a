package crd

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"etalon.dev/e2e/cluster"
)

// fieldTable is shared with sim/operator/fields_test.cc, which checks what the accepted rows lead to.
type fieldTable struct {
	Base object
	Rows []struct {
		Spec                     object
		Rejected, ChangeRejected string
	}
}

func readFieldTable(t *testing.T) (table fieldTable) {
	t.Helper()
	root, err := cluster.Root()
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(root, "tests/fixtures/crd-fields.json"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &table); err != nil {
		t.Fatal(err)
	}
	return table
}

func merged(base, patch object) object {
	out := object{}
	maps.Copy(out, base)
	for key, value := range patch {
		old, isObject := out[key].(object)
		if inner, ok := value.(object); ok && isObject {
			value = merged(old, inner)
		}
		out[key] = value
	}
	return out
}

func TestFieldTableIsAcceptedAsItSays(t *testing.T) {
	table := readFieldTable(t)
	create(t, "metadata.name", "changed", "spec", table.Base)
	const query = "?dryRun=All&fieldValidation=Strict"
	check := func(ctx context.Context, method, path string, body object, rejected string) {
		t.Helper()
		err := api.Do(ctx, method, path+query, body, nil)
		if rejected != "" {
			wantRefusal(t, err, rejected)
		} else if err != nil {
			t.Errorf("%s %v: %v", method, body, err)
		}
	}
	for _, row := range table.Rows {
		check(t.Context(), "POST", collections, collection(t, "spec", merged(table.Base, row.Spec)), row.Rejected)
		check(t.Context(), "PATCH", collections+"/changed", object{"spec": row.Spec}, row.Rejected+row.ChangeRejected)
	}
}

// missingFields lists the fields of a schema that none of the values sets.
func missingFields(path string, schema object, values list) (missing []string) {
	if len(values) == 0 {
		return []string{path}
	}
	if items, ok := schema["items"].(object); ok {
		var all list
		for _, value := range values {
			all = append(all, value.(list)...)
		}
		return missingFields(path+"[]", items, all)
	}
	properties, _ := schema["properties"].(object)
	for name, property := range properties {
		var inner list
		for _, value := range values {
			if field, ok := value.(object)[name]; ok {
				inner = append(inner, field)
			}
		}
		missing = append(missing, missingFields(path+"."+name, property.(object), inner)...)
	}
	return missing
}

func specSchema(t *testing.T) object {
	t.Helper()
	var definition struct {
		Spec struct {
			Versions []struct {
				Schema struct {
					OpenAPIV3Schema struct{ Properties struct{ Spec object } }
				}
			}
		}
	}
	const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/shardedcollections.sharding.etalon.dev"
	if err := api.Do(t.Context(), "GET", path, nil, &definition); err != nil {
		t.Fatal(err)
	}
	return definition.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties.Spec
}

func TestFieldTableCoversTheSchema(t *testing.T) {
	schema := specSchema(t)
	var accepted list
	for _, row := range readFieldTable(t).Rows {
		if row.Rejected == "" {
			accepted = append(accepted, row.Spec)
		}
	}
	if missing := missingFields("spec", schema, accepted); len(missing) > 0 {
		t.Errorf("tests/fixtures/crd-fields.json has no accepted row for %v", missing)
	}
	if len(missingFields("spec", schema, accepted[:1])) == 0 {
		t.Error("one row cannot cover the schema")
	}
}
