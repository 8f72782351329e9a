#!/usr/bin/env python3
"""images/make_image.py finds the package of each library, using the real dpkg-query on a database that the test writes."""

import contextlib
import io
import json
import os
import platform
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "images"))

import make_image

LOADER = "/lib64/ld-example.so.2"


class DatabaseTest(unittest.TestCase):
    def setUp(self):
        self.database = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (self.database / "info").mkdir()
        self.enterContext(mock.patch.dict(os.environ, DPKG_ADMINDIR=str(self.database)))

    def install(self, package, *files, source=None):
        with (self.database / "status").open("a") as status:
            status.write(f"Package: {package}\nStatus: install ok installed\nArchitecture: all\nVersion: 1.2-3\n"
                         f"Source: {source or package}\nMaintainer: nobody\nDescription: none\n\n")
        (self.database / f"info/{package}.list").write_text("".join(f"{file}\n" for file in files))


class PackagesTest(DatabaseTest):
    def test_a_library_is_found_on_either_side_of_the_usr_merge(self):
        self.install("old", "/lib/libold.so")
        self.install("new", "/usr/lib/libnew.so")
        self.assertEqual(make_image.packages(["/usr/lib/libold.so", "/lib/libnew.so"]),
                         {"old": ("1.2-3", ["/usr/lib/libold.so"]), "new": ("1.2-3", ["/lib/libnew.so"])})

    def test_a_diversion_is_not_an_owner(self):
        self.install("libc6", "/usr" + LOADER)
        for diverter in ("libc6", ":"):  # Debian 13 has the first; a colon is the administrator.
            with self.subTest(diverter):
                (self.database / "diversions").write_text(f"{LOADER}\n{LOADER}.usr-is-merged\n{diverter}\n")
                self.assertEqual(make_image.packages([LOADER]), {"libc6": ("1.2-3", [LOADER])})

    def test_a_file_of_two_packages_gets_one_of_them(self):
        self.install("one", LOADER)
        self.install("two", LOADER)
        self.assertIn(list(make_image.packages([LOADER])), (["one"], ["two"]))

    def test_a_link_of_no_package_belongs_to_the_package_of_its_target(self):
        link, target = self.database / "libx.so.1", self.database / "libx.so.1.2"
        link.symlink_to(target)
        self.install("libx", target)
        self.assertEqual(make_image.packages([str(link)]), {"libx": ("1.2-3", [str(link)])})

    def test_a_file_of_no_package_is_named(self):
        self.install("libc6", LOADER)
        with self.assertRaisesRegex(SystemExit, "/opt/libown.so is of no Debian package"):
            make_image.packages([LOADER, "/opt/libown.so"])


class ScannerMetadataTest(DatabaseTest):
    """The program loads libshared and has libstatic-dev linked in."""

    def setUp(self):
        super().setUp()
        self.shared, self.static, self.program, self.sbom = (self.database / name for name in ("x.so", "y.a", "program", "sbom"))
        self.shared.touch()
        self.static.touch()
        self.program.touch(0o755)
        os.utime(self.program, (0, self.static.stat().st_ctime + 1))
        self.program.with_suffix(".archives").write_text(f"{self.static}\n")
        self.install("libshared", self.shared)
        self.install("libstatic-dev", self.static, source="origin (1:1.2+ds-2)")
        self.enterContext(mock.patch.object(make_image, "libraries", return_value=[str(self.shared)]))

    def make(self, *options):
        """Returns the files of the image."""
        output = self.database / "image.tar"
        with mock.patch.object(sys, "argv", ["make_image.py", "-t", "x:1", "-o", str(output), *options, str(self.program)]):
            make_image.main()
        with tarfile.open(output) as image:
            name = json.load(image.extractfile("manifest.json"))[0]["Layers"][0]
            with tarfile.open(fileobj=image.extractfile(name)) as layer:
                return {file.name: layer.extractfile(file).read().decode() for file in layer if file.isfile()}

    def listed_packages(self):
        return [Path(path).name for path in self.make() if path.startswith("var/lib/dpkg/status.d/")]

    def components(self, *options):
        self.make("--sbom", str(self.sbom), *options)
        return {part["name"]: part for part in json.loads(self.sbom.read_text())["components"]}

    def test_the_image_names_its_distribution_and_source_packages(self):
        files = self.make()
        self.assertEqual(files["etc/os-release"], Path("/etc/os-release").read_text())
        self.assertIn("Source: libshared (1.2-3)\n", files["var/lib/dpkg/status.d/libshared"])
        self.assertIn("Source: origin (1:1.2+ds-2)\nVersion: 1.2-3\n", files["var/lib/dpkg/status.d/libstatic-dev"])
        self.assertEqual(files, self.make("--sbom", str(self.sbom)))

    def test_the_sbom_names_its_distribution_and_source_packages(self):
        with mock.patch.object(platform, "freedesktop_os_release", return_value={"ID": "ubuntu", "VERSION_ID": "24.04"}):
            parts = self.components()
        self.assertEqual((parts["ubuntu"]["type"], parts["ubuntu"]["version"]), ("operating-system", "24.04"))
        static = parts["libstatic-dev"]
        self.assertEqual(static["purl"],
                         "pkg:deb/ubuntu/libstatic-dev@1.2-3?arch=all&distro=ubuntu-24.04&upstream=origin%401%3A1.2%2Bds-2")
        self.assertIn({"name": "aquasecurity:trivy:SrcName", "value": "origin"}, static["properties"])
        self.assertEqual(static["evidence"]["occurrences"], [{"location": "/bin/program"}])

    def test_only_an_sbom_needs_the_package_of_every_library(self):
        (self.database / "info/libshared.list").write_text("")
        self.assertEqual(self.listed_packages(), ["libstatic-dev"])
        self.assertRaisesRegex(SystemExit, "is of no Debian package", self.components)

    def test_a_package_that_was_upgraded_after_linking_is_not_listed(self):
        os.utime(self.program, (0, 0))
        with contextlib.redirect_stderr(io.StringIO()) as warning:
            self.assertEqual(self.listed_packages(), ["libshared"])
        self.assertIn("link the program again", warning.getvalue())
        self.assertRaisesRegex(SystemExit, "link the program again", self.components)

    def test_the_sbom_lists_a_lua_that_is_compiled_in(self):
        self.assertNotIn("lua", self.components())
        self.program.write_text("\0$LuaVersion: Lua 5.4.9  Copyright (C) 1994-2026 Lua.org, PUC-Rio $\0")
        os.utime(self.program, (0, self.static.stat().st_ctime + 1))
        self.assertEqual(self.components()["lua"]["cpe"], "cpe:2.3:a:lua:lua:5.4.9:*:*:*:*:*:*:*")

    def test_the_library_of_another_gcc_is_where_the_loader_looks_and_in_the_sbom(self):
        library = self.database / "libstdc++.so.6"
        library.write_text("GCC: (GNU) 4.8.5 20150623\0GCC: (conda-forge gcc 16.2.0-7) 16.2.0\0")
        make_image.libraries.return_value.append(str(library))
        self.assertEqual(self.make()["usr/lib/libstdc++.so.6"], library.read_text())
        self.assertEqual(self.components()["libstdc++"]["cpe"], "cpe:2.3:a:gnu:gcc:16.2.0:*:*:*:*:*:*:*")

    def test_an_image_needs_no_dpkg(self):
        with mock.patch.dict(os.environ, PATH=str(self.database)):
            self.assertEqual(self.listed_packages(), [])

    def test_the_lock_file_is_found_at_its_released_path(self):
        with contextlib.chdir(Path(__file__).resolve().parents[2]):
            for folder in ("engine", "./engine", "src/engine"):
                self.assertIn("raft", self.components("--crates", f"{folder}/consensus/raft_glue/Cargo.lock"))


if __name__ == "__main__":
    unittest.main()
