#!/usr/bin/env python3
"""Runs clang-tidy, ruff, mypy, shellcheck, go vet and clippy on the files that were added after the first release.

This script builds and installs nothing; './test lint' does that first. Exit codes: 0 no findings, 1 findings or a linter that
could not run, 2 bad usage, 3 the checkout has no history to find the new files in.
"""

import argparse
import os
import re
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

from clang_tidy import ClangTidy
from new_files import NoHistoryError, added_since, language_of

ROOT = Path(__file__).resolve().parents[2]
PYTHON_TOOLS = ROOT / "build/venv/bin"
FIRST_RELEASE = "4027816d4782d5136e84feb2159f835cefd74d3a"
EXIT_NO_HISTORY = 3
# These files are checked only when they are named, because compiling go-ycsb and the clients of its peers takes 40 s.
ON_REQUEST = "bench/go"


def run(directory: Path, *command: str | Path) -> str:
    """Returns the output of a command that failed, or an empty string."""
    result = subprocess.run(command, cwd=directory, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return "" if result.returncode == 0 else result.stdout or f"{command[0]} ended with code {result.returncode}\n"


def grouped(paths: Sequence[Path], key: Callable[[Path], Path]) -> dict[Path, list[Path]]:
    groups: dict[Path, list[Path]] = {}
    for path in paths:
        groups.setdefault(key(path), []).append(path)
    return groups


def findings_in(paths: Sequence[Path], directory: Path, output: str) -> str:
    """Filters the output of a linter that checks whole packages. A failure that is not a finding is kept whole."""
    located = list(re.finditer(r"^(?:vet: )?([^\s:]+):\d+:\d+: .*\n?", output, re.MULTILINE))
    if not located:
        return output
    return "".join(match[0] for match in located if (directory / match[1]).resolve() in paths)


class Linters:
    """Each method returns the findings in the given files, or an empty string."""

    def __init__(self, root: Path, build: Path) -> None:
        self._root = root
        self._build = build
        self._cache = root / "build/lint"

    def clang_tidy(self, paths: Sequence[Path]) -> str:
        return ClangTidy(self._root, self._build, self._cache / "clang-tidy", paths).run()

    def ruff(self, paths: Sequence[Path]) -> str:
        options = (f"--config={ROOT}/scripts/lint/ruff.toml", "--no-cache", "--output-format=concise")
        return run(self._root, PYTHON_TOOLS / "ruff", "check", *options, *paths)

    def mypy(self, paths: Sequence[Path]) -> str:
        # Scripts import their siblings, and the same module name may occur in several directories.
        options = (f"--config-file={ROOT}/scripts/lint/mypy.ini", f"--cache-dir={self._cache}/mypy")
        groups = grouped(paths, lambda path: path.parent)
        return "".join(run(self._root, PYTHON_TOOLS / "mypy", *options, *group) for group in groups.values())

    def shellcheck(self, paths: Sequence[Path]) -> str:
        return run(self._root, "shellcheck", "--external-sources", "--format=gcc", *paths)

    def go_vet(self, paths: Sequence[Path]) -> str:
        go = os.environ.get("ETALON_GO", "go")
        findings = ""
        for package, group in grouped(paths, lambda path: path.parent).items():
            # Without its build tag, a file would be skipped silently.
            tags = [tag for path in group for tag in re.findall(r"^//go:build (\w+)$", path.read_text(), re.MULTILINE)]
            findings += findings_in(group, package, run(package, go, "vet", f"-tags={','.join(tags)}", "."))
        return findings

    def clippy(self, paths: Sequence[Path]) -> str:
        def crate_of(path: Path) -> Path:
            return next((parent for parent in path.parents if (parent / "Cargo.toml").exists()), path.parent)

        findings = ""
        for crate, group in grouped(paths, crate_of).items():
            # Warnings stay warnings: an error in an old file of the library would keep its tests from being checked.
            command = [os.environ.get("CARGO", "cargo"), "clippy", "--quiet", "--all-targets", "--message-format=short"]
            command += [f"--target-dir={self._cache}/cargo", "--", "--cap-lints=warn"]
            result = subprocess.run(command, cwd=crate, capture_output=True, text=True, check=False)
            if result.returncode != 0:
                findings += result.stderr or f"cargo ended with code {result.returncode}\n"
            elif re.search(r"\.rs:\d+:\d+: ", result.stderr):
                findings += findings_in(group, crate, result.stderr)
        return findings


def is_test(root: Path, path: Path) -> bool:
    return "tests" in path.relative_to(root).parts or path.stem.endswith("_test")


def lint(root: Path, build: Path, paths: Sequence[Path]) -> bool:
    """Prints the findings and a line for each linter. Returns whether there were none."""

    def written_in(language: str) -> list[Path]:
        return [path for path in paths if language_of(path) == language]

    linters = Linters(root, build)
    clean = True
    for name, linter, files in (
        ("ruff", linters.ruff, written_in("python")),
        ("mypy", linters.mypy, [path for path in written_in("python") if not is_test(root, path)]),
        ("shellcheck", linters.shellcheck, written_in("shell")),
        ("go vet", linters.go_vet, written_in("go")),
        ("clippy", linters.clippy, written_in("rust")),
        ("clang-tidy", linters.clang_tidy, written_in("c++")),
    ):
        if not files:
            continue
        try:
            findings = linter(files)
        except FileNotFoundError as error:
            findings = f"{error.filename} is missing: run './test lint' to install the linters and configure the build\n"
        print(f"{findings}{name}: {'FAILED' if findings else 'ok'} (files: {len(files)})", flush=True)
        clean = clean and not findings
    return clean


def main(arguments: Sequence[str], root: Path = ROOT) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, help="check these files instead, whatever their age")
    parser.add_argument("--with-new", action="store_true", help="check the new files in addition to the named ones")
    parser.add_argument("--build", type=Path, default=root / "build/dev", help="the build directory (default: build/dev)")
    parser.add_argument("--since", default=FIRST_RELEASE, metavar="COMMIT", help="default: the first release")
    parser.add_argument("--list", action="store_true", help="print the language and name of each file, and check nothing")
    options = parser.parse_args(arguments)
    try:
        paths = [path.resolve() for path in options.files]
        if options.with_new or not paths:
            new = (path for path in added_since(root, options.since) if not path.is_relative_to(root / ON_REQUEST))
            paths = sorted({*paths, *new})
    except NoHistoryError as error:
        print(f"lint: {error}", file=sys.stderr)
        return EXIT_NO_HISTORY
    for path in paths:
        if not path.is_file() or not path.is_relative_to(root):
            parser.error(f"{path} is not a file of this repository")
    if options.list:
        for path in paths:
            print(language_of(path) or "other", path.relative_to(root))
        return 0
    return 0 if lint(root, options.build.resolve(), paths) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
