package collection

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

// startPrometheus runs one with the chart's rules. It finds pods by the names of services: Debian builds it without Kubernetes.
// A query returns nil if it fails, and otherwise the values by shard, code, job or name of the alert.
func (o *orders) startPrometheus(interval time.Duration) (address string, query func(promql string) map[string]string) {
	o.t.Helper()
	root, err := cluster.Root()
	if err != nil {
		o.t.Fatal(err)
	}
	o.kubectl("create", "configmap", "rules", "--from-file="+filepath.Join(root, "charts/etalon/rules.yaml"))
	manifest, err := os.ReadFile("testdata/prometheus.yaml")
	if err != nil {
		o.t.Fatal(err)
	}
	settings := strings.NewReplacer("testprometheus", o.ns, ": 1s", ": "+interval.String())
	if _, err := cluster.Kubectl(o.ctx, kube, settings.Replace(string(manifest)), "-n", o.ns, "apply", "-f", "-"); err != nil {
		o.t.Fatal(err)
	}
	o.kubectl("wait", "--for=condition=Ready", "pod/prometheus", "--timeout=1m")
	address = o.kubectl("get", "pod", "prometheus", "-o", "jsonpath={.status.podIP}")
	return address, func(promql string) map[string]string {
		response, err := http.Get("http://" + address + ":9090/api/v1/query?query=" + url.QueryEscape(promql))
		if err != nil {
			return nil
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		var answer struct {
			Data struct {
				Result []struct {
					Metric map[string]string
					Value  [2]any
				}
			}
		}
		if json.Unmarshal(body, &answer) != nil {
			return nil
		}
		values := map[string]string{}
		for _, r := range answer.Data.Result {
			values[r.Metric["shard"]+r.Metric["code"]+r.Metric["job"]+r.Metric["alertname"]] = fmt.Sprint(r.Value[1])
		}
		return values
	}
}

// TestPrometheus asks all that the dashboards ask.
func TestPrometheus(t *testing.T) {
	o := newOrders(t, `{"spec": {"replicasPerShard": 3, "shardNum": 2, "bucketCount": 3000}}`)
	l := o.startLoad()
	root, err := cluster.Root()
	if err != nil {
		o.t.Fatal(err)
	}
	address, query := o.startPrometheus(time.Second)
	const buckets = `sum by (shard) (etalon_buckets{status="active"} and on (collection, replica) etalon_leader == 1)`
	o.eventually("1500 buckets a shard", func() bool {
		got := query(buckets)
		return got["shard-0"] == "1500" && got["shard-1"] == "1500"
	})
	// Buckets move within milliseconds, between two scrapes. A disbalance below the threshold stays until that is lowered.
	o.patch(`{"spec": {"shards": [{"name": "shard-0", "weight": 150}], "rebalancing": {"disbalanceThresholdPercent": 60}}}`)
	const disbalance = `max by (shard) (etalon_disbalance_ratio) > 0`
	o.eventually("a disbalance of 300 buckets in 1200", func() bool { return query(disbalance)["shard-1"] == "0.25" })
	o.patch(`{"spec": {"shardNum": 3, "shards": null, "rebalancing": null}}`)
	o.ready()
	o.eventually("no disbalance", func() bool { return len(query(disbalance)) == 0 })
	o.eventually("1000 buckets a shard", func() bool {
		got := query(buckets)
		return got["shard-0"] == "1000" && got["shard-1"] == "1000" && got["shard-2"] == "1000"
	})
	o.eventually("operator and routers are scraped too", func() bool {
		return len(query(`etalon_operator_leader == 1`)) > 0 && len(query(`etalon_router_buckets{availability="available_rw"} == 3000`)) > 0
	})
	o.eventually("the busiest buckets are measured", func() bool { return len(query("etalon_busiest_bucket_calls_per_second")) > 0 })
	live := exec.CommandContext(o.ctx, cluster.Python(), filepath.Join(root, "tests/scripts/monitoring_test.py"), "Live")
	live.Env = append(os.Environ(), "ETALON_PROMETHEUS=http://"+address+":9090", "ETALON_COLLECTION="+o.ns+"/orders")
	if out, err := live.CombinedOutput(); err != nil {
		o.t.Errorf("dashboards and rules: %v\n%s", err, out)
	}
	t.Logf("memory: %v", query("max by (job) (process_resident_memory_bytes)"))
	t.Logf("cores: %v", query("max by (job) (rate(process_cpu_seconds_total[30s]))"))
	// A replica that is away is an alert of its leader, until it is back.
	alerts := `sum by (code) (etalon_alert) > 0`
	o.kubectl("patch", "shcol", "orders", "--type=merge", "-p", `{"spec": {"storage": {"image": "etalon/etalon-storage:none"}}}`)
	o.eventually("an alert", func() bool { return len(query(alerts)) > 0 })
	t.Logf("alerts: %v", query(alerts))
	o.kubectl("patch", "shcol", "orders", "--type=merge", "-p", `{"spec": {"storage": {"image": null}}}`)
	o.ready()
	o.eventually("no alert", func() bool { return len(query(alerts)) == 0 })
	l.stop()
}
