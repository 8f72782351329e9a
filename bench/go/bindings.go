package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	etalon "etalon.dev/clients/go"
	"github.com/magiconair/properties"
	_ "github.com/pingcap/go-ycsb/db/etcd"
	_ "github.com/pingcap/go-ycsb/db/redis"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// A row is stored as one JSON value, which is how go-ycsb's bindings for etcd and Redis store it.
type row = map[string][]byte

// A YCSB key is "user" and a decimal hash. Keys with the same first two digits form a range.
const (
	keyPrefix = "user"
	lastRange = 99
)

func rangeOf(key string) string { return key[:min(len(key), len(keyPrefix)+2)] }

// scanRanges returns the first count rows from start on, in the order of all keys. It calls read for
// one range after the other.
func scanRanges(start string, count int, read func(keyRange, start string, limit int) ([][]byte, error)) ([]row, error) {
	number, err := strconv.Atoi(rangeOf(start)[len(keyPrefix):])
	if err != nil {
		return nil, fmt.Errorf("unexpected key %q: %w", start, err)
	}
	rows := make([]row, 0, count)
	for ; number <= lastRange && len(rows) < count; number++ {
		keyRange := keyPrefix + strconv.Itoa(number)
		values, err := read(keyRange, max(start, keyRange), count-len(rows))
		if err != nil {
			return nil, err
		}
		for _, value := range values {
			var fields row
			if err := json.Unmarshal(value, &fields); err != nil {
				return nil, err
			}
			rows = append(rows, fields)
		}
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("the scan from the existing key %q is empty", start)
	}
	return rows, nil
}

// etalonDB is the go-ycsb binding of the Go client. A table is a space, and a range is a sharding key.
// Update replaces the row, so it requires writeallfields.
type etalonDB struct{ client *etalon.Client }

func openEtalon(address string, _ settings) (ycsb.DB, error) {
	client, err := etalon.Connect([]string{address})
	return etalonDB{client}, err
}

func (db etalonDB) Close() error                                             { return db.client.Close() }
func (db etalonDB) InitThread(ctx context.Context, _, _ int) context.Context { return ctx }
func (db etalonDB) CleanupThread(context.Context)                            {}

func (db etalonDB) Read(ctx context.Context, table, key string, _ []string) (row, error) {
	value, found, err := db.client.Get(ctx, etalon.String(rangeOf(key)), table, key)
	if err != nil {
		return nil, err
	} else if !found {
		return nil, fmt.Errorf("the key %q is missing", key)
	}
	var fields row
	err = json.Unmarshal(value, &fields)
	return fields, err
}

func (db etalonDB) Scan(ctx context.Context, table, start string, count int, _ []string) ([]row, error) {
	return scanRanges(start, count, func(keyRange, start string, limit int) (values [][]byte, _ error) {
		scope := etalon.Range{ShardingKey: etalon.String(keyRange), Space: table, Start: start, Limit: uint64(limit)}
		for record, err := range db.client.Scan(ctx, scope) {
			if err != nil {
				return nil, err
			}
			values = append(values, record.Value)
		}
		return values, nil
	})
}

func (db etalonDB) Update(ctx context.Context, table, key string, fields row) error {
	value, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	return db.client.Put(ctx, etalon.String(rangeOf(key)), table, key, value)
}

func (db etalonDB) Insert(ctx context.Context, table, key string, fields row) error {
	return db.Update(ctx, table, key, fields)
}

func (db etalonDB) Delete(ctx context.Context, table, key string) error {
	return db.client.Delete(ctx, etalon.String(rangeOf(key)), table, key)
}

// etcdDB replaces the Scan of go-ycsb's binding. That one compares the number of all following keys
// with the limit, so it nearly always fails, and it makes etcd count those keys.
type etcdDB struct {
	ycsb.DB
	client *clientv3.Client
}

func openEtcd(address string, _ settings) (ycsb.DB, error) {
	db, err := ycsb.GetDBCreator("etcd").Create(properties.LoadMap(map[string]string{"etcd.endpoints": address}))
	if err != nil {
		return nil, err
	}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}})
	return etcdDB{db, client}, err
}

func (db etcdDB) Close() error { return errors.Join(db.client.Close(), db.DB.Close()) }

func (db etcdDB) Scan(ctx context.Context, table, start string, count int, _ []string) ([]row, error) {
	return scanRanges(start, count, func(keyRange, start string, limit int) (values [][]byte, _ error) {
		end := clientv3.GetPrefixRangeEnd(table + ":" + keyRange)
		response, err := db.client.Get(ctx, table+":"+start, clientv3.WithRange(end), clientv3.WithLimit(int64(limit)))
		if err != nil {
			return nil, err
		}
		for _, record := range response.Kvs {
			values = append(values, record.Value)
		}
		return values, nil
	})
}

func openValkey(address string, s settings) (ycsb.DB, error) {
	return ycsb.GetDBCreator("redis").Create(properties.LoadMap(map[string]string{
		"redis.addr": address, "redis.datatype": "string", "threadcount": strconv.Itoa(s.callers),
	}))
}
