"""Describes this system and its Debian packages in the forms that vulnerability scanners read.

Advisories are kept per release of a distribution and per source package, so a scanner needs both beside a package's name.
"""

import dataclasses
import platform
import re
import subprocess
import urllib.parse
from collections.abc import Collection, Iterable
from pathlib import Path

# Syft and Grype read the first. Trivy recognizes Debian by the second and Ubuntu by the third.
RELEASE_FILES = ("etc/os-release", "etc/debian_version", "etc/lsb-release")


@dataclasses.dataclass(frozen=True)
class Package:
    name: str
    version: str
    architecture: str
    source: str
    source_version: str
    maintainer: str


def describe(names: Collection[str], architecture: str) -> list[Package]:
    """Returns the installed packages of these names for one architecture, sorted by name."""
    if not names:
        return []
    fields = "${Package}\t${Version}\t${Architecture}\t${source:Package}\t${source:Version}\t${Maintainer}\n"
    shown = subprocess.run(["dpkg-query", "--show", f"--showformat={fields}", *names], capture_output=True, text=True, check=True)
    packages = (Package(*line.split("\t")) for line in sorted(shown.stdout.splitlines()))
    return [package for package in packages if package.architecture in (architecture, "all")]


def image_files(packages: Iterable[Package]) -> dict[str, bytes]:
    """Returns the content, by path, of the files that identify these packages in an image without dpkg."""
    files = {path: Path("/", path).read_bytes() for path in RELEASE_FILES if Path("/", path).exists()}
    for package in packages:
        files[f"var/lib/dpkg/status.d/{package.name}"] = (
            f"Package: {package.name}\n"
            "Status: install ok installed\n"
            f"Maintainer: {package.maintainer}\n"
            f"Architecture: {package.architecture}\n"
            f"Source: {package.source} ({package.source_version})\n"
            f"Version: {package.version}\n"
        ).encode()
    return files


def go_modules(program: bytes) -> dict[str, str]:
    """Returns the version of each dependency of a Go program, and that of Go as "stdlib".

    It searches for the build information, so it needs no Go toolchain.
    """
    # A header of 32 bytes is followed by two strings with their lengths: Go's version, and lines that describe the build.
    found = re.search(rb"\xff Go buildinf:.{19}go(1[.\d]+).*?(path\t.*?\n)build\t", program, re.DOTALL)
    if not found:
        raise SystemExit("a Go program has no build information")
    return {"stdlib": "v" + found[1].decode(), **dict(re.findall(r"^dep\t(\S+)\t(\S+)", found[2].decode(), re.MULTILINE))}


def lua_components(program: bytes) -> list[dict[str, object]]:
    """Returns the CycloneDX component of the Lua that is compiled into a program, if there is one."""
    found = re.search(rb"\$LuaVersion: Lua (\d+(?:\.\d+)+) ", program)
    if not found:
        return []
    version = found[1].decode()
    # No package manager has this copy, so scanners match it by its CPE.
    return [{"type": "library", "name": "lua", "version": version, "purl": f"pkg:generic/lua@{version}",
             "cpe": f"cpe:2.3:a:lua:lua:{version}:*:*:*:*:*:*:*"}]


def gcc_component(library: str) -> dict[str, object]:
    """Returns the CycloneDX component of a runtime library of a GCC that no Debian package provides."""
    # GCC compiles its libraries itself, and leaves its version in them. Only the C library's start files are older.
    found = re.findall(rb"GCC: \([^)\0]*\) (\d+)\.(\d+)\.(\d+)", Path(library).read_bytes())
    if not found:
        raise SystemExit(f"{library} does not name the version of its GCC")
    version = ".".join(map(str, max(tuple(map(int, numbers)) for numbers in found)))
    name = Path(library).name.partition(".")[0]
    return {"type": "library", "name": name, "version": version, "purl": f"pkg:generic/{urllib.parse.quote(name)}@{version}",
            "cpe": f"cpe:2.3:a:gnu:gcc:{version}:*:*:*:*:*:*:*"}


def _distribution() -> tuple[str, str]:
    release = platform.freedesktop_os_release()
    # Debian testing and unstable have no version.
    return release["ID"], release.get("VERSION_ID", "unstable")


def system_component() -> dict[str, object]:
    """Returns the CycloneDX component of the operating system."""
    name, version = _distribution()
    return {"bom-ref": f"os:{name}@{version}", "type": "operating-system", "name": name, "version": version}


def package_component(package: Package, locations: Iterable[str]) -> dict[str, object]:
    """Returns the CycloneDX component of a package whose code is in these files of the image."""
    vendor, release = _distribution()
    # Grype takes the source package from the qualifier `upstream`, and Trivy takes it from the properties.
    qualifiers = urllib.parse.urlencode(
        {"arch": package.architecture, "distro": f"{vendor}-{release}", "upstream": f"{package.source}@{package.source_version}"})
    url = f"pkg:deb/{vendor}/{package.name}@{urllib.parse.quote(package.version)}?{qualifiers}"
    return {
        "bom-ref": url,
        "type": "library",
        "name": package.name,
        "version": package.version,
        "purl": url,
        "properties": [{"name": "aquasecurity:trivy:SrcName", "value": package.source},
                       {"name": "aquasecurity:trivy:SrcVersion", "value": package.source_version}],
        "evidence": {"occurrences": [{"location": path} for path in sorted(locations)]},
    }
