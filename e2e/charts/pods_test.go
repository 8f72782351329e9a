package charts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"etalon.dev/e2e/cluster"
)

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// render returns the objects of one template, given values in YAML.
func render(t *testing.T, name, template, values string) string {
	t.Helper()
	return helm(t, "template", "orders", chart(name), "--show-only", "templates/"+template, "--values", writeFile(t, values))
}

// field evaluates a JSONPath on an object without sending it to the API server, which would add defaults.
func field(t *testing.T, object, path string) string {
	t.Helper()
	return kubectl(t, object, "annotate", "--local", "-f", "-", "read=locally", "-o", "jsonpath="+path)
}

type fieldCase struct{ values, path, want string }

func wantFields(t *testing.T, name, template string, cases []fieldCase) {
	t.Helper()
	for _, test := range cases {
		if got := field(t, render(t, name, template, test.values), test.path); got != test.want {
			t.Errorf("with {%s}, %s is\n%s, not\n%s", test.values, test.path, got, test.want)
		}
	}
}

// securityContext is the JSON of a restricted pod's security context; each of the IDs is followed by a comma.
func securityContext(groups, user string) string {
	return "{" + groups + `"runAsNonRoot":true,` + user + `"seccompProfile":{"type":"RuntimeDefault"}}`
}

var (
	defaultIDs  = securityContext(`"runAsGroup":65532,`, `"runAsUser":65532,`)
	assignedIDs = securityContext(`"fsGroup":0,`, `"runAsUser":1000680000,`)
	noIDs       = securityContext("", "")
)

func TestOperatorPodValues(t *testing.T) {
	const (
		pod       = "{.spec.template.spec"
		readiness = pod + ".containers[0].readinessProbe.httpGet.path}"
		limits    = pod + ".containers[0].resources.limits}"
	)
	everything := readFile(t, "testdata/operator.yaml")
	wantFields(t, "etalon", "deployment.yaml", []fieldCase{
		{"", pod + ".securityContext}", defaultIDs},
		{"podSecurityContext: {}", pod + ".securityContext}", noIDs},
		{"podSecurityContext: {runAsUser: 1000680000, fsGroup: 0}", pod + ".securityContext}", assignedIDs},
		{"", readiness, "/readyz"},
		{"image: {tag: 0.1.0}", readiness, "/healthz"},
		{"image: {tag: 0.10.0}", readiness, "/readyz"},
		{"", limits, `{"cpu":"1","memory":"256Mi"}`},
		{"resources: {requests: {cpu: 1500m}}", limits, `{"cpu":"1500m","memory":"256Mi"}`},
		{"resources: {requests: {cpu: 2}}", limits, `{"cpu":2,"memory":"256Mi"}`},
		{"resources: {limits: {cpu: null}}", limits, `{"memory":"256Mi"}`},
		{"resources: {limits: null}", limits, ""},
		{"", pod + ".topologySpreadConstraints[*].topologyKey}", "kubernetes.io/hostname"},
		{everything, pod + ".topologySpreadConstraints[*].topologyKey}", "topology.kubernetes.io/zone rack"},
		{everything, pod + `.topologySpreadConstraints[0].labelSelector.matchLabels.app\.kubernetes\.io/instance}`, "orders"},
		{everything, pod + ".topologySpreadConstraints[1].labelSelector}", `{"matchLabels":{"team":"shop"}}`},
		{everything, pod + ".volumes}", `[{"emptyDir":{},"name":"scratch"}]`},
		{everything, pod + ".containers[0].volumeMounts}", `[{"mountPath":"/tmp","name":"scratch"}]`},
	})
	wantFields(t, "etalon", "service.yaml", []fieldCase{{"", "{.spec.publishNotReadyAddresses}", "true"}})
}

func TestTestPodValues(t *testing.T) {
	const routerSecret = "spec: {router: {pod: {imagePullSecrets: [{name: routers}]}}}\n"
	wantFields(t, "sharded-collection", "test.yaml", []fieldCase{
		{"", "{.spec.securityContext}", defaultIDs},
		{"test: {podSecurityContext: {}}", "{.spec.securityContext}", noIDs},
		{"test: {podSecurityContext: {runAsUser: 1000680000, fsGroup: 0}}", "{.spec.securityContext}", assignedIDs},
		{"{test: {imagePrefix: mirror/}, spec: {version: 0.1.0}}", "{..image}", strings.TrimSpace(strings.Repeat("mirror/etalonctl:0.1.0 ", 3))},
		{"test: {imagePrefix: mirror/, image: own}", "{..image}", "own own own"},
		{routerSecret, "{.spec.imagePullSecrets[*].name}", "routers"},
		{routerSecret + "test: {imagePullSecrets: [{name: own}]}", "{.spec.imagePullSecrets[*].name}", "own"},
	})
}

// An empty securityContext differs from an absent one: it leaves the IDs to the platform.
func TestEmptySecurityContextReachesTheCollection(t *testing.T) {
	values := writeFile(t, "spec: {storage: {pod: {securityContext: {}}}, router: {pod: {securityContext: {}}}}")
	for template, want := range map[string]string{"collection.yaml": "{} {}", "test.yaml": noIDs} {
		object := helm(t, "template", chart("sharded-collection"), "--show-only", "templates/"+template, "--values", values)
		if got := field(t, object, "{.spec.storage.pod.securityContext} {.spec.router.pod.securityContext}{.spec.securityContext}"); strings.TrimSpace(got) != want {
			t.Errorf("%s has %s, not %s", template, got, want)
		}
	}
}

func TestPodsAreAdmittedUnderAQuota(t *testing.T) {
	place := namespace(t, "quota")
	kubectl(t, "", "create", "quota", "all", "-n", place, "--hard=requests.cpu=4,limits.cpu=4,requests.memory=1Gi,limits.memory=1Gi")
	kubectl(t, "", "wait", "-n", place, "--for=jsonpath={.status.used}", "--timeout=60s", "quota/all")
	kubectl(t, "", "wait", "-n", place, "--for=create", "--timeout=60s", "serviceaccount/default")

	helm(t, "install", "etalon", chart("etalon"), "-n", place, "--set", "crd.install=false,rbac.create=false,rbac.aggregate=false")
	kubectl(t, "", "wait", "-n", place, "--for=jsonpath={.status.replicas}=2", "--timeout=60s", "deployment/etalon-operator")

	pod := helm(t, "template", "orders", chart("sharded-collection"), "-n", place, "--show-only", "templates/test.yaml")
	kubectl(t, pod, "create", "--dry-run=server", "-f", "-")
	_, err := cluster.Kubectl(t.Context(), kube, strings.ReplaceAll(pod, "limits: {cpu:", "limits: {ephemeral-storage:"), "create", "--dry-run=server", "-f", "-")
	if err == nil || !strings.Contains(err.Error(), "must specify limits.cpu") {
		t.Errorf("the quota does not reject a pod without a CPU limit: %v", err)
	}
}
