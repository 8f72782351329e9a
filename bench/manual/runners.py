"""Runs the benchmark programs and reduces their output to named figures."""

import json
import os
import re
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple

from results import ROOT, BenchmarkError, Figures, Timeline

TIMEOUT_SECONDS = 900
STOP_SECONDS = 30
INTERVAL_SECONDS = 0.5


class Run(NamedTuple):
    name: str
    figures: Figures
    timeline: Timeline | None = None


# One round of one or more runs.
Runs = Iterator[Run]


def output_of(*command: str | Path) -> str:
    # The system's temporary directory may be in memory, where a sync costs nothing.
    (ROOT / "build").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="measure-", dir=ROOT / "build", ignore_cleanup_errors=True) as data:
        environment = {**os.environ, "TMPDIR": data, "PATH": f"{os.environ['PATH']}:{ROOT}/build/peers/bin"}
        limited = ["timeout", "--foreground", f"--kill-after={STOP_SECONDS}", str(TIMEOUT_SECONDS), *command]
        done = subprocess.run(limited, env=environment, stdout=subprocess.PIPE, text=True, check=False)
    if done.returncode != 0:
        raise BenchmarkError(f"{command[0]} ended with code {done.returncode}\n{done.stdout}")
    return done.stdout


def figures_of(report: dict[str, Any]) -> Figures:
    """Returns the numbers in a result or a point of etalon-bench. A load with failed calls has no valid rate."""
    if report.get("errors"):
        raise BenchmarkError(f"calls failed: {report['errors']}")
    figures: Figures = {name: value for name, value in report.items() if type(value) in (int, float)}
    if "all" in report:
        figures = {name: figures[name] for name in ("idleCpuPercent", "retries")}
        figures |= {name: report["all"][name] for name in ("callsPerSecond", "p50Micros", "p99Micros")}
        figures |= {
            f"{part.split()[-1]}CpuMicros": cost for part, cost in report["cpuMicrosPerCall"].items() if part != "operator"
        }
    return figures


def timeline_of(report: dict[str, Any]) -> Timeline | None:
    """Merges the time slices in a move's result into intervals. Other results have no timeline."""
    if "callsTimeline" not in report:
        return None
    timeline = Timeline(round(report["seconds"], 3))
    length = report["sliceSeconds"]
    size = round(INTERVAL_SECONDS / length)
    for phase in ("Before", ""):
        calls, longest = report[f"callsTimeline{phase}"], report[f"timeline{phase}"]
        # The load ends within its last slice, so that slice would lower the rate.
        whole = len(calls) - 1
        origin = whole if phase == "Before" else 0
        # The last interval also takes the slices that do not fill another.
        starts = range(0, whole - size + 1, size)
        for start in starts:
            last = start == starts[-1]
            end = whole if last else start + size
            timeline.seconds.append(round(((start + end) / 2 - origin) * length, 3))
            timeline.writes_per_second.append(round(sum(calls[start:end]) / ((end - start) * length)))
            timeline.longest_write_millis.append(round(max(longest[start : None if last else end]), 1))
    return timeline


def figures_in(text: str, *patterns: str) -> Figures:
    """Finds each regular expression in the text. <name> stands for a figure, and # for a number to skip."""
    figures: Figures = {}
    for pattern in patterns:
        found = re.search(re.sub(r"<(\w+)>", r"(?P<\1>#)", pattern).replace("#", r"[\d.]+"), text)
        if not found:
            raise BenchmarkError(f"the output lacks '{pattern}':\n{text}")
        figures |= {name: float(value) for name, value in found.groupdict().items()}
    return figures


@dataclass
class Runner:
    programs: Path
    dev_build: Path
    scenarios: Path = ROOT / "bench/scenarios/manual"

    def version(self) -> str:
        return output_of(self.programs / "etalon-storage", "--version").split()[1]

    def scenario(self, *names: str) -> Runs:
        """Measures Etalon and every peer of each scenario. A missing peer is an error."""
        bench = self.programs / "etalon-bench"
        for name in names:
            path = self.scenarios / f"{name}.yaml"
            for system in output_of(bench, "systems", path).split():
                report = json.loads(output_of(bench, "run", path, "--system", system, "--bin-dir", self.programs))
                machine = {figure: report["machine"][figure] for figure in ("fdatasyncP50Micros", "standstillMillis")}
                yield Run(f"{name}/{system}", figures_of(report["result"]) | machine, timeline_of(report["result"]))
                for point in report["result"].get("points", []):
                    yield Run(f"{name}/{system}/{point.get('name') or point['buckets']}", figures_of(point))

    def go_client(self, part: str, seconds: int = 2) -> Runs:
        options = ("--only", part, "--rounds=1", f"--seconds={seconds}", "--json")
        output = output_of(ROOT / "bench/clients", "--bin", self.programs, *options)
        for load in map(json.loads, output.splitlines()):
            yield Run(load["name"], figures_of(load))

    def failover(self) -> Runs:
        output = output_of(self.dev_build / "tests/chaos/failover", "--times=1").replace("|", "")
        for fault in ("the process is killed", "the machine is cut off", "the disk hangs"):
            yield Run(fault, figures_in(output, f"{fault} +1 +<seconds>"))

    def shards(self) -> Runs:
        for count in ("128", "256"):
            yield Run(
                count,
                figures_in(
                    output_of(self.dev_build / "sim/operator/shards_bench", count),
                    "create +<createSeconds> +# +<createCpuSeconds>",
                    "restart +# +# +<restartCpuSeconds>",
                    "peak heap: <heapMebibytes> MiB",
                    "largest object: <objectKibibytes> KiB",
                ),
            )
