package charts

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"etalon.dev/e2e/cluster"
)

// release is an installation of the operator's chart that watches one namespace.
type release struct{ name, namespace, watch string }

func (r release) operator() string { return r.name + "-operator" }

func (r release) upgrade(t *testing.T) string {
	t.Helper()
	return helm(t, "upgrade", "--install", r.name, chart("etalon"), "-n", r.namespace,
		"--set", "monitoring.podMonitors=true,monitoring.rules=true,monitoring.dashboards=true,watchNamespace="+r.watch)
}

func (r release) get(t *testing.T, object, path string) string {
	t.Helper()
	return kubectl(t, "", "get", "-n", r.namespace, object, "-o", "jsonpath="+path)
}

// may reports whether the release's operator is authorized for an action, such as "get pods".
func (r release) may(t *testing.T, namespace, action string) bool {
	args := []string{"auth", "can-i", "-n", namespace, "--as=system:serviceaccount:" + r.namespace + ":" + r.operator()}
	out, _ := cluster.Kubectl(t.Context(), kube, "", append(args, strings.Fields(action)...)...) // "no" is an exit code too.
	return strings.TrimSpace(out) == "yes"
}

func decode[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return value
}

// Helm rejects a release with an object of another release, so the installations themselves show that no name is shared.
func TestReleasesSideBySide(t *testing.T) {
	here, there := namespace(t, "operators-here"), namespace(t, "operators-there")
	releases := []release{
		{"etalon", here, namespace(t, "team-a")},
		{"etalon-b", here, namespace(t, "team-b")},
		{"etalon", there, namespace(t, "team-c")},
	}
	t.Cleanup(func() { remove(t, "crd/"+definition, "crd/"+backupDefinition) })
	for _, r := range releases {
		r.upgrade(t)
		t.Cleanup(func() { _, _ = cluster.Helm(context.Background(), kube, "uninstall", r.name, "-n", r.namespace) })
	}

	t.Run("permissions", func(t *testing.T) { checkPermissions(t, releases[1], releases[0].watch) })
	t.Run("monitors", func(t *testing.T) { checkMonitors(t, releases) })
	t.Run("alerts", func(t *testing.T) { checkAlerts(t, releases) })
	t.Run("dashboards", func(t *testing.T) { checkDashboardsDiffer(t, releases) })
	t.Run("without Secrets", func(t *testing.T) {
		if rules := render(t, "etalon", "rbac.yaml", "rbac: {secrets: false}"); strings.Contains(rules, "[secrets]") {
			t.Errorf("rbac.secrets=false grants access to Secrets:\n%s", rules)
		}
	})
	t.Run("age of backups", func(t *testing.T) {
		rules := render(t, "etalon", "prometheusrule.yaml", "monitoring: {rules: true, backupMaxAgeSeconds: 2600000}")
		wantText(t, rules, "> 2600000", "<= 2600000", "for 2600000 seconds")
	})
	t.Run("CRD", func(t *testing.T) {
		for i, r := range releases {
			if notes := r.upgrade(t); i > 0 {
				wantText(t, notes, "The CRD belongs to the release operators-here/etalon")
			}
			manifest := helm(t, "get", "manifest", r.name, "-n", r.namespace)
			if has := strings.Contains(manifest, "kind: CustomResourceDefinition"); has != (i == 0) {
				t.Errorf("after an upgrade, %v has the CRD: %v", r, has)
			}
		}
		helm(t, "uninstall", releases[1].name, "-n", here)
		helm(t, "uninstall", releases[0].name, "-n", here)
		releases[2].upgrade(t)
		kubectl(t, "", "get", "crd/"+definition)
	})
}

func checkPermissions(t *testing.T, r release, foreign string) {
	for _, action := range []string{"get shardedcollections", "patch shardedcollections", "get statefulsets", "get deployments",
		"get replicasets", "get services", "get serviceaccounts", "get poddisruptionbudgets", "get pods",
		"create jobs", "patch cronjobs", "watch collectionbackups", "patch collectionbackups",
		"get persistentvolumeclaims", "list events.events.k8s.io", "get secrets", "create secrets", "patch secrets", "delete secrets"} {
		if !r.may(t, r.watch, action) || r.may(t, foreign, action) {
			t.Errorf("%s must be allowed in %s only", action, r.watch)
		}
	}
	for _, action := range []string{"list secrets", "watch secrets", "deletecollection secrets"} {
		if r.may(t, r.watch, action) {
			t.Errorf("%s must not be allowed", action)
		}
	}
	if r.may(t, r.namespace, "get secrets") {
		t.Error("the operator may read the Secrets of its own namespace")
	}
	for lease, want := range map[string]bool{"etalon-operator": true, "etalon-operator-" + r.watch: true, "etalon-operator-" + foreign: false} {
		if got := r.may(t, r.namespace, "patch leases/"+lease); got != want {
			t.Errorf("may patch the Lease %s: %v", lease, got)
		}
	}
}

// checkMonitors requires that each release scrapes only its own operators and collections.
func checkMonitors(t *testing.T, releases []release) {
	for _, r := range releases {
		monitor, own := r.get(t, "podmonitor/"+r.operator(), "{.spec.selector}"), r.get(t, "deployment/"+r.operator(), "{.spec.selector}")
		if monitor != own {
			t.Errorf("%v scrapes %s, but its pods are %s", r, monitor, own)
		}
		for _, suffix := range []string{"-storages", "-routers"} {
			if got := r.get(t, "podmonitor/"+r.operator()+suffix, "{.spec.namespaceSelector.matchNames[*]}"); got != r.watch {
				t.Errorf("%v scrapes the namespaces %q", r, got)
			}
		}
	}
}

// checkAlerts evaluates the rules of all releases together, with one storage down in team-a and no operator for team-b.
func checkAlerts(t *testing.T, releases []release) {
	var files []string
	for _, r := range releases {
		// Prometheus allows the same group name in different files, but promtool's tests keep only one such group.
		rules := strings.ReplaceAll(r.get(t, "prometheusrule/"+r.operator(), "{.spec}"), `"name":"`, `"name":"`+r.watch)
		files = append(files, writeFile(t, rules))
	}
	story := fmt.Sprintf(`
rule_files: [%s]
tests:
- interval: 1m
  input_series:
  - {series: 'etalon_operator_leader{namespace="operators-here", pod="etalon-operator-5d9c7-x2x4z"}', values: 1x10}
  - {series: 'etalon_operator_leader{namespace="operators-here", pod="etalon-b-operator-5d9c7-x2x4z"}', values: 0x10}
  - {series: 'etalon_operator_leader{namespace="operators-there", pod="etalon-operator-5d9c7-x2x4z"}', values: 1x10}
  - {series: 'etalon_leader{namespace="team-a", replica="0"}', values: 1x10}
  - {series: 'etalon_up{namespace="team-a", replica="1"}', values: 0x10}
  promql_expr_test:
  - expr: count by (alertname, watch_namespace) (ALERTS{alertstate="firing"})
    eval_time: 9m
    exp_samples:
    - {labels: '{alertname="EtalonStorageDown", watch_namespace="team-a"}', value: 1}
    - {labels: '{alertname="EtalonOperatorDown", watch_namespace="team-b"}', value: 1}
`, strings.Join(files, ", "))
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", writeFile(t, story)).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// checkDashboardsDiffer requires distinct file names, UIDs and titles, and queries that Prometheus can parse.
func checkDashboardsDiffer(t *testing.T, releases []release) {
	type content struct {
		UID, Title string
		Panels     []struct{ Targets []struct{ Expr string } }
	}
	seen := map[string]bool{}
	rules := "groups:\n- name: queries\n  rules:\n"
	for _, r := range releases {
		for _, name := range []string{"collection", "router", "operator"} {
			for file, text := range decode[map[string]string](t, r.get(t, "configmap/"+r.operator()+"-dashboard-"+name, "{.data}")) {
				parsed := decode[content](t, text)
				if err := checkDashboard(text); err != nil || len(parsed.UID) > 40 {
					t.Errorf("%s with the UID %s: %v", file, parsed.UID, err)
				}
				seen[file], seen[parsed.UID], seen[parsed.Title] = true, true, true
				for _, panel := range parsed.Panels {
					for _, target := range panel.Targets {
						rules += fmt.Sprintf("  - {record: q%d, expr: %q}\n", len(rules), strings.ReplaceAll(target.Expr, "$__rate_interval", "5m"))
					}
				}
			}
		}
	}
	if want := len(releases) * 3 * 3; len(seen) != want {
		t.Errorf("%d distinct file names, UIDs and titles, not %d: %v", len(seen), want, seen)
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "check", "rules", writeFile(t, rules)).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
