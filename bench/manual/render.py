#!/usr/bin/env python3
"""Writes the tables of docs/reference/benchmarks.md and other pages, and the README's plot, from bench/results.

It replaces the text between <!--bench:NAME--> and <!--/bench-->, and leaves the rest of each page alone.
"""

import argparse
import re
import sys
from collections.abc import Sequence
from pathlib import Path

import plot
import tables
from results import RESULTS, ROOT, BenchmarkError, Result, load

PAGES = ("README.md", "docs/reference/benchmarks.md", "docs/operate/scaling.md")
PLOT = "docs/resharding.svg"
BLOCK = re.compile(r"<!--bench:([\w-]+)-->\n.*?<!--/bench-->", re.DOTALL)


def markdown(rows: tables.Rows) -> str:
    header, *body = (f"| {row} |\n" for row in rows)
    return header + "|---" * (header.count("|") - 1) + "|\n" + "".join(body)


def table_of(question: str, result: Result) -> str:
    """Returns the question's command and table."""
    try:
        table = markdown(tables.BY_QUESTION[question](result))
    except KeyError as missing:
        raise BenchmarkError(f"the result of '{question}' lacks {missing}") from None
    rounds = min(map(result.rounds, result.runs))
    if question in tables.COMPARISONS and rounds < tables.COMPARISON_ROUNDS:
        raise BenchmarkError(f"'{question}' is a comparison, so it needs {tables.COMPARISON_ROUNDS} rounds, but has {rounds}")
    return f"    bench/manual/measure.py {question} --rounds={rounds}    # version {result.version}\n\n{table}"


def rendered_files(root: Path) -> dict[Path, str]:
    results = load(root / RESULTS)
    if missing := sorted(tables.BY_QUESTION.keys() - results.keys()):
        raise BenchmarkError(f"there is no result for: {' '.join(missing)}")
    blocks = {question: table_of(question, results[question]) for question in tables.BY_QUESTION}
    blocks["setup"] = tables.setup(results)
    blocks["headline"] = markdown(tables.headline(results))
    blocks["paces"] = markdown(tables.paces(results))
    pages = {root / page: (root / page).read_text(encoding="utf-8") for page in PAGES}
    if unmatched := blocks.keys() ^ {name for text in pages.values() for name in BLOCK.findall(text)}:
        raise BenchmarkError(f"these blocks are unknown or on no page: {' '.join(sorted(unmatched))}")
    timeline = results["resharding"].timeline
    if timeline is None:
        raise BenchmarkError("the result of 'resharding' lacks a timeline")
    return {root / PLOT: plot.svg(timeline)} | {
        path: BLOCK.sub(lambda block: f"<!--bench:{block[1]}-->\n\n{blocks[block[1]]}\n<!--/bench-->", text)
        for path, text in pages.items()
    }


def main(arguments: Sequence[str], root: Path = ROOT) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if a file is out of date")
    options = parser.parse_args(arguments)
    try:
        for path, text in rendered_files(root).items():
            if path.exists() and text == path.read_text(encoding="utf-8"):
                continue
            if options.check:
                raise BenchmarkError(f"{path} is out of date: run bench/manual/render.py")
            path.write_text(text, encoding="utf-8")
    except BenchmarkError as error:
        print(f"render: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
