#!/usr/bin/env python3
"""Makes docs/reference/ from the definition of the ShardedCollection and from the protos, and adds to proto/history.txt what
the protos have in addition. With --check nothing is written, and what is not current is named. Either way it fails if the
protos changed or took back anything that they ever had, if a public message, field or value has no comment, or if a CRD
field has no description."""

import pathlib
import re
import sys
from collections.abc import Iterator
from typing import Any

import yaml

import protos

ROOT = pathlib.Path(__file__).resolve().parent.parent
DEFINITION = ROOT / "crds/sharding.etalon.dev_shardedcollections.yaml"
BACKUP_DEFINITION = ROOT / "crds/sharding.etalon.dev_collectionbackups.yaml"
HISTORY = ROOT / "proto/history.txt"

HISTORY_HEAD = """\
# All that the protos ever had: type, member, number, type of the member. Made by scripts/reference.py, which only adds;
# a test fails if the protos disagree with a line.
"""
COLLECTION_HEAD = """\
# ShardedCollection

Generated from `crds/` by `scripts/reference.py`. In a cluster, run `kubectl explain shcol.spec --recursive`.
See also [conditions](conditions.md) and [CollectionBackup](collection-backup.md).
"""
BACKUP_HEAD = """\
# CollectionBackup

Generated from `crds/` by `scripts/reference.py`. In a cluster, run `kubectl explain colbackup.spec --recursive`.
See also [backups on Kubernetes](../operate/scheduled-backups.md).
"""
API_HEAD = """\
# API

Generated from `proto/etalon/api/v1/store.proto` by `scripts/reference.py`. Routers serve `etalon.api.v1.Store` on port 7100.
The client libraries are built on it. See [using gRPC directly](../develop/grpc.md) for examples, deadlines and the rules for
streams, and [errors](errors.md) for codes and reasons.

Field numbers, names and types never change, so a client keeps working with later versions.
"""
ROUTER_API_HEAD = """\
# Router API

Generated from `proto/etalon/v1/` by `scripts/reference.py`. Routers serve `etalon.v1.Router` on port 7100. New applications
should use the typed [API](api.md). This service remains supported, and also offers routing information and snapshot scans.
See [errors](errors.md) for codes and reasons.

Field numbers, names and types never change, so a client keeps working with later versions.
"""
ADMIN_API_HEAD = """\
# Admin API

Generated from `proto/etalon/v1/` by `scripts/reference.py`. Storages serve these services on port 7100 for the operator,
[etalonctl](etalonctl.md), the sidecar and routers. Routers also serve `Security`. Applications use the [API](api.md) instead.
"""
# These travel inside `bytes` fields of the Router service, so no method signature leads to them.
PAYLOADS = re.compile(r"\w+(Args|Result)")
TYPE_NAME = re.compile(rf"(?:{re.escape(protos.API)})?[A-Z][\w.]*")
STORE = protos.API + "Store"
ADMIN_SERVICES = ["Admin", "Storage", "Security"]


def cell(text):
    return " ".join(text.split()).replace("|", "\\|")


def table(head, rows):
    lines = [f"| {' | '.join(head)} |", "|---" * len(head) + "|"]
    return "\n".join(lines + [f"| {' | '.join(cell(part) for part in row)} |" for row in rows]) + "\n"


# ---- the collection

def kind(field):
    if field.get("x-kubernetes-int-or-string"):
        return "quantity"
    if "items" in field:
        return "list"
    if "additionalProperties" in field:
        return "map"
    return field.get("type", "object")


def limits(field):
    low, high = field.get("minimum"), field.get("maximum")
    if "enum" in field:
        return "One of " + ", ".join(f"`{value}`" for value in field["enum"]) + "."
    if low is not None and high is not None:
        return f"{low} to {high}."
    return ""


def default_of(field):
    value = field.get("default")
    if value in (None, {}):
        return ""
    return f"`{', '.join(value) if isinstance(value, list) else str(value).lower() if isinstance(value, bool) else value}`"


def fields(schema, path, seen):
    """Rows of a table. What two fields have in common (an anchor in the file) is told once."""
    for name, field in schema["properties"].items():
        here = path + name
        text = field.get("description", "")
        inner = field.get("items", field)
        first = seen.setdefault(id(field), here)
        if first != here and "properties" in inner:
            text += f" Same fields as `{first}`."
        yield (f"`{here}`" + " (required)" * (name in schema.get("required", [])), kind(field), default_of(field),
               f"{text} {limits(field)}")
        if first == here and "properties" in inner:
            yield from fields(inner, here + ("[]." if "items" in field else "."), seen)


def refusals(schema, path, seen):
    for rule in schema.get("x-kubernetes-validations", []):
        field = (path + rule.get("fieldPath", "")).lstrip(".")
        yield f"`{field or 'metadata.name'}`", rule["message"]
    for name, field in schema.get("properties", {}).items():
        if id(field) not in seen:
            seen.add(id(field))
            yield from refusals(field, f"{path}.{name}".lstrip("."), seen)
    if "items" in schema:
        yield from refusals(schema["items"], path + "[]", seen)


def crd_version(definition: pathlib.Path) -> dict[str, Any]:
    return yaml.safe_load(definition.read_text())["spec"]["versions"][0]


def undescribed(schema: dict[str, Any], path: str = "") -> Iterator[str]:
    """Yields the path of every field below `schema` that has no description."""
    for name, field in schema.get("items", schema).get("properties", {}).items():
        here = path + name
        # Kubernetes supplies the descriptions of these three.
        if not field.get("description") and here not in ("apiVersion", "kind", "metadata"):
            yield here
        yield from undescribed(field, here + ".")


def link_shared_location(backup: dict[str, Any], collection: dict[str, Any]) -> dict[str, Any]:
    """Replaces the fields and rules of a CollectionBackup's location with a link, if the collection's are the same."""
    own, other = (version["schema"]["openAPIV3Schema"]["properties"]["spec"]["properties"] for version in (backup, collection))
    description = own["location"]["description"]
    if own["location"] == other["restoreFrom"]["properties"]["location"] | {"description": description}:
        own["location"] = {"description": description + " Same fields and rules as [`restoreFrom.location`](collection.md#spec)."}
    return backup


def crd_page(version: dict[str, Any], head: str) -> str:
    schema = version["schema"]["openAPIV3Schema"]
    spec, status = schema["properties"]["spec"], schema["properties"]["status"]
    return "\n".join([
        head,
        schema["description"].strip() + "\n",
        "## Spec\n",
        table(["field", "type", "default", "meaning"], fields(spec, "", {})),
        "## Validation\n",
        "An invalid change is rejected with one of these messages:\n",
        table(["field", "message"], refusals(schema, "", set())),
        "## Status\n",
        table(["field", "type", "meaning"], ((a, b, d) for a, b, _, d in fields(status, "", {}))),
        "## Columns of `kubectl get`\n",
        table(["column", "meaning"], ((c["name"], c.get("description", "")) for c in version["additionalPrinterColumns"])),
    ])


# ---- gRPC

def title(name: str) -> str:
    """Returns the name of a type as its own .proto file has it."""
    return name.removeprefix(protos.API)


def link(text: str, pages: dict[str, str]) -> str:
    """Turns type names into links. `pages` gives the page of each type, or "" for the current one."""
    return TYPE_NAME.sub(
        lambda m: f"[{title(m[0])}]({pages[m[0]]}#{title(m[0]).replace('.', '').lower()})" if m[0] in pages else m[0], text)


def prose(comment):
    """The comment of a service or method: what it fails with, in columns there, becomes a list."""
    out, in_list = [], False
    for line in comment.splitlines():
        if line.startswith("  ") != in_list:
            in_list = not in_list
            out.append("")
        failure = re.match(r"  ([A-Z_]+)  +(.*)", line)
        if failure:
            out.append(f"* `{failure[1]}` {failure[2]}")
        elif in_list:
            more = line.strip()
            if more[:4].isupper() and not out[-1].endswith(";"):
                out[-1] += ";"  # another reason of the same code
            out.append("  " + more)
        else:
            out.append(line)
    return "\n".join(out) + "\n"


def reachable(types, names):
    todo, found = list(names), set()
    while todo:
        name = todo.pop()
        if name in found or name not in types:
            continue
        found.add(name)
        for member in types[name].members:
            todo.extend(TYPE_NAME.findall(member.type))
    return found


def type_section(this, pages):
    out = [f"### {title(this.name)}\n"] + [this.comment + "\n"] * bool(this.comment)
    if this.kind == "enum":
        if this.name == "Reason":
            out.append("[Errors](errors.md#reasons) describes each value.\n")
        else:
            out.append(table(["value", "number", "meaning"], ((f"`{m.name}`", str(m.number), m.comment) for m in this.members)))
    elif this.members:
        out.append(table(["field", "number", "type", "meaning"], (
            (f"`{m.name}`", str(m.number), link(m.type, pages),
             (f"(one of `{m.oneof}`) " if m.oneof else "") + m.comment) for m in this.members)))
    else:
        out.append("Has no fields.\n")
    return out


def public_types(types: dict[str, protos.Type]) -> tuple[set[str], set[str], set[str]]:
    """Returns the types of the API, Router and admin pages. The service Peer is internal to storages."""
    payloads = [name for name, one in types.items() if one.file == "call.proto" and PAYLOADS.fullmatch(name)]
    router = reachable(types, ["Router", *payloads])
    return reachable(types, [STORE]), router, reachable(types, ADMIN_SERVICES) - router


def undocumented(types: dict[str, protos.Type]) -> list[str]:
    """Returns the public types and members that have no comment."""
    missing = []
    for name in sorted(set.union(*public_types(types))):
        if not types[name].comment:
            missing.append(name)
        if name != "Reason":  # Wire.EveryReasonIsInTheDocs checks its values against errors.md.
            missing += [f"{name}.{member.name}" for member in types[name].members if not member.comment]
    return missing


def grpc_page(head: str, types: dict[str, protos.Type], services: list[str], pages: dict[str, str]) -> str:
    out = [head]
    for name in services:
        out += [f"## {title(name)}\n", prose(types[name].comment)]
        for method in types[name].members:
            of, to = method.type.removeprefix("(").split(") ")
            out += [f"### {title(name)}.{method.name}\n", f"{link(of, pages)} → {link(to, pages)}\n", prose(method.comment)]
    out.append("## Messages\n")
    for this in types.values():
        if pages.get(this.name) == "" and this.kind != "service":
            out += type_section(this, pages)
    return "\n".join(out)


# ---- all

def read_history():
    lines = HISTORY.read_text().splitlines() if HISTORY.exists() else []
    return {tuple(line.split()[:2]): line.split(maxsplit=2)[2] for line in lines if not line.startswith("#")}


def main():
    types = protos.read()
    history = read_history()
    broken = list(protos.what_breaks(history, types))
    broken += [f"{name} is public and has no comment: add one in its .proto file" for name in undocumented(types)]
    broken += [f"{name} has no description: add one in {definition.relative_to(ROOT)}"
               for definition in (DEFINITION, BACKUP_DEFINITION)
               for name in undescribed(crd_version(definition)["schema"]["openAPIV3Schema"])]
    for sentence in broken:
        print(sentence)
    if broken:
        return 1
    history |= protos.history_of(types)
    api, router, admin = public_types(types)
    collection = crd_version(DEFINITION)
    backup = link_shared_location(crd_version(BACKUP_DEFINITION), collection)
    stale = 0
    for path, text in {
        HISTORY: HISTORY_HEAD + "".join(f"{name} {member} {was}\n" for (name, member), was in sorted(history.items())),
        ROOT / "docs/reference/collection.md": crd_page(collection, COLLECTION_HEAD),
        ROOT / "docs/reference/collection-backup.md": crd_page(backup, BACKUP_HEAD),
        ROOT / "docs/reference/api.md": grpc_page(API_HEAD, types, [STORE], dict.fromkeys(api, "")),
        ROOT / "docs/reference/router-api.md": grpc_page(ROUTER_API_HEAD, types, ["Router"], dict.fromkeys(router, "")),
        ROOT / "docs/reference/admin-api.md": grpc_page(ADMIN_API_HEAD, types, ADMIN_SERVICES,
                                                        dict.fromkeys(router, "router-api.md") | dict.fromkeys(admin, "")),
    }.items():
        if path.exists() and path.read_text() == text:
            continue
        if "--check" in sys.argv:
            print(f"{path.relative_to(ROOT)} is not current: run scripts/reference.py")
            stale = 1
        else:
            path.write_text(text)
    return stale


if __name__ == "__main__":
    sys.exit(main())
