package collection

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	etalon "etalon.dev/clients/go"
)

const archivedCollection = `{"spec": {"changes": {"retiredShardSeconds": 0}, "backup": {"location": %s, "continuous": {"intervalSeconds": 1}}}}`

const rewoundCollection = `{"spec": {"security": {}, "router": {"replicas": 1}, "shardNum": %d, "replicasPerShard": 1, "spaces": null,
	"restoreFrom": {"location": %s, "time": "2020-01-01T00:00:00Z"}}}`

const dropCustomers = `{"spec": {"dropGraceSeconds": 0, "spaces": [{"name": "customers", "state": "Dropped"}, {"name": "accounts"}]}}`

// archive is the archive of one collection's changes.
type archive struct {
	*orders
	location string
	url      string
	flags    []string // With these, etalonctl on this machine reaches the location.
}

// startArchive turns continuous backups on, in another prefix of a location from startS3.
func (o *orders) startArchive(location string) *archive {
	o.t.Helper()
	location = strings.Replace(location, "s3://backups/shop", "s3://backups/archive", 1)
	var parsed struct{ URL, Endpoint string }
	if err := json.Unmarshal([]byte(location), &parsed); err != nil {
		o.t.Fatal(err)
	}
	o.patch(fmt.Sprintf(archivedCollection, location))
	return &archive{o, location, parsed.URL, []string{"--s3-endpoint", parsed.Endpoint, "--s3-credentials", o.copySecret("s3-keys"),
		"--encryption-key", filepath.Join(o.copySecret("backup-key"), "key")}}
}

// point returns once all earlier writes can be restored.
func (a *archive) point(name string) {
	a.t.Helper()
	a.ctl(append([]string{"backup", "point", a.url, name}, a.flags...)...)
}

// eraseAndRewind erases a customer whose record is only in the archive, and restores a time before that into a new collection.
// Meanwhile the first collection drops a space. `stop` ends the transfers, of which `least` were acknowledged before the call.
func (a *archive) eraseAndRewind(shards int, least [bankCustomers]int64, stop func()) {
	a.t.Helper()
	dora, client := etalon.String("dora"), a.connectAsAdmin()
	if err := client.Txn(a.ctx, dora, nil, []etalon.Mutation{etalon.Put("accounts", "name", []byte("Dora"))}); err != nil {
		a.t.Fatal(err)
	}
	a.point("before")
	target := time.Now().In(time.FixedZone("", 2*3600)).Format("2006-01-02 15:04:05.000 -07:00")
	a.point("after")
	stop()
	a.ctl("erase", "dora")

	rewound := newNamespaceNamed(a.t.T, a.ns+"-rewound")
	rewound.createS3Secret()
	rewound.createEncryptionSecret()
	rewound.create(fmt.Sprintf(rewoundCollection, shards, a.location))
	a.patch(dropCustomers)
	a.eventually("the space is gone", func() bool { return a.field("shcol/orders", `.status.spaces[?(@.name=="customers")].state`) == "Gone" })
	a.point("erased")
	rewound.says("Stalled", time.Now().UTC().Format("2006-01-")) // The message has the nearest valid time.
	a.t.Log(rewound.condition("Restored"))
	rewound.patch(fmt.Sprintf(`{"spec": {"restoreFrom": {"time": %q}}}`, target))
	rewound.ready()
	rewound.audit(least)
	if name, _, err := rewound.connectAsAdmin().Get(a.ctx, dora, "accounts", "name"); err != nil || string(name) != "Dora" {
		a.t.Errorf("the erased customer is not back: %q, %v", name, err)
	}
	if a.operatorMetric("etalon_archive_timestamp_seconds") == 0 {
		a.t.Error("the archive has no metric")
	}
}
