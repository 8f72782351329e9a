"""Finds the files that were added after a commit, and their languages."""

import re
import subprocess
from pathlib import Path

SUFFIXES = {".cc": "c++", ".h": "c++", ".py": "python", ".sh": "shell", ".go": "go", ".rs": "rust"}
INTERPRETERS = {"python": rb"#!.*\bpython", "shell": rb"#!.*\b(ba|da)?sh\b"}


class NoHistoryError(Exception):
    """The checkout cannot tell new files from old ones."""


def git(root: Path, *arguments: str) -> list[str]:
    """Returns the NUL-separated output of a git command."""
    output = subprocess.run(["git", "-C", root, *arguments], capture_output=True, text=True, check=True).stdout
    return [item for item in output.split("\0") if item]


def current_names(root: Path, commit: str) -> set[str]:
    """Follows the files of `commit` through each later rename, so a file that was moved and then rewritten stays old."""
    names = set(git(root, "ls-tree", "-z", "-r", "--name-only", commit))
    options = ("-z", "--reverse", "--format=", "--name-status", "--find-renames", "-l0", "--diff-filter=R")
    renames = git(root, "log", *options, f"{commit}..HEAD")
    for source, destination in zip(renames[1::3], renames[2::3], strict=True):
        if source in names:
            names.add(destination)
    return names


def added_since(root: Path, commit: str) -> list[Path]:
    """Includes uncommitted and untracked files. A file that git recognizes as moved is not new."""
    try:
        git(root, "cat-file", "-e", commit + "^{commit}")
    except subprocess.CalledProcessError as error:
        raise NoHistoryError(
            f"cannot tell which files are new: this checkout lacks commit {commit[:7]}. In a shallow clone, run "
            "'git fetch --unshallow'. In a source archive, name the files to check."
        ) from error
    added = git(root, "diff", "-z", "--name-only", "--find-renames", "-l0", "--diff-filter=A", commit, "--")
    untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard")
    new = {*added, *untracked} - current_names(root, commit)
    return sorted(root / name for name in new if (root / name).is_file())


def language_of(path: Path) -> str | None:
    """By the suffix, or by the interpreter line of a script."""
    if path.suffix in SUFFIXES:
        return SUFFIXES[path.suffix]
    with path.open("rb") as file:
        first_line = file.readline(200)
    return next((language for language, pattern in INTERPRETERS.items() if re.match(pattern, first_line)), None)
