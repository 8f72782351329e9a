#!/usr/bin/env python3
"""The tools that build and check a release: the pinned Go, the scan and the workflows' actions. Stand-ins replace go and grype."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The first major version of each action that runs on Node 24. GitHub's runners no longer have Node 20.
OLDEST_ACTIONS = {"actions/checkout": 5, "actions/upload-artifact": 6, "actions/download-artifact": 7,
                  "actions/cache/restore": 5, "actions/cache/save": 5}


def pinned(file, variable):
    return re.search(rf"^{variable}=(.*)$", (ROOT / file).read_text(), re.MULTILINE)[1]


class ToolTest(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def script(self, name, body):
        (self.work / name).write_text(f"#!/bin/sh\n{body}\n")
        (self.work / name).chmod(0o755)

    def shell(self, command, status=0):
        done = subprocess.run(["bash", "-euc", command], cwd=self.work, env={"PATH": f"{self.work}:/usr/bin:/bin", "ROOT": ROOT},
                              text=True, check=False, capture_output=True)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout + done.stderr


class GoTest(ToolTest):
    def setUp(self):
        super().setUp()
        self.version = pinned("e2e/deps.sh", "etalon_go_version")
        self.target = self.work / f"build/tools/go-{self.version}"
        for name in ("bin/go", "pkg/tool/compile", "src/_go.mod"):
            (self.work / "module" / name).parent.mkdir(parents=True)
            (self.work / "module" / name).write_text("#!/bin/sh\necho pinned $GOROOT\n")

    def installed_go(self, version, architecture="amd64", checksum=None):
        checksum = checksum or self.shell(f'. "$ROOT/e2e/deps.sh"; etalon_go_sum {architecture}').strip()
        self.script("go", f"""case $2 in
            GOVERSION) echo go{version};;
            GOHOSTARCH) echo {architecture};;
            download) echo $4 >>downloads; printf '"Dir": "module",\\n"Sum": "{checksum}"\\n';;
            esac""")

    def select(self, function, status=0):
        return self.shell(f'. "$ROOT/e2e/deps.sh"; export GOROOT=other; {function}; echo "$ETALON_GO"; "$ETALON_GO"', status)

    def test_a_release_gets_the_pinned_go_beside_any_other(self):
        self.installed_go("1.99.0", "arm64")
        for _ in range(2):
            self.assertIn(f"{self.target}/bin/go\npinned\n", self.select("etalon_pinned_go"))
        self.assertEqual((self.work / "downloads").read_text(), f"golang.org/toolchain@v0.0.1-go{self.version}.linux-arm64\n")
        self.assertTrue((self.target / "src/go.mod").exists())
        self.shell(f"{self.target}/pkg/tool/compile")

    def test_the_tests_use_an_installed_go(self):
        self.installed_go("1.27.0")
        self.assertEqual(self.select("etalon_go"), f"{self.work}/go\n")

    def test_a_wrong_or_unknown_checksum_installs_nothing(self):
        for architecture, error in {"amd64": "does not have the checksum", "s390x": "has no checksum"}.items():
            self.installed_go("1.19.8", architecture, "h1:other")
            self.assertIn(error, self.select("etalon_pinned_go", 1))
            self.assertFalse(self.target.exists())

    def test_the_security_policy_names_the_pinned_versions(self):
        policy = (ROOT / "SECURITY.md").read_text()
        self.assertIn(f"| Go {self.version} |", policy)
        self.assertIn(f"| rclone {pinned('scripts/install-rclone', 'version')} |", policy)


class ScanTest(ToolTest):
    def setUp(self):
        super().setUp()
        self.script("grype", 'exit "$(cat "${1#sbom:}")"')

    def scan(self, status, **exit_codes):
        for name, code in exit_codes.items():
            (self.work / f"{name}.cdx.json").write_text(str(code))
        return self.shell('"$ROOT/scripts/release" scan .', status)

    def test_every_file_is_scanned_and_each_failure_is_named(self):
        self.scan(0, a=0, b=0, c=0)
        self.assertIn(": a.cdx.json c.cdx.json\n", self.scan(1, a=2, c=1))

    def test_a_directory_without_files_does_not_pass(self):
        self.assertIn("is missing", self.scan(1))


class WorkflowTest(unittest.TestCase):
    def test_every_action_runs_on_node_24(self):
        text = "".join(file.read_text() for file in (ROOT / ".github").rglob("*.yaml"))
        used = re.findall(r"uses: (\S+)@v?(\w+)", text)
        self.assertEqual({action for action, _ in used}, set(OLDEST_ACTIONS))
        for action, version in used:
            self.assertGreaterEqual(int(version), OLDEST_ACTIONS[action], action)


if __name__ == "__main__":
    unittest.main()
