"""The committed result files: one for each question, with every round of every figure."""

import json
import re
import statistics
from dataclasses import asdict, dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
RESULTS = Path("bench/results")

Figures = dict[str, float]


class BenchmarkError(Exception):
    """A failure that is reported to the user without a traceback."""


@dataclass
class Timeline:
    """What the writers saw in one round of a move. The lists have an entry for each interval."""

    move_seconds: float
    # The middle of each interval. The move starts at 0.
    seconds: list[float] = field(default_factory=list)
    writes_per_second: list[float] = field(default_factory=list)
    longest_write_millis: list[float] = field(default_factory=list)


@dataclass
class Result:
    version: str
    machine: str
    # Maps a run's name and a figure's name to the value of each round.
    runs: dict[str, dict[str, list[float]]] = field(default_factory=dict)
    # That of the median round, if the question has a plot.
    timeline: Timeline | None = None

    def add_round(self, run: str, figures: Figures) -> None:
        for name, value in figures.items():
            self.runs.setdefault(run, {}).setdefault(name, []).append(round(value, 3))

    def rounds(self, run: str) -> int:
        return min(len(values) for values in self.runs[run].values())

    def medians(self, run: str) -> Figures:
        return {name: statistics.median(values) for name, values in self.runs[run].items()}

    def save(self, path: Path) -> None:
        fields = {name: value for name, value in asdict(self).items() if value is not None}
        # With one line for each figure, a diff shows what a new measurement changed.
        text = re.sub(r"\[[^\]]*\]", lambda values: json.dumps(json.loads(values[0])), json.dumps(fields, indent=1))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text + "\n", encoding="utf-8")


def read(path: Path) -> Result:
    fields = json.loads(path.read_text(encoding="utf-8"))
    if "timeline" in fields:
        fields["timeline"] = Timeline(**fields["timeline"])
    return Result(**fields)


def load(directory: Path) -> dict[str, Result]:
    """Returns the results by question. They must all be of one version.

    The questions about resharding must be of one kind of machine, and so must the others, because readers compare them.
    The tables of the change feed and of its archive have their own baselines, so they may be of any machine.
    """
    results = {path.stem: read(path) for path in sorted(directory.glob("*.json"))}
    versions = {result.version for result in results.values()}
    if len(versions) != 1:
        raise BenchmarkError(f"the results must be of one version, but are of {sorted(versions)}; measure all questions")
    for of_moves, group in ((True, "about resharding"), (False, "on other subjects than resharding")):
        names = results.keys() - {"changes", "archive"}
        machines = {results[name].machine for name in names if name.startswith("resharding") == of_moves}
        if len(machines) > 1:
            raise BenchmarkError(f"the results {group} must be of one machine, but are of {sorted(machines)}; measure them all")
    return results
