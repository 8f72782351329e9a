"""Runs clang-tidy on single sources and headers of a build that compiles its sources in batches.

Most of clang-tidy's time goes into parsing library headers. Sources that use the same libraries are therefore concatenated and
checked as one unit. Including them, as the build does, would disable the checks that apply only to the main file. A clean
result is cached under a hash of its inputs.
"""

import bisect
import concurrent.futures
import hashlib
import json
import os
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterable, Sequence
from pathlib import Path

PROGRAM = "clang-tidy-22"
UNITS = (
    ("src/common", "src/env", "src/placement", "src/engine", "src/storage", "src/backup"),
    ("operator", "src/kube", "src/security", "tests/sim", "tests/fuzz"),
    ("clients", "examples"),
)
ENTRY_POINT = re.compile(r"\bint (main|LLVMFuzzerTestOneInput)\(")
INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.MULTILINE)
COMPILE_ERROR = re.compile(r"^([^\s:]+):\d+:\d+: error: .*\[clang-diagnostic-error\]$", re.MULTILINE)


def parser_flags(command: str) -> tuple[str, ...]:
    """Drops warnings, code generation options and precompiled headers, which are specific to the compiler."""
    flags = []
    words = iter(shlex.split(command))
    for word in words:
        if word == "-isystem":
            flags.append(word + next(words))
        elif word.startswith(("-D", "-U", "-I", "-std=")):
            flags.append(word)
    return tuple(flags)


def unit_of(path: Path) -> int:
    """The index of the file's entry in UNITS, or -1 for the unit of all other files."""
    return next((index for index, folders in enumerate(UNITS) if any(map(path.is_relative_to, folders))), -1)


class Build:
    """Maps the files of the source tree to their flags in a configured build directory."""

    def __init__(self, root: Path, directory: Path) -> None:
        self._root = root
        self._include_roots = (root / "src", root, root / "tests")
        self._generated = directory / "generated"
        # By itself, clang takes the standard library of the distribution's GCC, which may be too old.
        libgcc = subprocess.run(["g++", "-print-libgcc-file-name"], capture_output=True, text=True, check=True).stdout
        self._standard_library = f"--gcc-install-dir={Path(libgcc).parent}"
        self._flags: dict[Path, tuple[str, ...]] = {}
        for entry in json.loads((directory / "compile_commands.json").read_text()):
            source = Path(entry["file"])
            # A generated source is a batch, or the check that a header compiles alone.
            generated = source.is_relative_to(directory) and source.suffix == ".cc" and source.exists()
            for path in self._includes(source) if generated else [source]:
                self._flags.setdefault(path, parser_flags(entry["command"]))

    def flags_for(self, paths: Iterable[Path]) -> list[str]:
        """The union of the files' flags. One that this build does not compile, such as a fuzz target, adds none."""
        flags = ["-std=c++23", self._standard_library, "-Wno-cpp"]
        flags += [*(f"-I{path}" for path in self._include_roots), f"-isystem{self._generated}"]
        for path in paths:
            flags += self._flags.get(path) or self._flags.get(path.with_suffix(".cc"), ())
        return list(dict.fromkeys(flags))

    def with_includes(self, paths: Iterable[Path]) -> set[Path]:
        """The files and all project and generated headers that they include, directly or not."""
        found: set[Path] = set()
        pending = list(paths)
        while pending:
            path = pending.pop()
            if path not in found:
                found.add(path)
                pending += self._includes(path)
        return found

    def _includes(self, path: Path) -> list[Path]:
        names = INCLUDE.findall(path.read_text())
        # The C++ client also builds outside this tree, so it has an include path of its own.
        bases = (*self._include_roots, self._generated, *(self._root / "clients/cpp" / part for part in ("include", "src", "test")))
        return [(base / name).resolve() for name in names for base in bases if (base / name).is_file()]


class ClangTidy:
    """Reports findings in the given files only, and none in other headers that they include."""

    def __init__(self, root: Path, build_directory: Path, cache: Path, paths: Sequence[Path]) -> None:
        self._root = root
        self._build = Build(root, build_directory)
        self._cache = cache
        self._paths = set(paths)
        self._version = subprocess.run([PROGRAM, "--version"], capture_output=True, text=True, check=True).stdout

    def run(self) -> str:
        """Returns the findings, or an empty string if there are none."""
        self._cache.mkdir(parents=True, exist_ok=True)
        jobs = int(os.environ.get("ETALON_JOBS") or len(os.sched_getaffinity(0)))
        with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
            return "".join(pool.map(self._check_unit, self._units()))

    def _units(self) -> list[list[Path]]:
        sources = sorted(path for path in self._paths if path.suffix != ".h")
        units: dict[int, list[Path]] = {}
        for path in sources + sorted(self._paths - self._build.with_includes(sources)):
            units.setdefault(unit_of(path.relative_to(self._root)), []).append(path)
        return list(units.values())

    def _check_unit(self, unit: list[Path]) -> str:
        inputs = sorted(self._build.with_includes(unit))
        headers = "|".join(re.escape(str(path)) for path in inputs if path in self._paths and path.suffix == ".h")
        config = self._root / ".clang-tidy"
        options = ["--quiet", f"--config-file={config}", f"--header-filter=^({headers or 'none'})$"]
        flags = self._build.flags_for(unit)

        digest = hashlib.sha256(repr((self._version, options, flags, unit, inputs)).encode())
        for path in (Path(__file__), config, *inputs):
            digest.update(hashlib.sha256(path.read_bytes()).digest())
        passed = self._cache / digest.hexdigest()
        if passed.exists():
            return ""

        findings = self._invoke(unit, options, flags)
        errors = {self._root / name for name in COMPILE_ERROR.findall(findings)}
        if errors and len(unit) > 1:
            # Sources that the build never compiles together may define the same name.
            apart = [path for path in unit if path in errors]
            if len(apart) in (0, len(unit)):
                apart = unit[len(unit) // 2 :]
            findings = self._check_unit([path for path in unit if path not in apart]) + self._check_unit(apart)
            if not findings:
                names = ", ".join(sorted(os.path.relpath(path, self._root) for path in errors))
                print(f"clang-tidy checked a unit twice. To save that time, rename what another source also defines in: {names}")
        if not findings:
            passed.touch()
        return findings

    def _invoke(self, unit: list[Path], options: list[str], flags: list[str]) -> str:
        text, first_lines = concatenate(unit)
        with tempfile.NamedTemporaryFile("w", suffix=".cc", dir=self._cache) as joined:
            joined.write(text)
            joined.flush()
            result = subprocess.run([PROGRAM, *options, joined.name, "--", *flags], capture_output=True, text=True, check=False)
        if result.returncode == 0:
            return ""

        def original_location(match: re.Match[str]) -> str:
            line = int(match[1])
            index = bisect.bisect_right(first_lines, line) - 1
            return f"{unit[index]}:{line - first_lines[index] + 1}"

        output = result.stdout or f"{PROGRAM} failed on {unit[0]} with code {result.returncode}:\n{result.stderr}"
        return re.sub(re.escape(joined.name) + r":(\d+)", original_location, output).replace(f"{self._root}/", "")


def concatenate(unit: Sequence[Path]) -> tuple[str, list[int]]:
    """Returns one source for all the files, and the line at which each of them starts."""
    text = ""
    first_lines = []
    for path in unit:
        first_lines.append(text.count("\n") + 1)
        source = f'#include "{path}"' if path.suffix == ".h" else path.read_text()
        # A unit may hold several programs.
        text += ENTRY_POINT.sub(rf"int \1_{len(first_lines)}(", source) + "\n"
    return text, first_lines
