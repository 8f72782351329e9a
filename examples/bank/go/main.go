// Bank opens accounts, moves money between them concurrently, and checks that the total is unchanged.
//
//	bank ADDRESS[,ADDRESS...] [SECONDS]
//
// If ETALON_SECRET_DIR names a user's Secret, it logs in as that user, and "" selects the Secret's addresses.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	etalon "etalon.dev/clients/go"
)

const (
	customers = 100
	tellers   = 16
)

var accounts = []string{"checking", "savings"}

func customer(number int) etalon.ShardingKey {
	return etalon.String(fmt.Sprintf("go-customer-%d", number))
}

// openAccounts gives every customer two accounts with 100 each.
func openAccounts(ctx context.Context, client *etalon.Client) {
	for number := range customers {
		for _, account := range accounts {
			check(client.Put(ctx, customer(number), "accounts", account, []byte(`{"balance": 100}`)))
		}
	}
}

// transfer moves a random amount between the accounts of one customer, and reports whether it could.
func transfer(ctx context.Context, client *etalon.Client) bool {
	from := rand.N(2)
	args := map[string]any{"from": accounts[from], "to": accounts[1-from], "amount": 1 + rand.N(50)}
	err := client.Call(ctx, customer(rand.N(customers)), "bank.transfer", args, nil)
	if etalon.FunctionCode(err) == "INSUFFICIENT_FUNDS" {
		return false
	}
	check(err)
	return true
}

// total adds up the money in all buckets.
func total(ctx context.Context, client *etalon.Client) int64 {
	var sum int64
	for result, err := range client.MapCall(ctx, "bank.total", nil) {
		check(err)
		var money int64
		check(result.Decode(etalon.Exact(&money)))
		sum += money
	}
	return sum
}

func main() {
	log.SetFlags(0)
	if len(os.Args) < 2 || len(os.Args) > 3 {
		log.Fatal("usage: bank ADDRESS[,ADDRESS...] [SECONDS]")
	}
	seconds := 1.0
	if len(os.Args) == 3 {
		var err error
		seconds, err = strconv.ParseFloat(os.Args[2], 64)
		check(err)
	}

	var options []etalon.Option
	if secret := os.Getenv("ETALON_SECRET_DIR"); secret != "" {
		options = append(options, etalon.WithSecret(secret))
	}
	ctx := context.Background()
	client, err := etalon.Connect(strings.FieldsFunc(os.Args[1], func(r rune) bool { return r == ',' }), options...)
	check(err)
	defer client.Close()

	openAccounts(ctx, client)
	before := total(ctx, client)

	var transfers atomic.Int64
	var running sync.WaitGroup
	start := time.Now()
	for range tellers {
		running.Go(func() {
			for time.Since(start).Seconds() < seconds {
				if transfer(ctx, client) {
					transfers.Add(1)
				}
			}
		})
	}
	running.Wait()

	after := total(ctx, client)
	fmt.Printf("%d transfers, total %d\n", transfers.Load(), after)
	if after != before {
		log.Fatalf("the total changed from %d to %d", before, after)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
