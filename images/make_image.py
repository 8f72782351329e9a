#!/usr/bin/env python3
"""Makes a container image from nothing but the named files and the libraries that they load.

    images/make_image.py -t localhost/etalon-storage:0.4.0 -o storage.tar build/release/bin/etalon-storage

puts the program at /bin/etalon-storage, makes it the entry point, adds what `ldd` names at the paths where the loader looks,
and writes an archive for `ctr -n k8s.io images import storage.tar`, `docker load` or `kind load image-archive`.

* No shell, no package manager, nothing else. The process is user 65532, which owns nothing.
* The root may be mounted read-only: a program that writes needs a volume at the place that it writes to (also at /tmp).
* Scanners find the distribution in /etc/os-release, and the packages, loaded or linked, in /var/lib/dpkg/status.d.
* The same files give the same archive, bit by bit, whenever it is made.

Further files are FILE:PATH, links TARGET:PATH. --files prints what is inside, with sizes, which is all that an image has.
--sbom writes a list in the format of CycloneDX, for scanners: the Debian package and version of each library, loaded or linked
into the program, GCC's own libraries, the Lua that it contains, and the crates of each --crates Cargo.lock.
"""

import argparse
import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
import urllib.parse

import package_metadata

USER = 65532
FIXED = {
    "etc/passwd": f"root:x:0:0:root:/:/none\nnonroot:x:{USER}:{USER}:nonroot:/:/none\n",
    "etc/group": f"root:x:0:\nnonroot:x:{USER}:\n",
    "etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
}


def libraries(path):
    """Where the loader finds what the program needs, itself included. Empty for a static program."""
    out = subprocess.run(["ldd", path], capture_output=True, text=True, check=False)
    if out.returncode != 0:
        return []
    missing = re.findall(r"(\S+) => not found", out.stdout)
    if missing:
        raise SystemExit(f"{path} needs libraries that are not on this machine: {', '.join(missing)}")
    return re.findall(r"(/\S+) \(0x", out.stdout)


def is_gcc_runtime(library: str) -> bool:
    """Whether the library comes from a GCC that is not the distribution's."""
    return os.path.basename(library) in ("libstdc++.so.6", "libgcc_s.so.1") and not library.startswith(("/lib", "/usr/lib"))


def converters(path: str, loaded: list[str]) -> list[str]:
    """The modules that iconv opens at run time (UTF-16, Windows-1252 and a few more), if the program calls it."""
    libc = next((library for library in loaded if os.path.basename(library) == "libc.so.6"), None)
    with open(path, "rb") as file:
        if libc is None or b"\0iconv_open\0" not in file.read():
            return []
    folder = os.path.join("/usr/lib", os.path.basename(os.path.dirname(libc)), "gconv")
    with open(f"{folder}/gconv-modules", encoding="utf-8") as file:
        modules = {line.split()[3] for line in file if line.startswith("module")}
    return [f"{folder}/gconv-modules", *(f"{folder}/{module}.so" for module in sorted(modules))]


def content(path, strip):
    with open(path, "rb") as file:
        data = file.read()
    if not strip or not data.startswith(b"\x7fELF"):
        return data
    with tempfile.NamedTemporaryFile() as out:
        subprocess.run(["strip", "-o", out.name, path], check=True)
        with open(out.name, "rb") as file:
            return file.read()


def entry(name, mode, **more):
    info = tarfile.TarInfo(name)
    info.mode = mode
    for key, value in more.items():
        setattr(info, key, value)
    return info


def layer(files, links):
    """files: path in the image -> (bytes, mode); links: path -> target. Returns the bytes of a tar archive."""
    folders = {"tmp", "etc", "proc", "sys", "dev"}
    for path in [*files, *links]:
        while path := os.path.dirname(path):
            folders.add(path)
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for path in sorted(folders):
            tar.addfile(entry(path, 0o1777 if path == "tmp" else 0o755, type=tarfile.DIRTYPE))
        for path, (data, mode) in sorted(files.items()):
            tar.addfile(entry(path, mode, size=len(data)), io.BytesIO(data))
        for path, target in sorted(links.items()):
            tar.addfile(entry(path, 0o777, type=tarfile.SYMTYPE, linkname=target))
    return out.getvalue()


def archive(name, config, data):
    """The layout that `docker save` writes, with one layer."""
    digest = hashlib.sha256(data).hexdigest()
    config = json.dumps({**config, "rootfs": {"type": "layers", "diff_ids": ["sha256:" + digest]}}, sort_keys=True).encode()
    config_name = hashlib.sha256(config).hexdigest() + ".json"
    manifest = json.dumps([{"Config": config_name, "RepoTags": [name], "Layers": [digest + "/layer.tar"]}]).encode()
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for path, part in ((config_name, config), (digest + "/layer.tar", data), ("manifest.json", manifest)):
            tar.addfile(entry(path, 0o644, size=len(part)), io.BytesIO(part))
    return out.getvalue()


def packages(paths, strict=True):
    """Debian package of each file -> (version, its files). A library may be registered below /usr, or not, or as a link's target."""
    if not paths or not (strict or shutil.which("dpkg-query")):
        return {}
    names = {path: [spelling for name in (path, os.path.realpath(path)) for spelling in (name, "/usr" + name, name.removeprefix("/usr"))]
             for path in paths}
    found = subprocess.run(["dpkg-query", "--search", *set().union(*names.values())], capture_output=True, text=True, check=False)
    # Only lines of the form "PACKAGE[, PACKAGE...]: PATH" name owners; the others describe diversions.
    owners = {path: owner for owner, path in re.findall(r"^([^\s,]+)(?:, \S+)*: (/.*)$", found.stdout, re.MULTILINE)}
    out = {}
    for path, spellings in names.items():
        owner = next((owners[name] for name in spellings if name in owners), None)
        if owner is None and not strict:
            continue
        if owner is None:
            raise SystemExit(f"{path} is of no Debian package: nobody can tell its version")
        out.setdefault(owner, []).append(path)
    if not out:
        return {}
    shown = subprocess.run(["dpkg-query", "--show", "--showformat=${binary:Package} ${Version}\n", *out],
                           capture_output=True, text=True, check=True).stdout
    versions = dict(line.split() for line in shown.splitlines())  # in an order of their own
    return {owner.split(":")[0]: (versions[owner], found) for owner, found in out.items()}


def archives(path):
    """What is linked into the program, as cmake/link_static.py has left it beside it."""
    try:
        with open(path + ".archives", encoding="utf-8") as file:
            linked = file.read().split()
    except FileNotFoundError:
        raise SystemExit(f"{path}.archives is missing: it stands beside the program when that is linked") from None
    for archive in linked:
        if os.stat(archive).st_ctime > os.stat(path).st_mtime:
            raise SystemExit(f"{archive} is newer than {path}, which has an older version of it: link the program again")
    return linked


def contained_packages(source: str, program: str, loaded: set[str], architecture: str,
                       strict: bool) -> dict[package_metadata.Package, set[str]]:
    """Maps each package to the files of the image that hold its code. Only with `strict` is code of unknown origin an error."""
    try:
        linked = archives(source) if strict or os.path.exists(source + ".archives") else []
    except (SystemExit, OSError) as error:
        if strict:
            raise
        print(f"warning: the image does not list statically linked packages: {error}", file=sys.stderr)
        linked = []
    owned = packages([*sorted(loaded), *linked], strict)
    return {package: {program if path in linked else path for path in owned[package.name][1]}
            for package in package_metadata.describe(owned, architecture)}


def lock_file(path: str) -> str:
    """Also accepts the path that the storage's Cargo.lock had up to version 0.2.0."""
    released = "engine/consensus/raft_glue/Cargo.lock"
    moved = path.replace(released, "src/" + released)
    return moved if os.path.exists(moved) and not os.path.exists(path) else path


def sbom(tag, program, own, contained, locks, go_programs=(), runtime=()):
    """CycloneDX 1.5. own: path in the image -> bytes of what came from no package; contained: see contained_packages."""
    def component(name, version, kind):
        url = f"pkg:{kind}/{name}@{urllib.parse.quote(version)}"
        return {"type": "library", "name": name, "version": version, "purl": url}

    name, _, version = tag.rpartition(":")
    parts = [{"type": "application" if "/" + path == program else "file", "name": "/" + path,
              "hashes": [{"alg": "SHA-256", "content": hashlib.sha256(data).hexdigest()}]} for path, data in sorted(own.items())]
    parts.append(package_metadata.system_component())
    parts += [package_metadata.package_component(package, places) for package, places in contained.items()]
    parts += package_metadata.lua_components(own[program[1:]])
    parts += [package_metadata.gcc_component(library) for library in sorted(runtime)]
    for source, module, release in go_programs:
        modules = {**package_metadata.go_modules(content(source, strip=False)), module: release}
        parts += [component(*each, "golang") for each in sorted(modules.items())]
    for lock in locks:
        with open(lock_file(lock), "rb") as file:
            crates = tomllib.load(file)["package"]
        parts += [component(crate["name"], crate["version"], "cargo") for crate in crates if "source" in crate]
    return json.dumps({"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1,
                       "metadata": {"component": {"type": "container", "name": name, "version": version}},
                       "components": parts}, indent=1) + "\n"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-t", "--tag", required=True, help="image name and tag")
    parser.add_argument("-o", "--output", required=True, help="output archive")
    parser.add_argument("--link", action="append", default=[], metavar="TARGET:PATH")
    parser.add_argument("--label", action="append", default=[], metavar="KEY=VALUE")
    parser.add_argument("--user", default=f"{USER}:{USER}", help="UID:GID of the process (%(default)s)")
    parser.add_argument("--strip", action="store_true", help="strip debug symbols")
    parser.add_argument("--files", action="store_true", help="list the files in the image")
    parser.add_argument("--sbom", metavar="FILE", help="write a list of packages and versions")
    parser.add_argument("--crates", action="append", default=[], metavar="CARGO_LOCK", help="Cargo.lock of the program, for --sbom")
    parser.add_argument("--debian-program", action="append", default=[], metavar="FILE",
                        help="a further program for /bin, which --sbom lists with its Debian package")
    parser.add_argument("--go-program", action="append", default=[], nargs=3, metavar=("FILE", "MODULE", "VERSION"),
                        help="a further program for /bin that loads no libraries, which --sbom lists with its Go modules; never stripped")
    parser.add_argument("program", help="the entry point; installed in /bin")
    parser.add_argument("file", nargs="*", metavar="FILE:PATH")
    args = parser.parse_args()

    program = "/bin/" + os.path.basename(args.program)
    files = {path: (text.encode(), 0o644) for path, text in FIXED.items()}
    loaded = set()
    runtime = set()
    packaged = {source: "/bin/" + os.path.basename(source) for source in args.debian_program}
    loaded.update(packaged.values())
    for named in [f"{args.program}:{program}", *(f"{source}:{path}" for source, path in packaged.items()), *args.file]:
        source, colon, path = named.rpartition(":")
        if not colon or not path.startswith("/"):
            parser.error(f"'{named}' must be FILE:PATH with the whole path in the image")
        mode = 0o755 if os.access(source, os.X_OK) else 0o644
        files[path[1:]] = (content(source, args.strip), mode)
        needed = libraries(source) if mode == 0o755 else []
        for library in needed + converters(source, needed):
            if is_gcc_runtime(library):
                # The image has no ld.so.cache, so its loader searches only the standard directories.
                files["usr/lib/" + os.path.basename(library)] = (content(library, args.strip), 0o755)
                runtime.add(library)
            else:
                files[library[1:]] = (content(library, args.strip), 0o755)
                loaded.add(library)
    for source, _, _ in args.go_program:
        files["bin/" + os.path.basename(source)] = (content(source, strip=False), 0o755)
    links = {path.lstrip("/"): target for target, _, path in (link.partition(":") for link in args.link)}
    config = {
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine],
        "os": "linux",
        "created": "1970-01-01T00:00:00Z",
        "config": {
            "Entrypoint": [program],
            "Env": ["PATH=/bin"],
            "User": args.user,
            "WorkingDir": "/",
            "Labels": dict(label.split("=", 1) for label in args.label),
        },
    }
    own = {path: part for path, (part, _) in files.items() if "/" + path not in loaded}
    contained = contained_packages(args.program, program, loaded, config["architecture"], strict=bool(args.sbom))
    for path, part in package_metadata.image_files(contained).items():
        files.setdefault(path, (part, 0o644))
    data = archive(args.tag, config, layer(files, links))
    with open(args.output, "wb") as out:
        out.write(data)
    if args.sbom:
        with open(args.sbom, "w", encoding="utf-8") as out:
            out.write(sbom(args.tag, program, own, contained, args.crates, args.go_program, runtime))
    if args.files:
        for path, (part, _) in sorted(files.items()):
            print(f"{len(part):>10}  /{path}")
        print(f"{len(data):>10}  total")


if __name__ == "__main__":
    main()
