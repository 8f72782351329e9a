"""The contents of each table. A function yields the header and then the rows, with " | " between cells.

A cell holds one value, so a range or a second percentile gets its own column or row.
"""

import statistics
from collections.abc import Callable, Iterator, Mapping
from string import Formatter

from results import Result

Rows = Iterator[str]

DIVISORS = {"": 1, "ms": 1000, "MiB": 1 << 20, "GB": 10**9}
EXTREMES = {"lowest": min, "highest": max}
MOVE = "reshard-3/etalon"
FULL_MOVE = "reshard-replicated/etalon"
LIGHT_MOVE = "reshard-light/etalon"
LIGHT_FULL_MOVE = "reshard-light-full/etalon"
SUSTAINED = "sustained-3/etalon/{}, 512 outstanding"
KILLED = "the process is killed"
MOVE_HEADER = " | writes/s before | writes/s during | longest write, ms | idle CPU"
MOVE_CELLS = " | {writesPerSecondBefore} | {writesPerSecondMeanwhile} | {longestWriteMillis} | {idleCpuPercent:%}"


def number(value: float) -> str:
    """Rounds to three significant digits, or two below 10."""
    rounded = float(f"{value:.{2 if value < 10 else 3}g}")
    return f"{rounded:,.0f}" if rounded >= 100 else f"{rounded:g}"


def fill(result: Result, run: str, template: str) -> str:
    """Replaces {figure} with its median. The formats are %, lowest and highest (round), and a unit for microseconds or bytes."""
    medians = result.medians(run)
    text = ""
    for literal, name, unit, _ in Formatter().parse(template):
        text += literal
        if name is None:
            continue
        if unit == "%":
            text += f"{medians[name]:.0f}%"
        elif unit in EXTREMES:
            text += number(EXTREMES[unit](result.runs[run][name]))
        else:
            text += number(medians[name] / DIVISORS[unit or ""])
    return text


def with_range(figure: str) -> str:
    """Returns the template of three cells: the median, the lowest round and the highest round."""
    return f" | {{{figure}}} | {{{figure}:lowest}} | {{{figure}:highest}}"


def spread(result: Result, figure: str, *runs: str) -> str:
    """Returns the distance between the lowest and the highest round as a share of the median, for the run where it is largest."""
    series = [result.runs[run][figure] for run in runs]
    if min(map(len, series)) == 1:
        return "unknown"
    return f"{max((max(values) - min(values)) / statistics.median(values) for values in series):.0%}"


def setup(results: Mapping[str, Result]) -> str:
    text = "All processes, including the load generator, share the cores of one machine. Every write is synced to a majority.\n\n"
    for heading, question in (("Change feed", "changes"), ("Archive of changes", "archive")):
        if question in results:
            text += f"* The table under {heading} is from {results[question].machine}.\n"
    for subject, question in (("The four tables under Resharding", "resharding"), ("All other tables", "calls")):
        machine = results[question].machine
        runs = [run for result in results.values() if result.machine == machine for run in result.runs.values()]
        sync = statistics.median(value for run in runs for value in run.get("fdatasyncP50Micros", []))
        text += f"* {subject} are from {machine}, where `fdatasync` takes {number(sync / 1000)} ms.\n"
    return text


def headline(results: Mapping[str, Result]) -> Rows:
    yield "with three replicas per shard | median"
    for question, run, row in (
        ("resharding-light", LIGHT_MOVE, "moving {mebibytes} MiB beside 20 writes/s, default pace | {mebibytesPerSecond} MiB/s"),
        ("resharding", MOVE, "moving {mebibytes} MiB under 16 writers, default pace | {mebibytesPerSecond} MiB/s"),
        ("resharding", MOVE, "write rate that those writers keep | {rateKeptPercent:%}"),
        ("resharding-peers", FULL_MOVE, "moving {mebibytes} MiB under 16 writers, `pace: Full` | {mebibytesPerSecond} MiB/s"),
        ("resharding-peers", "reshard-replicated/vshard-15", "the same move in VShard | {mebibytesPerSecond} MiB/s"),
        ("resharding-peers", "reshard-replicated/valkey", "the same move in Valkey | {mebibytesPerSecond} MiB/s"),
        ("calls", SUSTAINED.format("put"), "sustained puts, C++ client, 512 in flight | {callsPerSecond}/s"),
        ("calls", SUSTAINED.format("get"), "cached gets after those puts | {callsPerSecond}/s"),
        ("failover", KILLED, "failover after a leader is killed | {seconds} s"),
    ):
        yield fill(results[question], run, row)


def paces(results: Mapping[str, Result]) -> Rows:
    yield "pace | load | MiB moved | MiB/s | write rate kept | hours for 100 GiB from two shards"
    for label, result, run in (
        ("`Adaptive` | 20 writes/s", results["resharding-light"], LIGHT_MOVE),
        ("`Full` | 20 writes/s", results["resharding-light"], LIGHT_FULL_MOVE),
        ("`Adaptive` | 16 writers", results["resharding"], MOVE),
        ("`Full` | 16 writers", results["resharding-peers"], FULL_MOVE),
    ):
        hours = number(100 * 1024 / result.medians(run)["mebibytesPerSecond"] / 3600)
        yield f"{label} | {fill(result, run, '{mebibytes} | {mebibytesPerSecond} | {rateKeptPercent:%}')} | {hours}"


def resharding(result: Result) -> Rows:
    yield "measure | median | lowest | highest"
    for label, figure in {
        "moving {mebibytes} MiB, MiB/s": "mebibytesPerSecond",
        "writes/s before the move": "writesPerSecondBefore",
        "writes/s during the move": "writesPerSecondMeanwhile",
        "write rate kept, %": "rateKeptPercent",
        "a bucket's write pause, p50, ms": "unwritableMillisP50",
        "a bucket's write pause, p99, ms": "unwritableMillisP99",
        "longest write, ms": "longestWriteMillis",
        "idle CPU, %": "idleCpuPercent",
    }.items():
        yield fill(result, MOVE, label + with_range(figure))


def resharding_light(result: Result) -> Rows:
    yield "pace | MiB moved | MiB/s | spread | p99 before, ms | p99 during, ms | idle CPU"
    for pace, run in (("Adaptive", LIGHT_MOVE), ("Full", LIGHT_FULL_MOVE)):
        rate = f"{{mebibytes}} | {{mebibytesPerSecond}} | {spread(result, 'mebibytesPerSecond', run)}"
        yield fill(result, run, f"`{pace}` | {rate} | {{p99WriteMillisBefore}} | {{p99WriteMillis}} | {{idleCpuPercent:%}}")


def resharding_peers(result: Result) -> Rows:
    yield "system | replicas | MiB moved | MiB/s | spread" + MOVE_HEADER
    for scenario, replicas in (("reshard-1kib", 1), ("reshard-replicated", 3)):
        for system, label in {"etalon": "Etalon", "vshard-15": "VShard", "valkey": "Valkey"}.items():
            run = f"{scenario}/{system}"
            rate = f"{{mebibytes}} | {{mebibytesPerSecond}} | {spread(result, 'mebibytesPerSecond', run)}"
            yield fill(result, run, f"{label} | {replicas} | {rate}{MOVE_CELLS}")


def resharding_settings(result: Result) -> Rows:
    yield "setting | MiB moved | MiB/s" + MOVE_HEADER
    for run, label in {
        "reshard-secure/etalon": "`pace: Full`",
        "reshard-secure/etalon-secure": "the same with `security: {}`",
        "reshard-100b/etalon": "`pace: Full` with 100-byte records",
        "reshard-paced/etalon": "the default pace, limited to 8 MiB/s per source",
    }.items():
        yield label + fill(result, run, " | {mebibytes} | {mebibytesPerSecond}" + MOVE_CELLS)


def calls(result: Result) -> Rows:
    yield "call | per second | lowest | highest | p50, ms | p99, ms | router CPU, µs | storage CPU, µs | idle CPU"
    cells = " | {p50Micros:ms} | {p99Micros:ms} | {routerCpuMicros} | {storagesCpuMicros} | {idleCpuPercent:%}"
    for call in ("put", "get"):
        yield call + fill(result, SUSTAINED.format(call), with_range("callsPerSecond") + cells)


def calls_peers(result: Result) -> Rows:
    yield "system | replicas | single put, p50, ms | puts/s | gets/s | spread | idle CPU during puts"
    for run, label in {
        "calls-1/etalon": "Etalon | 1",
        "calls-1/etalon-secure": "Etalon, secured | 1",
        "calls-1/vshard": "VShard | 1",
        "calls-1/redis": "Redis | 1",
        "calls-1/valkey": "Valkey | 1",
        "calls-3/etalon": "Etalon | 3",
        "calls-3/etcd": "etcd | 3",
    }.items():
        single, puts, gets = (f"{run}/{load} outstanding" for load in ("put, 1", "put, 64", "get, 64"))
        cells = [fill(result, single, "{p50Micros:ms}"), *(fill(result, load, "{callsPerSecond}") for load in (puts, gets))]
        yield " | ".join([label, *cells, spread(result, "callsPerSecond", puts, gets), fill(result, puts, "{idleCpuPercent:%}")])


def go(result: Result) -> Rows:
    yield "through | puts/s | spread | p50, ms | p99, ms | idle CPU"
    for run in ("Go client", "unary `Store.Put`", "VShard"):
        rate = f" | {{callsPerSecond}} | {spread(result, 'callsPerSecond', run)}"
        yield run + fill(result, run, rate + " | {p50Micros:ms} | {p99Micros:ms} | {idleCpuPercent:%}")


def ycsb(result: Result) -> Rows:
    yield "workload | Etalon | etcd | Valkey | spread | Etalon's idle CPU"
    for workload in ("A: 50% updates", "B: 5% updates", "C: reads", "E: 95% scans", "F: 50% read-modify-writes"):
        runs = [f"{workload[0]} on {system}" for system in ("Etalon", "etcd", "Valkey")]
        supported = [run for run in runs if run != "E on Valkey"]
        rates = [fill(result, run, "{callsPerSecond}") if run in supported else "unsupported" for run in runs]
        yield " | ".join([workload, *rates, spread(result, "callsPerSecond", *supported), fill(result, runs[0], "{idleCpuPercent:%}")])


def changes(result: Result) -> Rows:
    ours, theirs = "watch on Etalon", "watch on etcd"

    def both(label: str, figure: str, unit: str = "") -> str:
        cells = [fill(result, run, f"{{{figure}:{unit}}}") for run in (ours, theirs)]
        return " | ".join([label, *cells, spread(result, figure, ours, theirs) if "PerSecond" in figure else ""]).rstrip()

    yield "measure | Etalon | etcd | spread"
    for size, count in (("100 B", 100), ("1 KiB", 1024)):
        off, on = (f"puts of {size}, feed {state}" for state in ("off", "on"))
        short = f"putsPerSecond{count}"
        rate_off, rate_on = (result.medians(run)["putsPerSecond"] for run in (off, on))
        yield f"**{size}:** puts/s, feed off | {number(rate_off)} | | {spread(result, 'putsPerSecond', off)}"
        yield f"puts/s, feed on | {number(rate_on)} | | {spread(result, 'putsPerSecond', on)}"
        yield f"rate kept with the feed on | {rate_on / rate_off:.0%} | |"
        yield fill(result, off, "server CPU per put, feed off, µs | {cpuMicrosPerPut} | |")
        yield fill(result, on, "server CPU per put, feed on, µs | {cpuMicrosPerPut} | |")
        yield both("puts/s while writing a backlog", short)
        yield both("server CPU per such put, µs", f"cpuMicrosPerPut{count}")
        yield both("one reader catching up, events/s", f"eventsPerSecond{count}")
        highest = {ours: max(rate_off, rate_on, result.medians(ours)[short]), theirs: result.medians(theirs)[short]}
        ratios = (f"{number(result.medians(run)[f'eventsPerSecond{count}'] / rate)} times" for run, rate in highest.items())
        yield f"relative to the highest of these put rates | {' | '.join(ratios)} |"
    yield both(fill(result, ours, "**{watchers} watchers:** from put to event, p50, ms"), "p50Micros", "ms")
    yield both("from put to event, p99, ms", "p99Micros", "ms")
    yield both("server CPU meanwhile, % of a core", "busyCorePercent")
    yield both("idle servers without watchers, % of a core", "idleCorePercent")
    yield both("added by idle watchers, % of a core", "idleWatchersCorePercent")


def functions(result: Result) -> Rows:
    yield "load | Etalon, calls/s | VShard, calls/s | spread | Etalon's idle CPU"
    for keys in ("hot key", "uniform keys"):
        runs = [f"functions/{system}/increment, 64 outstanding, {keys}" for system in ("etalon", "vshard")]
        rates = [fill(result, run, "{callsPerSecond}") for run in runs]
        yield " | ".join([keys, *rates, spread(result, "callsPerSecond", *runs), fill(result, runs[0], "{idleCpuPercent:%}")])


def failover(result: Result) -> Rows:
    yield "fault at the leader | seconds without writes | lowest | highest"
    for run, label in {
        KILLED: "process killed",
        "the machine is cut off": "network partition",
        "the disk hangs": "disk hangs",
    }.items():
        yield label + fill(result, run, with_range("seconds"))


def operations(result: Result) -> Rows:
    yield "measure | result"
    for run, row in (
        ("pages", "pages of the latest 10 records | {pagesPerSecond}/s"),
        ("pages", "gets of one record | {getsPerSecond}/s"),
        ("queue", "storage CPU for taking a job from a new queue | {newQueueCpuMicros} µs"),
        ("queue", "after {jobs} jobs, relative to a new queue | {usedQueueRatio} times"),
        ("queue", "after those jobs and a restart, relative to a new queue | {restartedQueueRatio} times"),
        ("deletes", "table files left after deleting 95% of {writtenBytes:MiB} MiB | {deletesTableBytes:MiB} MiB"),
        ("deletes", "time until that space is free | {deletesSeconds} s"),
        ("expiry", "table files left if those records expire instead, with a TTL of 10 s | {expiryTableBytes:MiB} MiB"),
        ("expiry", "time until that space is free | {expirySeconds} s"),
    ):
        yield fill(result, f"{run}/etalon", row)


def backup(result: Result) -> Rows:
    yield "step | result | idle CPU"
    for label, step in {
        "backup to a directory, without a rate limit": "backup",
        "restore from a directory": "restore",
        "backup to S3, without a rate limit": "s3Backup",
        "restore from S3": "s3Restore",
    }.items():
        yield fill(result, "backup/etalon", f"{label} | {{{step}MebibytesPerSecond}} MiB/s | {{{step}IdleCpuPercent:%}}")
    for run, row in (
        ("backup", "default backup under 16 writers | {limitedMebibytesPerSecond} MiB/s"),
        ("backup", "write rate kept meanwhile | {rateKeptPercent:%}"),
        ("backup", "share uploaded again after ten inserts | {tenInsertsPercent}%"),
        ("backup", "share uploaded again after 1% of the records changed at random | {changedRecordsPercent}%"),
        ("backup-buckets", "backup of {records} small records in {fewBuckets} buckets | {backupFewSeconds} s"),
        ("backup-buckets", "the same in {manyBuckets} buckets | {backupManySeconds} s"),
        ("backup-buckets", "export of those records in {fewBuckets} buckets | {exportFewSeconds} s"),
        ("backup-buckets", "the same in {manyBuckets} buckets | {exportManySeconds} s"),
    ):
        yield fill(result, f"{run}/etalon", row + " |")


def archive(result: Result) -> Rows:
    yield "measure | result"
    for row in (
        "share uploaded after 1% of the records changed at random | {archivedPercent}%",
        "puts of 100 B beside the archiver | {smallPutsPerSecond}/s",
        "time for a restore point right after them | {smallCatchUpSeconds} s",
        "puts of 1 KiB beside the archiver | {largePutsPerSecond}/s",
        "time for a restore point right after them | {largeCatchUpSeconds} s",
        "peak resident memory of the archiver | {archiverPeakBytes:MiB} MiB",
        "restore of the backup alone | {restoreMebibytesPerSecond} MiB/s",
        "restore with {changes} changes of 1 KiB, relative to that | {pointRestoreRatio} times",
        "its lowest round | {pointRestoreRatio:lowest} times",
        "its highest round | {pointRestoreRatio:highest} times",
    ):
        yield fill(result, "archive/etalon", row)


def large(result: Result) -> Rows:
    yield fill(result, "large/etalon", "{storeBytes:GB} GB in {memoryLimitBytes:MiB} MiB | result | write rate kept | idle CPU")
    for row in (
        "gets, one at a time | {coldGetsPerSecondAlone}/s | |",
        "gets, 64 in flight | {coldGetsPerSecond}/s | | {coldIdleCpuPercent:%}",
        "a single put, p50 | {idlePutP50Micros:ms} ms | |",
        "a single put beside those 64 gets, p50 | {busyPutP50Micros:ms} ms | |",
        "puts, 512 in flight | {maximumWritesPerSecond}/s | |",
        "a split under half that rate | {splitSeconds} s | {splitRateKeptPercent:%} | {splitIdleCpuPercent:%}",
        "a new replica under half that rate | {replicaMebibytesPerSecond} MiB/s | {replicaRateKeptPercent:%} | {replicaIdleCpuPercent:%}",
        "peak resident memory | {peakResidentBytes:MiB} MiB | |",
        "peak disk space of all storages | {peakDiskBytes:GB} GB | |",
    ):
        yield fill(result, "large/etalon", row)


def buckets(result: Result) -> Rows:
    yield "buckets | a new router learns all owners | router memory | storage memory | CPU per put"
    for count in (3000, 1000000):
        yield fill(
            result,
            f"buckets/etalon/{count}",
            "{buckets} | {seconds} s | {routerBytes:MiB} MiB | {storageBytes:MiB} MiB | {cpuMicrosPerPut} µs",
        )


def shards(result: Result) -> Rows:
    yield "shards of 5 replicas | time to create | CPU to create | CPU to restart | peak heap | largest object"
    cells = " | {createSeconds} s | {createCpuSeconds} s | {restartCpuSeconds} s | {heapMebibytes} MiB | {objectKibibytes} KiB"
    for count in result.runs:
        yield count + fill(result, count, cells)


BY_QUESTION: dict[str, Callable[[Result], Rows]] = {
    "resharding": resharding,
    "resharding-light": resharding_light,
    "resharding-peers": resharding_peers,
    "resharding-settings": resharding_settings,
    "calls": calls,
    "calls-peers": calls_peers,
    "go": go,
    "ycsb": ycsb,
    "changes": changes,
    "functions": functions,
    "operations": operations,
    "failover": failover,
    "backup": backup,
    "archive": archive,
    "large": large,
    "buckets": buckets,
    "shards": shards,
}

# The questions whose tables compare Etalon with other systems, or with itself in other settings. One round varies too much for that.
COMPARISONS = (
    "resharding-light",
    "resharding-peers",
    "resharding-settings",
    "calls-peers",
    "go",
    "ycsb",
    "changes",
    "functions",
    "buckets",
)
COMPARISON_ROUNDS = 3
