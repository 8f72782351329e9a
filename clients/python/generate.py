#!/usr/bin/env python3
"""Writes src/etalon/_generated/ with Debian 12's protoc, whose output also loads in newer protobuf runtimes."""

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
OUTPUT = HERE / "src/etalon/_generated"
PROTO = HERE.parents[1] / "proto"
HEADER = "# Written by clients/python/generate.py.\n# ruff: noqa\n# mypy: ignore-errors\n"


def generate() -> dict[str, str]:
    """Returns the text of each generated file by its name."""
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(["protoc", f"-I{PROTO}", f"-I{HERE}", f"--python_out={directory}", f"--pyi_out={directory}",
                        "etalon/api/v1/store.proto", "status_details.proto"], check=True)
        return {path.name: HEADER + path.read_text() for path in Path(directory).rglob("*_pb2.py*")}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a file is out of date")
    check = parser.parse_args().check
    for name, text in generate().items():
        path = OUTPUT / name
        if not check:
            path.write_text(text)
        elif not path.exists() or path.read_text() != text:
            print(f"{path} is out of date: run clients/python/generate.py", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
