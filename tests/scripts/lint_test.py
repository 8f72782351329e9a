#!/usr/bin/env python3
"""scripts/lint/ reports a planted fault of each language in new files, and ignores old and moved files."""

import contextlib
import io
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts/lint"))

import lint

BAD_HEADER = "#pragma once\ninline double NAME(int a) { return 1.0 + a / 2; }\n"
BAD_SHELL = "#!/bin/sh\necho $1\n"
BAD_GO = "package p\n\nfunc NAME(a int) int {\n\ta = a\n\treturn a\n}\n"
BAD_RUST = "pub fn NAME(a: u32) -> bool {\n    a == a\n}\n"


def has_clippy():
    command = [os.environ.get("CARGO", "cargo"), "clippy", "--version"]
    return shutil.which(command[0]) and subprocess.run(command, capture_output=True, check=False).returncode == 0


class LintTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        shutil.copy(ROOT / ".clang-tidy", self.root)
        self.write(".gitignore", "/build/\n")
        self.write("common/old.h", BAD_HEADER.replace("NAME", "Old"))
        self.write("old.sh", BAD_SHELL)
        self.write("old.py", "import os\n\n\ndef untyped(a):\n    return a\n")
        self.write("go/go.mod", "module example\n\ngo 1.27\n")
        self.write("go/old.go", BAD_GO.replace("NAME", "Old"))
        self.write("rust/Cargo.toml", '[package]\nname = "a"\nversion = "0.1.0"\nedition = "2024"\n')
        self.write("rust/src/lib.rs", BAD_RUST.replace("NAME", "old"))
        self.git("init")
        self.commit()
        self.git("tag", "released")

        batch = self.write("build/dev/batches/a_0.cc", '#include "common/a.cc"\n#include "common/b.cc"\n')
        command = f"c++ -DOF_TARGET=1 -I{self.root} -std=c++23 -Wno-restrict -Werror -o CMakeFiles/a.dir/a_0.cc.o -c {batch}"
        self.write("build/dev/compile_commands.json", json.dumps([{"command": command, "file": str(batch)}]))

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def git(self, *arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        subprocess.run(["git", "-C", self.root, *identity, *arguments], capture_output=True, check=True)

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-m", "change")

    def expect(self, code, *patterns, arguments=()):
        output = io.StringIO()
        with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            result = lint.main(["--since", "released", *arguments], self.root)
        self.assertEqual(result, code, output.getvalue())
        for pattern in patterns:
            self.assertRegex(output.getvalue(), pattern)
        return output.getvalue()

    def test_moved_files_are_old_and_named_files_are_checked(self):
        self.git("mv", "old.sh", "common/moved.sh")
        self.commit()
        self.expect(0)
        self.write("common/moved.sh", "#!/bin/bash\nls $2 # Nothing is left of the old text.\n")
        self.expect(0)
        self.expect(1, "moved.sh:2:.*SC2086", arguments=[str(self.root / "common/moved.sh")])

    def test_named_files_together_with_the_new_ones(self):
        self.write("new.sh", BAD_SHELL)
        self.expect(1, "old.sh:2:", "new.sh:2:", arguments=["--with-new", str(self.root / "old.sh")])

    def test_a_checkout_without_the_release_is_reported(self):
        self.git("tag", "-d", "released")
        self.expect(3, "git fetch --unshallow")
        shutil.rmtree(self.root / ".git")
        self.expect(3, "source archive")

    def test_shell_script_without_a_suffix(self):
        self.write("tests/long/soak", BAD_SHELL)
        self.expect(1, "soak:2:.*SC2086")

    def test_python_tests_need_ruff_but_no_types(self):
        self.write("tests/check.py", "def untyped(a):\n    return a\n")
        self.expect(0, "ruff: ok")
        self.write("tests/check.py", "import os\n")
        self.write("tool", "#!/usr/bin/env python3\ndef untyped(a):\n    return a\n")
        self.expect(1, "check.py:1:.*F401", "tool:2:.*no-untyped-def")

    def test_go(self):
        self.write("go/new.go", "package p\n")
        self.expect(0, "go vet: ok")
        self.write("go/new.go", BAD_GO.replace("NAME", "New"))
        self.assertNotIn("old.go", self.expect(1, "new.go:4:.*self-assignment"))
        self.write("go/new.go", "//go:build slow\n\n" + BAD_GO.replace("NAME", "New"))
        self.expect(1, "new.go:6:.*self-assignment")

    @unittest.skipUnless(has_clippy(), "clippy is installed only when there are new Rust files")
    def test_rust(self):
        self.write("rust/tests/new.rs", "#[test]\nfn passes() {}\n")
        self.expect(0, "clippy: ok")
        self.write("rust/tests/new.rs", BAD_RUST.replace("NAME", "new"))
        self.assertNotIn("lib.rs", self.expect(1, "new.rs:2:.*equal expressions"))

    def test_cpp_sources_of_a_batch(self):
        self.write("common/a.cc", '#include "common/old.h"\nint A() { return OF_TARGET; }\n')
        self.write("common/b.cc", "int B() { return OF_TARGET; }\n")
        self.expect(0, "clang-tidy: ok")
        # This check applies only to the main file.
        self.write("common/b.cc", "namespace n { int B(); }\nusing n::B;\n")
        self.expect(1, "common/b.cc:2:.*misc-unused-using-decls")

    def test_cpp_sources_that_define_the_same_name(self):
        for name in ("common/a.cc", "common/b.cc"):
            self.write(name, "static int Local() { return 1; }\n")
        self.expect(0, "clang-tidy: ok", "checked a unit twice.*: common/b.cc")
        self.write("common/b.cc", "static int Local() { return undeclared; }\n")
        self.assertNotIn("redefinition", self.expect(1, "common/b.cc:1:.*undeclared"))

    def test_cpp_headers_with_and_without_a_source(self):
        self.write("common/a.cc", '#include "tests/used.h"\n')
        self.write("tests/used.h", "#pragma once\n")
        self.expect(0, "clang-tidy: ok")
        self.write("tests/used.h", BAD_HEADER.replace("NAME", "Used"))
        self.write("tests/alone.h", BAD_HEADER.replace("NAME", "Alone"))
        self.expect(1, "used.h:2:.*bugprone-integer-division", "alone.h:2:.*bugprone-integer-division")


if __name__ == "__main__":
    unittest.main()
