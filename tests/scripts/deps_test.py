#!/usr/bin/env python3
"""scripts/deps.sh checks and selects tools. Stand-ins print the versions, and nothing is installed."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TOOLS = {
    "c++": "x86_64-conda-linux-gnu-c++ (conda-forge gcc 16.1.0-7) 16.1.0",
    "g++": "x86_64-conda-linux-gnu-g++ (conda-forge gcc 16.1.0-7) 16.1.0",
    "cmake": "cmake version 4.4.0",
    "ninja": "1.11.1",
    "python3": "Python 3.15.0",
    "protoc": "libprotoc 3.21.12",
    "cargo": "cargo 1.100.0 (d73d2caf9 2026-11-05)",
    "rustc": "rustc 1.100.0 (4d91de4e4 2026-11-25) (built from a source tarball)",
}
OLD_RUST = {"cargo": "cargo 1.99.0", "rustc": "rustc 1.99.0"}


class DepsTest(unittest.TestCase):
    def setUp(self):
        self.bin = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("bash", "cat", "chmod", "ln", "mkdir", "rm", "sed", "sort", "timeout", "touch"):
            (self.bin / name).symlink_to(shutil.which(name))
        self.tools(TOOLS)
        self.libraries(protobuf="3.21.12", rocksdb="7.8.3", absl_base="20220623")

    def script(self, name, body):
        (self.bin / name).write_text(f"#!/bin/sh\n{body}\n")
        (self.bin / name).chmod(0o755)

    def tools(self, outputs):
        for name, output in outputs.items():
            self.script(name, f"echo '{output}'")

    def libraries(self, **versions):
        cases = "".join(f"{name}) echo {version};; " for name, version in versions.items())
        self.script("pkg-config", f"case $2 in {cases} *) exit 1;; esac")

    def shell(self, command, status=0, **variables):
        prelude = "set -euo pipefail; . scripts/deps.sh\n"
        done = subprocess.run([self.bin / "bash", "--norc", "-c", prelude + command], cwd=ROOT, text=True, check=False,
                              env={"PATH": self.bin, "HOME": self.bin, "ETALON_TOOLS": self.bin / "tools", **variables},
                              capture_output=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout + done.stderr

    def check(self, status=0, **variables):
        return self.shell("etalon_check_versions", status, **variables)

    def test_the_oldest_versions_pass(self):
        self.assertEqual(self.check(), "")

    def test_newer_versions_pass(self):
        self.tools({"cmake": "cmake version 5.0.0-rc1", "cargo": "cargo 1.101.0-nightly", "protoc": "libprotoc 25.1",
                    "ninja": "1.13.0.git.kitware.jobserver-pipe-1", "c++": "c++ (GCC) 17.0.1 20270113"})
        self.libraries(protobuf="25.1.0", rocksdb="10.10.1")
        self.assertEqual(self.check(), "")

    def test_all_problems_are_reported_at_once(self):
        self.tools({"c++": "c++ (GCC) 11.4.1 20231218 (Red Hat 11.4.1-3)", "python3": "Python 3.9.2", **OLD_RUST})
        (self.bin / "ninja").unlink()
        self.libraries(rocksdb="6.11.4", absl_base="20210324")
        self.assertEqual([line.strip() for line in self.check(1).splitlines() if line.startswith(" ")], [
            "c++ is version 11.4.1; 16 or newer is needed",
            "ninja is missing or does not run; version 1.11 or newer is needed",
            "python3 is version 3.9.2; 3.15 or newer is needed",
            "cargo is version 1.99.0; 1.100 or newer is needed",
            "rustc is version 1.99.0; 1.100 or newer is needed",
            "the library rocksdb is version 6.11.4; 7.8 or newer is needed",
            "the library absl_base is version 20210324; 20220623 or newer is needed",
        ])
        self.assertEqual(self.check(ETALON_SKIP_VERSION_CHECK="1"), "")

    def test_the_selected_tools_are_checked(self):
        self.tools({"other-c++": "Debian clang version 13.0.1-11+b2", "other-cargo": "cargo 1.63.0"})
        output = self.check(1, CXX="other-c++ -pipe", CARGO="other-cargo")
        self.assertIn("other-c++ -pipe is version 13.0.1; 22 or newer", output)
        self.assertIn("other-cargo is version 1.63.0", output)

    def test_protoc_must_match_its_library(self):
        self.tools({"protoc": "libprotoc 29.3"})
        self.assertIn(f"{self.bin}/protoc is version 29.3, but the protobuf library is 3.21.12", self.check(1))

    def test_an_untested_rocksdb_is_only_a_warning(self):
        self.libraries(rocksdb="11.0.4")
        self.assertIn("RocksDB 11.0.4 is untested", self.check())

    def test_all_old_compilers_are_named_when_nothing_can_install_them(self):
        self.tools({"g++": "g++ (Debian 12.2.0-14+deb12u1) 12.2.0", "cmake": "cmake version 3.25.1"})
        output = self.shell("etalon_install_compilers", 1)
        self.assertIn("g++ is version 12.2.0; 16 or newer is needed. Put it on the PATH, or install micromamba", output)
        self.assertIn("cmake is version 3.25.1; 4.4 or newer is needed", output)
        self.assertEqual(self.shell("etalon_install_compilers", ETALON_SKIP_VERSION_CHECK="1"), "")

    def test_an_old_tool_is_installed_once_and_hides_no_other(self):
        self.tools({"cmake": "cmake version 3.25.1", "new": "cmake version 4.4.4"})
        self.script("micromamba", 'echo "$9"; mkdir -p "$5/bin"; for name in cmake protoc; do ln -s "$HOME/new" "$5/bin/$name"; done')
        command = "etalon_install_compilers; etalon_check_versions; cmake --version; protoc --version"
        selected = "cmake version 4.4.4\nlibprotoc 3.21.12\n"
        self.assertRegex(self.shell(command), f"^{selected}etalon: installing cmake .*\ncmake>=4.4\n$")
        self.assertEqual(self.shell(command), selected)

    def test_new_enough_tools_of_the_clients_are_kept(self):
        self.tools({"node": "v26.0.0", "javac": "javac 25", "mvn": "Apache Maven 3.10.3 (4234abdc)"})
        self.assertEqual(self.shell(". clients/deps.sh; etalon_java_and_node_install"), "")

    def test_a_failed_installation_is_tried_again(self):
        self.tools({"cmake": "cmake version 3.25.1"})
        self.script("micromamba", 'mkdir -p "$5"; echo no network; exit 1')
        for _ in range(2):
            self.assertIn("no network", self.shell("etalon_install_compilers", 1))

    def test_the_rust_of_rustup_is_found_off_the_path(self):
        (self.bin / ".cargo/bin").mkdir(parents=True)
        self.tools(OLD_RUST | {f".cargo/bin/{name}": TOOLS[name] for name in OLD_RUST})
        self.assertEqual(self.shell("etalon_install_compilers; etalon_check_versions"), "")


if __name__ == "__main__":
    unittest.main()
