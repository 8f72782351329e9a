package collection

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	etalon "etalon.dev/clients/go"
)

const (
	bankCustomers = 128
	bankTellers   = 4
	bankMoney     = 1_000_000 // Each customer has this much in two accounts together.
	bankBallast   = 64 << 10  // Each customer has a record of this size, so that buckets take time to copy.
)

// bank moves money between the two accounts of each customer. Every transfer also adds a numbered receipt.
type bank struct {
	acknowledged [bankCustomers]atomic.Int64
	stopping     atomic.Bool
	clocksJump   atomic.Bool // The request IDs of the transfers in flight may then expire.
	tellers      sync.WaitGroup
}

func bankCustomer(n int) etalon.ShardingKey { return etalon.String("customer-" + strconv.Itoa(n)) }
func number(n int64) []byte                 { return strconv.AppendInt(nil, n, 10) }

// savingsAfter is the balance of the savings account after this many transfers.
func savingsAfter(transfers int64) int64 { return transfers * 7919 % bankMoney }

// copySecret returns a directory with the files of a Secret.
func (o *orders) copySecret(secret string) string {
	o.t.Helper()
	directory := o.t.TempDir()
	for name, content := range o.secret(secret) {
		if err := os.WriteFile(filepath.Join(directory, name), content, 0o600); err != nil {
			o.t.Fatal(err)
		}
	}
	return directory
}

func (o *orders) connectAsAdmin() *etalon.Client { return o.connectAs("admin") }

func (o *orders) connectAs(user string) *etalon.Client {
	o.t.Helper()
	client, err := etalon.Connect([]string{o.field("service/orders", ".spec.clusterIP") + ":7100"},
		etalon.WithSecret(o.copySecret("orders-user-"+user)), etalon.WithDefaultTimeout(time.Minute))
	if err != nil {
		o.t.Fatal(err)
	}
	o.t.Cleanup(func() { _ = client.Close() })
	return client
}

func transferTo(transfers int64) []etalon.Mutation {
	savings := savingsAfter(transfers)
	return []etalon.Mutation{
		etalon.Put("accounts", "savings", number(savings)),
		etalon.Put("accounts", "checking", number(bankMoney-savings)),
		etalon.Put("accounts", "receipt-"+string(number(transfers)), nil),
	}
}

func (o *orders) openBank() *bank {
	o.t.Helper()
	client, b := o.connectAsAdmin(), &bank{}
	ballast := make([]byte, bankBallast)
	for c := range bankCustomers {
		_, _ = rand.Read(ballast) // It never fails.
		if err := client.Txn(o.ctx, bankCustomer(c), nil, append(transferTo(0), etalon.Put("customers", "photo", ballast))); err != nil {
			o.t.Fatal(err)
		}
	}
	for teller := range bankTellers {
		b.tellers.Go(func() {
			for c := teller; !b.stopping.Load() && o.ctx.Err() == nil; c = (c + bankTellers) % bankCustomers {
				done := b.acknowledged[c].Load()
				unchanged := []etalon.Condition{etalon.Equals("accounts", "savings", number(savingsAfter(done)))}
				err := client.Txn(o.ctx, bankCustomer(c), unchanged, transferTo(done+1))
				for errors.Is(err, etalon.ErrOutcomeUnknown) && b.clocksJump.Load() {
					if err = client.Txn(o.ctx, bankCustomer(c), unchanged, transferTo(done+1)); errors.Is(err, etalon.ErrConditionFailed) {
						err = nil // The earlier attempt was applied.
					}
				}
				if err != nil {
					o.t.T.Errorf("transfer %d of customer %d: %v", done+1, c, err)
					return
				}
				b.acknowledged[c].Add(1)
				time.Sleep(20 * time.Millisecond) // The load leaves most of the CPU to the cluster.
			}
		})
	}
	o.t.Cleanup(b.close)
	return b
}

func (b *bank) close() {
	b.stopping.Store(true)
	b.tellers.Wait()
}

// progress returns the number of acknowledged transfers of each customer.
func (b *bank) progress() (transfers [bankCustomers]int64) {
	for c := range transfers {
		transfers[c] = b.acknowledged[c].Load()
	}
	return transfers
}

// audit requires that each customer's records are those after some number of whole transfers, and at least `least` of them.
func (o *orders) audit(least [bankCustomers]int64) {
	o.t.Helper()
	client := o.connectAsAdmin()
	for c := range bankCustomers {
		records := map[string]int64{}
		for record, err := range client.Scan(o.ctx, etalon.Range{ShardingKey: bankCustomer(c), Space: "accounts"}) {
			if err != nil {
				o.t.Fatal(err)
			}
			records[record.Key], _ = strconv.ParseInt(string(record.Value), 10, 64) // Receipts are empty.
		}
		transfers := int64(len(records)) - 3 // There are two accounts, and the receipts start at 0.
		if transfers < least[c] || records["savings"] != savingsAfter(transfers) || records["savings"]+records["checking"] != bankMoney {
			o.t.Errorf("customer %d had %d transfers before the backup, and now has %v", c, least[c], records)
		}
		for n := range transfers + 1 {
			if _, found := records["receipt-"+string(number(n))]; !found {
				o.t.Errorf("customer %d lacks receipt %d", c, n)
			}
		}
		if photo, _, err := client.Get(o.ctx, bankCustomer(c), "customers", "photo"); err != nil || len(photo) != bankBallast {
			o.t.Errorf("the photo of customer %d has %d bytes: %v", c, len(photo), err)
		}
	}
}
