#!/usr/bin/env python3
"""With cmake/precompile.py, ccache never returns an outdated precompiled header, or an object that was made from one."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

PRECOMPILE = Path(__file__).resolve().parents[2] / "cmake/precompile.py"


@unittest.skipUnless(shutil.which("ccache"), "the build works without ccache")
class PrecompileTest(unittest.TestCase):
    def test_a_changed_header_reaches_the_program(self) -> None:
        self.check_changes()

    @unittest.skipUnless(shutil.which("clang++-22"), "the build works without clang")
    def test_a_changed_header_reaches_a_test_that_clang_compiles(self) -> None:
        self.check_changes(("env", "CCACHE_COMPILER=clang++-22", "CCACHE_DEPEND=1"), ("env", "CCACHE_DISABLE=1"))

    def check_changes(self, launcher: tuple[str, ...] = (), header_launcher: tuple[str, ...] = ()) -> None:
        root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        # These are the settings of cmake/EtalonSetup.cmake, with a private cache that also accepts files written just now.
        environment = {
            "PATH": os.environ["PATH"],
            "CCACHE_DIR": str(root / "cache"),
            "CCACHE_BASEDIR": str(root),
            "CCACHE_NOHASHDIR": "1",
            "CCACHE_PCH_EXTSUM": "1",
            "CCACHE_SLOPPINESS": "pch_defines,time_macros,include_file_ctime,include_file_mtime",
        }

        def run(*command: str | Path) -> str:
            return subprocess.check_output(command, cwd=root, env=environment, text=True, timeout=120)

        (root / "pch.hxx").write_text('#include "value.h"\n')
        (root / "pch.cxx").write_text("")
        (root / "main.cc").write_text('int main() { __builtin_printf("%d", kValue); }\n')
        compiler = (*launcher, "ccache", "g++", "-fpch-preprocess", "-Winvalid-pch", "-include", root / "pch.hxx", "-MD", "-MF", "deps")
        # The header changes twice from the same state, so a key that is made of the old file would hit.
        for value in ("1", "2", "1", "3"):
            (root / "value.h").write_text(f"constexpr int kValue = {value};\n")
            run(PRECOMPILE, *header_launcher, *compiler, "-x", "c++-header", "-o", "pch.hxx.gch", "-c", "pch.cxx")
            run(*compiler, "-o", "main.o", "-c", "main.cc")
            run("g++", "-o", "main", "main.o")
            self.assertEqual(run(root / "main"), value)


if __name__ == "__main__":
    unittest.main()
