#!/usr/bin/env python3
"""Runs a compiler; if it makes a precompiled header, leaves a checksum of all that went into it beside it.

    cmake/precompile.py COMPILER ARGUMENT...

A precompiled header holds paths and addresses, so two clones never have the same. ccache takes X.gch.sum in its place if
CCACHE_PCH_EXTSUM is set, and then finds what another clone has compiled.
"""

import hashlib
import pathlib
import re
import subprocess
import sys

command = sys.argv[1:]
output = command[command.index("-o") + 1] if "-o" in command else ""
if output.endswith(".gch"):
    # ccache's preprocessor run would read the old file in place of the headers, and miss their changes.
    pathlib.Path(output).unlink(missing_ok=True)
code = subprocess.run(command, check=False).returncode
if code == 0 and output.endswith(".gch"):
    depfile = pathlib.Path(command[command.index("-MF") + 1]).read_text(encoding="utf-8")
    files = re.sub(r"\\\n", " ", depfile).split(":", 1)[1].split()
    total = hashlib.sha256()
    for file in files:
        total.update(hashlib.sha256(pathlib.Path(file).read_bytes()).digest())
    pathlib.Path(output + ".sum").write_text(total.hexdigest() + "\n", encoding="utf-8")
sys.exit(code)
