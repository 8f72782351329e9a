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
class Result:
    version: str
    machine: str
    # Maps a run's name and a figure's name to the value of each round.
    runs: dict[str, dict[str, list[float]]] = field(default_factory=dict)

    def add_round(self, run: str, figures: Figures) -> None:
        for name, value in figures.items():
            self.runs.setdefault(run, {}).setdefault(name, []).append(round(value, 3))

    def rounds(self, run: str) -> int:
        return min(len(values) for values in self.runs[run].values())

    def medians(self, run: str) -> Figures:
        return {name: statistics.median(values) for name, values in self.runs[run].items()}

    def save(self, path: Path) -> None:
        # With one line for each figure, a diff shows what a new measurement changed.
        text = re.sub(r"\[[^\]]*\]", lambda values: json.dumps(json.loads(values[0])), json.dumps(asdict(self), indent=1))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text + "\n", encoding="utf-8")


def load(directory: Path) -> dict[str, Result]:
    """Returns the results by question. They must all be of one version and one kind of machine."""
    results = {path.stem: Result(**json.loads(path.read_text(encoding="utf-8"))) for path in sorted(directory.glob("*.json"))}
    setups = {f"{result.version} on {result.machine}" for result in results.values()}
    if len(setups) != 1:
        raise BenchmarkError(
            f"the results must be of one version and machine, but are of {sorted(setups)}; measure all questions"
        )
    return results
