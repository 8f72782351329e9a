#!/usr/bin/env python3
"""images/make_image.py finds the package of each library, using the real dpkg-query on a database that the test writes."""

import os
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "images"))

import make_image

LOADER = "/lib64/ld-example.so.2"


class PackagesTest(unittest.TestCase):
    def setUp(self):
        self.database = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        (self.database / "info").mkdir()
        self.enterContext(mock.patch.dict(os.environ, DPKG_ADMINDIR=str(self.database)))

    def install(self, package, *files):
        with (self.database / "status").open("a") as status:
            status.write(f"Package: {package}\nStatus: install ok installed\nArchitecture: all\nVersion: 1.2-3\n"
                         "Maintainer: nobody\nDescription: none\n\n")
        (self.database / f"info/{package}.list").write_text("".join(f"{file}\n" for file in files))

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


if __name__ == "__main__":
    unittest.main()
