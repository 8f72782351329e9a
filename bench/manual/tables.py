"""The contents of each table. A function yields the header and then the rows, with " | " between cells."""

import statistics
from collections.abc import Callable, Iterator, Mapping
from string import Formatter

from results import Result

Rows = Iterator[str]

DIVISORS = {"": 1, "ms": 1000, "MiB": 1 << 20, "GB": 10**9}
MOVE = "reshard-3/etalon"
SUSTAINED = "sustained-3/etalon/{}, 512 outstanding"
KILLED = "the process is killed"


def number(value: float) -> str:
    """Rounds to three significant digits, or two below 10."""
    rounded = float(f"{value:.{2 if value < 10 else 3}g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def fill(result: Result, run: str, template: str) -> str:
    """Replaces {figure} with its median. The formats are %, range (of the rounds), and a unit for microseconds or bytes."""
    medians = result.medians(run)
    text = ""
    for literal, name, unit, _ in Formatter().parse(template):
        text += literal
        if name is None:
            continue
        if unit == "%":
            text += f"{medians[name]:.0f}%"
        elif unit == "range":
            text += f"{number(min(result.runs[run][name]))}–{number(max(result.runs[run][name]))}"
        else:
            text += number(medians[name] / DIVISORS[unit or ""])
    return text


def setup(results: Mapping[str, Result]) -> str:
    syncs = [value for result in results.values() for run in result.runs.values() for value in run.get("fdatasyncP50Micros", [])]
    return (
        f"Version {results['calls'].version}. All processes, including the load generator, share {results['calls'].machine}.\n"
        f"Every write is synced to a majority, and `fdatasync` takes {number(statistics.median(syncs) / 1000)} ms.\n"
    )


def headline(results: Mapping[str, Result]) -> Rows:
    yield "with three replicas per shard | median"
    yield fill(
        results["resharding"],
        MOVE,
        "resharding under 16 writers, moving {mebibytes} MiB | {mebibytesPerSecond} MiB/s; writers keep {rateKeptPercent:%} of their rate",
    )
    yield fill(results["calls"], SUSTAINED.format("put"), "sustained puts, C++ client, 512 in flight | {callsPerSecond}/s")
    yield fill(results["calls"], SUSTAINED.format("get"), "cached gets after those puts | {callsPerSecond}/s")
    yield fill(results["failover"], KILLED, "failover after a leader is killed | {seconds} s")


def resharding(result: Result) -> Rows:
    yield "measure | result"
    for row in (
        "moving {mebibytes} MiB | {mebibytesPerSecond} MiB/s ({mebibytesPerSecond:range})",
        "write rate kept | {rateKeptPercent:%} ({rateKeptPercent:range}) of {writesPerSecondBefore}/s",
        "a bucket's write pause: p50, p99 | {unwritableMillisP50}, {unwritableMillisP99} ms",
        "longest write | {longestWriteMillis} ms",
        "idle CPU | {idleCpuPercent:%}",
    ):
        yield fill(result, MOVE, row)


def resharding_peers(result: Result) -> Rows:
    yield "system | record bytes | MiB/s | writes/s: before, during | longest write, ms | idle CPU"
    cells = " | {mebibytesPerSecond} | {writesPerSecondBefore}, {writesPerSecondMeanwhile} | {longestWriteMillis} | {idleCpuPercent:%}"
    for run, label in {
        "reshard-1kib/etalon": "Etalon | 1,024",
        "reshard-1kib/etalon-secure": "Etalon, secured | 1,024",
        "reshard-paced/etalon": "Etalon, paced | 1,024",
        "reshard-1kib/vshard-15": "VShard, 15 workers | 1,024",
        "reshard-1kib/valkey": "Valkey | 1,024",
        "reshard-100b/etalon": "Etalon | 100",
        "reshard-100b/valkey": "Valkey | 100",
        "reshard-replicated/etalon": "Etalon, 3 replicas | 1,024",
        "reshard-replicated/vshard-15": "VShard, 3 replicas | 1,024",
        "reshard-replicated/valkey": "Valkey, 3 replicas | 1,024",
    }.items():
        yield label + fill(result, run, cells)


def calls(result: Result) -> Rows:
    yield "call | per second | p50, p99, ms | CPU per call: router, all storages, µs | idle CPU"
    cells = (
        " | {callsPerSecond} ({callsPerSecond:range}) | {p50Micros:ms}, {p99Micros:ms}"
        " | {routerCpuMicros}, {storagesCpuMicros} | {idleCpuPercent:%}"
    )
    for call in ("put", "get"):
        yield call + fill(result, SUSTAINED.format(call), cells)


def calls_peers(result: Result) -> Rows:
    yield "system | single put, p50, ms | puts/s | gets/s | idle CPU during puts"
    for run, label in {
        "calls-1/etalon": "Etalon",
        "calls-1/etalon-secure": "Etalon, secured",
        "calls-1/vshard": "VShard",
        "calls-1/redis": "Redis",
        "calls-1/valkey": "Valkey",
        "calls-3/etalon": "Etalon, 3 replicas",
        "calls-3/etcd": "etcd, 3 members",
    }.items():
        columns = (
            ("put, 1", "{p50Micros:ms}"),
            ("put, 64", "{callsPerSecond}"),
            ("get, 64", "{callsPerSecond}"),
            ("put, 64", "{idleCpuPercent:%}"),
        )
        yield " | ".join([label, *(fill(result, f"{run}/{load} outstanding", cell) for load, cell in columns)])


def go(result: Result) -> Rows:
    yield "through | puts/s | p50, p99, ms | idle CPU"
    for run in ("Go client", "unary `Store.Put`", "VShard"):
        yield run + fill(result, run, " | {callsPerSecond} | {p50Micros:ms}, {p99Micros:ms} | {idleCpuPercent:%}")


def ycsb(result: Result) -> Rows:
    yield "workload | Etalon | etcd | Valkey | Etalon's idle CPU"
    for workload in ("A: 50% updates", "B: 5% updates", "C: reads", "E: 95% scans", "F: 50% read-modify-writes"):
        runs = [f"{workload[0]} on {system}" for system in ("Etalon", "etcd", "Valkey")]
        rates = ["unsupported" if run == "E on Valkey" else fill(result, run, "{callsPerSecond}") for run in runs]
        yield " | ".join([workload, *rates, fill(result, runs[0], "{idleCpuPercent:%}")])


def functions(result: Result) -> Rows:
    yield "load | Etalon | VShard | Etalon's idle CPU"
    for keys in ("hot key", "uniform keys"):
        runs = [f"functions/{system}/increment, 64 outstanding, {keys}" for system in ("etalon", "vshard")]
        yield " | ".join(
            [keys, *(fill(result, run, "{callsPerSecond}/s") for run in runs), fill(result, runs[0], "{idleCpuPercent:%}")]
        )


def failover(result: Result) -> Rows:
    yield "fault at the leader | seconds without writes"
    for run, label in {
        KILLED: "process killed",
        "the machine is cut off": "network partition",
        "the disk hangs": "disk hangs",
    }.items():
        yield label + fill(result, run, " | {seconds} ({seconds:range})")


def operations(result: Result) -> Rows:
    yield "operation | result"
    for run, row in (
        ("pages", "the latest 10 records | {pagesPerSecond} pages/s: {pageRatePercent:%} of {getsPerSecond} gets/s"),
        ("queue", "taking a job from a new queue | {newQueueCpuMicros} µs of storage CPU"),
        ("queue", "after {jobs} jobs; after a restart | {usedQueueRatio}; {restartedQueueRatio} times that"),
        ("deletes", "95% of {writtenBytes:MiB} MiB are deleted | {deletesTableBytes:MiB} MiB of tables after {deletesSeconds} s"),
        ("expiry", "the same, with a TTL of 10 s | {expiryTableBytes:MiB} MiB after {expirySeconds} s"),
    ):
        yield fill(result, f"{run}/etalon", row)


def backup(result: Result) -> Rows:
    yield "step | result"
    for row in (
        "`tar` and `zstd` | {tarMebibytesPerSecond} MiB/s",
        "unlimited backup | {backupMebibytesPerSecond} MiB/s; {backupIdleCpuPercent:%} idle CPU",
        "restore | {restoreMebibytesPerSecond} MiB/s; {restoreIdleCpuPercent:%} idle CPU",
        "backup, restore with S3 | {s3BackupMebibytesPerSecond}, {s3RestoreMebibytesPerSecond} MiB/s",
        "uploaded after ten inserts | {tenInsertsBytes:MiB} of {backupBytes:MiB} MiB",
        "uploaded after 1% of the records changed at random | {changedRecordsPercent}%",
        "default backup under 16 writers | {limitedMebibytesPerSecond} MiB/s; writers keep {rateKeptPercent:%}",
    ):
        yield fill(result, "backup/etalon", row)
    for row in (
        (
            "backup of {records} small records in {fewBuckets}, {manyBuckets} buckets | "
            "{backupFewSeconds}, {backupManySeconds} s: {backupTimeRatio} times"
        ),
        "export of the same | {exportFewSeconds}, {exportManySeconds} s: {exportTimeRatio} times",
    ):
        yield fill(result, "backup-buckets/etalon", row)


def large(result: Result) -> Rows:
    yield fill(result, "large/etalon", "{storeBytes:GB} GB in {memoryLimitBytes:MiB} MiB | result")
    for row in (
        "gets/s: 1, 64 in flight | {coldGetsPerSecondAlone}, {coldGetsPerSecond}; {coldIdleCpuPercent:%} idle CPU",
        "put, p50: alone, beside those gets | {idlePutP50Micros:ms}, {busyPutP50Micros:ms} ms",
        "puts/s, 512 in flight | {maximumWritesPerSecond}",
        "split, under half that rate | {splitSeconds} s; writers keep {splitRateKeptPercent:%}; {splitIdleCpuPercent:%} idle CPU",
        (
            "new replica, likewise | {replicaMebibytesPerSecond} MiB/s (`cp`: {copyMebibytesPerSecond}); "
            "writers keep {replicaRateKeptPercent:%}; {replicaIdleCpuPercent:%} idle CPU"
        ),
        "peaks: resident memory, total disk | {peakResidentBytes:MiB} MiB, {peakDiskBytes:GB} GB",
    ):
        yield fill(result, "large/etalon", row)


def buckets(result: Result) -> Rows:
    yield "buckets | a new router learns all owners | router, storage, MiB | CPU per put"
    for count in (3000, 1000000):
        yield fill(
            result,
            f"buckets/etalon/{count}",
            "{buckets} | {seconds} s | {routerBytes:MiB}, {storageBytes:MiB} | {cpuMicrosPerPut} µs",
        )


def shards(result: Result) -> Rows:
    yield "shards of 5 replicas | time to create | CPU: create, restart | peak heap | largest object"
    cells = " | {createSeconds} s | {createCpuSeconds}, {restartCpuSeconds} s | {heapMebibytes} MiB | {objectKibibytes} KiB"
    for count in result.runs:
        yield count + fill(result, count, cells)


BY_QUESTION: dict[str, Callable[[Result], Rows]] = {
    "resharding": resharding,
    "resharding-peers": resharding_peers,
    "calls": calls,
    "calls-peers": calls_peers,
    "go": go,
    "ycsb": ycsb,
    "functions": functions,
    "operations": operations,
    "failover": failover,
    "backup": backup,
    "large": large,
    "buckets": buckets,
    "shards": shards,
}
