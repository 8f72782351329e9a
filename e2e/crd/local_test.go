package crd

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

// localVerdicts returns the errors of the local platform for each manifest, or "". With `accepted`, each is a change of that one.
func localVerdicts(t *testing.T, accepted string, manifests []string) []string {
	t.Helper()
	root, err := cluster.Root()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	write := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	if accepted != "" {
		write("accepted.yaml", accepted)
	}
	var input strings.Builder
	for i, manifest := range manifests {
		fmt.Fprintf(&input, "%s\t%s\n", write(fmt.Sprint(i), manifest), dir)
	}
	program := exec.CommandContext(t.Context(), filepath.Join(root, "build/dev/tests/apiserver/manifest_verdicts"))
	program.Stdin, program.Stderr = strings.NewReader(input.String()), os.Stderr
	out, err := program.Output()
	verdicts := strings.Split(strings.ReplaceAll(string(out), dir+"/", ""), "\n")
	if err != nil || len(verdicts) != len(manifests)+1 {
		t.Fatalf("%d verdicts for %d manifests: %v", len(verdicts)-1, len(manifests), err)
	}
	return verdicts[:len(manifests)]
}

// forKubernetes adds what a location needs only in a cluster: a claim for a directory, and credentials in place of the environment.
func forKubernetes(spec object) object {
	for _, section := range []string{"backup", "restoreFrom"} {
		parent, _ := spec[section].(object)
		location, _ := parent["location"].(object)
		url, ok := location["url"].(string)
		if !ok {
			continue
		}
		ambient := location["ambientCredentials"]
		if s3 := strings.HasPrefix(url, "s3://"); !s3 && location["claimName"] == nil {
			location = withField(location, "claimName", "backups")
		} else if s3 && location["credentialsSecretRef"] == nil && (ambient == nil || ambient == false) {
			location = withField(location, "ambientCredentials", true)
		}
		parent = withField(parent, "location", location)
		work, _ := parent["workLocation"].(object)
		if url, ok := work["url"].(string); ok && !strings.HasPrefix(url, "s3://") && work["claimName"] == nil {
			parent = withField(parent, "workLocation", withField(work, "claimName", "work"))
		}
		spec = withField(spec, section, parent)
	}
	return spec
}

// compare submits each variation to both platforms, as a change of `stored` unless that is nil. It returns the API server's errors.
func compare(t *testing.T, stored object, variations []variation) string {
	t.Helper()
	method, path, accepted, whole := "POST", collections, "", collection(t)
	if stored != nil {
		method, path, accepted, whole = "PUT", collections+"/orders", asJSON(stored), stored
	}
	var manifests []string
	for _, v := range variations {
		manifests = append(manifests, asJSON(withField(whole, "spec", v.spec)))
	}
	local := localVerdicts(t, accepted, manifests)
	submit := func(spec object) string {
		err := api.Do(t.Context(), method, path+"?dryRun=All&fieldValidation=Strict", withField(whole, "spec", spec), nil)
		var refusal *cluster.Refusal
		if err == nil {
			return ""
		} else if !errors.As(err, &refusal) || refusal.Code != 400 && refusal.Code != 422 {
			t.Errorf("no verdict: %v", err)
		}
		return err.Error()
	}
	remote := make([]string, len(variations))
	var workers sync.WaitGroup
	const workerCount = 4
	for worker := range workerCount {
		workers.Go(func() {
			for i := worker; i < len(variations); i += workerCount {
				v := variations[i]
				remote[i] = submit(v.spec)
				if (remote[i] == "") != (local[i] == "") && (local[i] != "" || submit(forKubernetes(v.spec)) != "") {
					t.Errorf("%s %s\n  API server: %.300q\n  local: %.300q\n  %.600s", method, v.path, remote[i], local[i], asJSON(v.spec))
				}
			}
		})
	}
	workers.Wait()
	valid := len(slices.DeleteFunc(slices.Clone(remote), func(verdict string) bool { return verdict != "" }))
	t.Logf("%s: %d specs, of which %d are valid", method, len(remote), valid)
	if valid < len(remote)/10 {
		t.Error("too few specs are valid")
	}
	return strings.Join(remote, "\n")
}

// messagesOf lists how the messages of all rules in a schema begin. The rest may depend on the value.
func messagesOf(schema any) (out []string) {
	switch node := schema.(type) {
	case object:
		if message, ok := node["message"].(string); ok && node["messageExpression"] != nil {
			return []string{strings.Join(strings.Fields(message)[:4], " ")}
		} else if ok {
			return []string{message}
		}
		for _, value := range node {
			out = append(out, messagesOf(value)...)
		}
	case list:
		for _, value := range node {
			out = append(out, messagesOf(value)...)
		}
	}
	return out
}

func TestBothPlatformsJudgeASpecAlike(t *testing.T) {
	schema, table := specSchema(t), readFieldTable(t)
	var rows []variation
	var sites []site
	for _, row := range table.Rows {
		rows = append(rows, variation{"row", merged(table.Base, row.Spec)})
		if row.Rejected == "" {
			sites = append(sites, site{merged(table.Base, row.Spec), func(value any) object { return value.(object) }})
		}
	}
	seen := map[string]bool{}
	variations := slices.DeleteFunc(append(rows, vary("spec", schema, sites, map[string]bool{})...), func(v variation) bool {
		text := asJSON(v.spec)
		repeated := seen[text]
		seen[text] = true
		return repeated
	})
	refusals := compare(t, nil, variations)

	// Only these fields have rules about the old value. Locally, restoreFrom without a value is not dropped.
	transitions := regexp.MustCompile(`^(row|spec\.(shardNum|bucketCount|shardBy.*|restoreFrom|users|spaces))$`)
	refusals += compare(t, create(t, "spec", table.Base), slices.DeleteFunc(variations, func(v variation) bool {
		restore, set := v.spec["restoreFrom"]
		return !transitions.MatchString(v.path) || set && restore == nil
	}))
	for _, message := range messagesOf(schema) {
		if !strings.Contains(refusals, message) {
			t.Errorf("no spec breaks the rule: %s", message)
		}
	}
}

func TestBothPlatformsReadYAMLAlike(t *testing.T) {
	var lines []string
	for value := range strings.FieldsSeq(`10 +10 1_0 0x10 0o10 0b10 010 08 10. 10.0 1e1 1.5 .5 -0 '10' "10" 1:10 .inf .nan 1e999 0x _1
		true True tRue yes Y on OFF n ~ Null 2026-01-02 1.2.3 é`) {
		for _, field := range []string{"maxFormat: %s", "paused: %s", "zones:\n    leader: %s"} {
			lines = append(lines, fmt.Sprintf(field, value))
		}
	}
	lines = append(lines, "zones: {leader: !!str 1}", "zones:\n    leader: |-\n      1", "storage: &a {image: a}\n  router: {<<: *a, replicas: 1}",
		"storage: &a {antiAffinity: Required}\n  router: {<<: *a}", "router: {<<: [{replicas: 1}, {replicas: -1}]}",
		"router: {<<: {replicas: -1}, replicas: 1}", "router: {replicas: 1, <<: {replicas: -1}}")
	var manifests []string
	for i, line := range lines {
		manifests = append(manifests, fmt.Sprintf("apiVersion: sharding.etalon.dev/v1alpha1\nkind: ShardedCollection\nmetadata: {name: case-%d}\n"+
			"spec:\n  version: 0.4.0\n  shardNum: 1\n  shardBy: {field: id, type: String, hash: Crc32}\n  %s\n", i, line))
	}
	// kubectl continues after a file that it rejects, and prints the names of the others.
	dir := t.TempDir()
	for i, manifest := range manifests {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprint(i, ".yaml")), []byte(manifest), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	created, _ := cluster.Kubectl(t.Context(), kube, "", "create", "--dry-run=server", "--validate=strict", "-o", "name", "-f", dir)
	for i, local := range localVerdicts(t, "", manifests) {
		if remote := strings.Contains(created, fmt.Sprintf("/case-%d\n", i)); remote != (local == "") {
			t.Errorf("%q: kubectl accepts it: %v; local: %q", lines[i], remote, local)
		}
	}
}

// An object that was stored under an older CRD keeps its status, its finalizers and its other fields changeable.
func TestAStoredObjectMayBreakNewerRules(t *testing.T) {
	users := func(space string) list {
		return list{object{"name": "app", "grants": list{object{"space": space, "allow": list{"Read"}}}}}
	}
	fields := list{"spec.security", object{}, "spec.spaces", list{object{"name": "rows"}}, "spec.users", users("gone"), "spec.shardBy.field", "a\vb"}
	install := func(definition string, accepts bool) {
		kubectl(t, definition, "apply", "-f", "-")
		probe := with(t, collection(t, fields...), "metadata.name", "probe")
		for begun := time.Now(); (api.Do(t.Context(), "POST", collections+"?dryRun=All", probe, nil) == nil) != accepts; time.Sleep(50 * time.Millisecond) {
			if time.Since(begun) > time.Minute {
				t.Fatal("the API server does not use the changed CRD")
			}
		}
	}
	current, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	install(strings.NewReplacer("size(self.spaces) > 10000", "size(self.spaces) > 0", `!self.contains('\v')`, "true").Replace(string(current)), true)
	create(t, fields...)
	install(string(current), false)
	patch := func(path string, change object) error {
		return api.Do(t.Context(), "PATCH", collections+"/orders"+path, change, nil)
	}
	if err := errors.Join(patch("/status", object{"status": object{"shardNum": 1}}), patch("", object{"spec": object{"shardNum": 4}}),
		patch("/scale", object{"spec": object{"replicas": 5}}), patch("", object{"metadata": object{"labels": object{"a": "b"}}})); err != nil {
		t.Error(err)
	}
	wantRefusal(t, patch("", object{"spec": object{"users": users("other")}}), "must name a space")
	if err := patch("", object{"spec": object{"users": users("*")}}); err != nil {
		t.Error(err)
	}
}

// The rule about grants must stay within the API server's cost limit.
func TestTheLargestListsOfUsersAndSpacesAreAccepted(t *testing.T) {
	for _, size := range []struct{ users, spaces int }{{100, 100}, {10, 1000}, {100, 1000}} {
		var spaces, grants, users list
		for i := range size.spaces {
			spaces = append(spaces, object{"name": fmt.Sprintf("%063d", i)})
		}
		for _, space := range spaces[size.spaces-32:] {
			grants = append(grants, object{"space": space.(object)["name"], "allow": list{"Read"}})
		}
		for i := range size.users {
			users = append(users, object{"name": fmt.Sprint("user", i), "grants": grants})
		}
		large := collection(t, "spec.security", object{}, "spec.spaces", spaces, "spec.users", users)
		if err := api.Do(t.Context(), "POST", collections+"?dryRun=All", large, nil); err != nil {
			t.Errorf("%+v: %.300s", size, err)
		}
	}
}
