package collection

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"etalon.dev/e2e/cluster"
)

const s3Key, s3Secret = "test-key", "test-secret"

const backedUpCollection = `{"spec": {"security": {}, "router": {"replicas": 1},
	"resharding": {"strategy": "Weights"}, "rebalancing": {"maxTransferBytesPerSecond": "32Ki"},
	"backup": {"location": {"url": "daily", "claimName": "backups"}, "schedule": "* * * * *", "verify": true, "retention": {"keepLast": 1}}}}`

// The backup supplies the spaces.
const restoredCollection = `{"spec": {"security": {}, "router": {"replicas": 1}, "shardNum": 3, "replicasPerShard": 1, "spaces": null,
	"restoreFrom": {"location": %s, "source": "orders"}}}`

const backupClaim = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: backups}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

const collectionBackup = `
apiVersion: sharding.etalon.dev/v1alpha1
kind: CollectionBackup
metadata: {name: %s}
spec: {collection: orders, deletionPolicy: Delete, %s}
`

const listingPod = `
apiVersion: v1
kind: Pod
metadata: {name: listing}
spec:
  restartPolicy: Never
  securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
  volumes: [{name: backups, persistentVolumeClaim: {claimName: backups}}]
  containers:
  - name: etalonctl
    image: etalon/etalonctl:0.4.0
    args: [backup, list, /backups/daily]
    resources: {requests: {cpu: 50m}}
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
    volumeMounts: [{name: backups, mountPath: /backups}]
`

// TestBackup restores a backup that was taken during a resharding, after its namespace is gone. Meanwhile a schedule backs up to a claim.
// That backup is encrypted, and one Job of each kind gets a sidecar that never ends. The restored collection is then restored to a time.
func TestBackup(t *testing.T) {
	reshardingTests.join(t)
	begun := time.Now()
	o := newOrders(t, backedUpCollection)
	o.submit(backupClaim)
	o.injectSidecars("moving-backup-", "unwanted-delete-", "second-", "orders-restore-")
	location := o.startS3()
	o.createS3Secret()
	o.createEncryptionSecret()
	bank := o.openBank()
	o.patch(shards(4))
	o.eventually("buckets move", func() bool { return o.movedBuckets() > 0 })

	moved, acknowledged := o.movedBuckets(), bank.progress()
	if slices.Max(acknowledged[:]) == 0 {
		o.t.Fatal("no transfer was acknowledged")
	}
	o.submit(fmt.Sprintf(collectionBackup, "moving", "maxBytesPerSecond: 1Mi, verify: true, location: "+location))
	o.submit(fmt.Sprintf(collectionBackup, "unwanted", "full: true"))
	id := o.completedBackup("moving")
	if now := o.movedBuckets(); now == moved {
		o.t.Errorf("no bucket has moved during the backup: the new shards still have %d", now)
	}
	t.Logf("%s", o.kubectl("get", "colbackup"))
	bank.close()
	o.completedBackup("unwanted")
	o.kubectl("delete", "colbackup/unwanted", "--timeout=3m")
	o.checkSchedule()
	o.eventually("the Jobs with a sidecar are gone", func() bool {
		return o.kubectl("get", "jobs", "second", o.field("colbackup/moving", ".status.job"), "--ignore-not-found", "-o", "name") == ""
	})
	if o.field("colbackup/moving", ".status.verified") != "true" {
		o.t.Errorf("the backup is not verified: %s", o.field("colbackup/moving", ".status"))
	}
	for _, check := range []string{"verification", "retention"} {
		if o.field("shcol/orders", ".status.backup."+check+".failed") != "false" {
			o.t.Errorf("the %s has not passed: %s", check, o.field("shcol/orders", ".status.backup"))
		}
	}
	// The server's defaults must not make the operator write the same thing again and again.
	writes, err := cluster.Writes(o.ctx, kube, begun, func(w cluster.Write) bool {
		return strings.HasPrefix(w.Agent, "etalon") && (w.Resource == "cronjobs" || w.Resource == "collectionbackups")
	})
	if err != nil || len(writes) == 0 || len(writes) > 50 {
		o.t.Errorf("the operator wrote CronJobs and CollectionBackups %d times: %v", len(writes), err)
	}

	// The finalizer of the CollectionBackup neither blocks the namespace nor deletes the backup.
	o.kubectl("delete", "namespace", o.ns, "--wait=false")
	restored := newNamespaceNamed(t, o.ns+"-restored")
	restored.createEncryptionSecret()
	restored.create(fmt.Sprintf(restoredCollection, location))
	o.kubectl("delete", "pods", "--all", "--force", "--grace-period=0", "--wait=false", "--ignore-not-found")
	restored.eventually("the missing Secret is reported", func() bool {
		return strings.Contains(restored.condition("Restored"), `secret "s3-keys" not found`)
	})
	o.kubectl("wait", "--for=delete", "namespace/"+o.ns, "--timeout=3m")
	restored.createS3Secret()
	restored.ready()
	if got := restored.condition("Restored"); !strings.HasPrefix(got, "True") || !strings.Contains(got, id) {
		restored.t.Errorf("Restored is %s, after a restore of %s", got, id)
	}
	restored.eventually("the restore's Job is gone", func() bool { return restored.kubectl("get", "jobs", "-o", "name") == "" })
	begun = time.Now()
	archive := restored.startArchive(location)
	restored.audit(acknowledged)
	restored.says("Archiving", "True")
	archive.eraseAndRewind(1, acknowledged, func() {})
	t.Logf("the restore to a time took %.1f s", time.Since(begun).Seconds())
}

func (o *orders) submit(manifest string) {
	o.t.Helper()
	if _, err := cluster.Kubectl(o.ctx, kube, manifest, "-n", o.ns, "create", "-f", "-"); err != nil {
		o.t.Fatal(err)
	}
}

func (o *orders) createS3Secret() {
	o.t.Helper()
	o.kubectl("create", "secret", "generic", "s3-keys",
		"--from-literal=AWS_ACCESS_KEY_ID="+s3Key, "--from-literal=AWS_SECRET_ACCESS_KEY="+s3Secret)
}

func (o *orders) createEncryptionSecret() {
	o.t.Helper()
	key := sha256.Sum256([]byte("the same in both namespaces"))
	o.kubectl("create", "secret", "generic", "backup-key", "--from-literal=key="+base64.StdEncoding.EncodeToString(key[:]))
}

// listenInCluster opens a free port on this machine's address in the test cluster's network.
func (o *orders) listenInCluster() net.Listener {
	o.t.Helper()
	// Connecting a UDP socket selects the local address and sends nothing.
	route, err := net.Dial("udp", net.JoinHostPort(o.field("pod/orders-shard-0-0", ".status.hostIP"), "7100"))
	if err != nil {
		o.t.Fatal(err)
	}
	defer route.Close()
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: route.LocalAddr().(*net.UDPAddr).IP})
	if err != nil {
		o.t.Fatal(err)
	}
	return listener
}

// startS3 runs a server that pods can reach, and returns an encrypted location in it.
func (o *orders) startS3() string {
	o.t.Helper()
	root, err := cluster.Root()
	if err != nil {
		o.t.Fatal(err)
	}
	free := o.listenInCluster()
	address := free.Addr().String()
	_ = free.Close()
	server := exec.CommandContext(o.ctx, filepath.Join(root, "tests/s3/server"), address, o.t.TempDir(), "backups")
	server.Env = append(os.Environ(), "AWS_ACCESS_KEY_ID="+s3Key, "AWS_SECRET_ACCESS_KEY="+s3Secret)
	server.Stderr = os.Stderr
	if err := server.Start(); err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(func() { _ = server.Wait() }) // The end of the test's context has killed it.
	o.eventually("the S3 server listens", func() bool {
		connection, err := net.DialTimeout("tcp", address, time.Second)
		return err == nil && connection.Close() == nil
	})
	return fmt.Sprintf(`{"url": "s3://backups/shop", "endpoint": "http://%s", "credentialsSecretRef": {"name": "s3-keys"}, `+
		`"provider": "Other", "encryptionKeySecretRef": {"name": "backup-key", "key": "key"}}`, address)
}

// movedBuckets counts the buckets of all shards but the first two.
func (o *orders) movedBuckets() (buckets int64) {
	o.t.Helper()
	s, _ := o.status()
	for _, shard := range s.Shards[min(2, len(s.Shards)):] {
		buckets += shard.Buckets
	}
	return buckets
}

// completedBackup waits for a CollectionBackup, and returns the backup's ID.
func (o *orders) completedBackup(name string) string {
	o.t.Helper()
	o.eventually(name+" has completed", func() bool {
		phase := o.field("colbackup/"+name, ".status.phase")
		if phase == "Failed" {
			o.t.Fatalf("%s has failed: %s", name, o.field("colbackup/"+name, ".status.message"))
		}
		return phase == "Completed"
	})
	return o.field("colbackup/"+name, ".status.backupID")
}

// checkSchedule waits for a scheduled run and starts a second one, after which the claim must hold no other backup.
func (o *orders) checkSchedule() {
	o.t.Helper()
	o.eventually("a scheduled backup", func() bool { return o.field("cronjob/orders-backup", ".status.lastSuccessfulTime") != "" })
	if o.operatorMetric("etalon_backup_schedule_start_timestamp_seconds") == 0 {
		o.t.Error("the schedule has no metric")
	}
	o.patch(`{"spec": {"backup": {"suspend": true}}}`)
	o.eventually("the schedule is suspended", func() bool {
		return o.field("cronjob/orders-backup", ".spec.suspend") == "true" && o.field("cronjob/orders-backup", ".status.active") == ""
	})
	begun := time.Now()
	o.kubectl("create", "job", "--from=cronjob/orders-backup", "second")
	o.eventually("the second run is reported", func() bool {
		return o.field("shcol/orders", ".status.backup.lastSuccess.job") == "second" &&
			o.operatorMetric("etalon_backup_last_success_timestamp_seconds") >= float64(begun.Unix())
	})
	o.submit(listingPod)
	o.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", "pod/listing", "--timeout=2m")
	listing := o.kubectl("logs", "listing")
	ids := regexp.MustCompile(`\d{8}-\d{6}-[0-9a-f]{8}`).FindAllString(listing, -1)
	if want := o.field("shcol/orders", ".status.backup.lastSuccess.backupID"); !slices.Equal(ids, []string{want}) {
		o.t.Errorf("the claim should hold only %s:\n%s", want, listing)
	}
}

// operatorMetric returns the value that the active operator exports for the collection, or 0.
func (o *orders) operatorMetric(name string) float64 {
	o.t.Helper()
	sample := regexp.MustCompile(name + `\{namespace="` + o.ns + `",collection="orders"\} (\S+)`)
	system := &orders{t: o.t, ctx: o.ctx, ns: "etalon-system"}
	for _, ip := range system.podIPs("app.kubernetes.io/component=operator") {
		page, _ := httpGet(ip+":9402", "/metrics") // An operator that does not respond exports nothing.
		if found := sample.FindStringSubmatch(page); found != nil {
			value, _ := strconv.ParseFloat(found[1], 64)
			return value
		}
	}
	return 0
}
