"""The data and the verdict of tests/long/balance-by-bytes."""

import base64
import collections
import json
import pathlib
import random
import sys
import zlib

CUSTOMERS = 2000
LARGEST = 20000


def generate(seed):
    rng = random.Random(seed)
    records = [(i, n) for i in range(1, CUSTOMERS + 1) for n in range(LARGEST // i)]
    # Odd seeds write each customer's records together, as the import of an export does.
    if seed % 2 == 0:
        rng.shuffle(records)
    for customer, number in records:
        # Every other pair of seeds has values that compress to about half.
        value = base64.b64encode(rng.randbytes(750) if seed // 2 % 2 == 0 else rng.randbytes(375) * 2).decode()
        print(json.dumps({"shardKey": f"c{seed}-{customer}", "space": "orders", "key": f"{number:05}", "value": value}))


def check(work):
    shards = json.loads((work / "shards.json").read_text())
    buckets = json.loads((work / "buckets.json").read_text())
    owners = {row["bucket"]: row["shard"] for row in buckets if row["status"] == "ACTIVE"}
    records = collections.Counter()
    with (work / "export.jsonl").open() as lines:
        for line in lines:
            records[owners[zlib.crc32(json.loads(line)["shardKey"].encode()) % len(owners)]] += 1
    expected = sum(LARGEST // i for i in range(1, CUSTOMERS + 1))
    if records.total() != expected:
        sys.exit(f"the export has {records.total()} records instead of {expected}")

    sizes = [records[shard["shard"]] * len(shards) / expected for shard in shards]
    true = 100 * max(abs(size - 1) for size in sizes)
    shown = max(shard["disbalancePercent"] for shard in shards)
    estimated = sum(shard["bytes"] for shard in shards) / len(shards)
    print(f"the fullest shard has {max(sizes):.3f} times the mean; the disbalance is {true:.1f} %, and shown as {shown:.1f} %")
    if max(sizes) > 1.15 or abs(true - shown) > 5:
        for shard, size in zip(shards, sizes, strict=True):
            print(f"{shard['shard']}: {size:.3f} times the mean, estimated as {shard['bytes'] / estimated:.3f}")
        sys.exit(1)


if __name__ == "__main__":
    if sys.argv[1] == "generate":
        generate(int(sys.argv[2]))
    else:
        check(pathlib.Path(sys.argv[2]))
