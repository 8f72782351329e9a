"""What the protos of Etalon hold, as protoc reads them, and whether they still agree with all that they ever held."""

import ast
import pathlib
import re
import subprocess
from dataclasses import dataclass, field

PROTOS = pathlib.Path(__file__).resolve().parent.parent / "proto"
# Types are named without their package, but those of the typed API get this prefix, because some names are in both.
API = "api."
PACKAGES = {".etalon.v1.": "", ".etalon.api.v1.": API}


@dataclass
class Member:  # a field, a value of an enum, or a method
    name: str
    number: int
    type: str = ""  # "repeated Call"; of a method: "(Call) CallReply"
    comment: str = ""
    oneof: str = ""

    def record(self):
        return f"{self.number} {self.type}".strip()


@dataclass
class Type:
    name: str  # "Condition.Kind"
    kind: str  # message, enum, service
    comment: str = ""
    members: list = field(default_factory=list)
    reserved_names: set = field(default_factory=set)
    reserved_numbers: list = field(default_factory=list)  # of ranges
    file: str = ""  # "call.proto"


def parse(lines):
    """A message in protobuf's text format: every field as a list."""
    out = {}
    for line in lines:
        line = line.strip()
        if line == "}":
            break
        if line.endswith(" {"):
            out.setdefault(line[:-2], []).append(parse(lines))
        else:
            key, _, value = line.partition(": ")
            if value.startswith('"'):
                value = ast.literal_eval("b" + value).decode()
            out.setdefault(key, []).append(value)
    return out


def short_name(full_name: str) -> str:
    """Turns .etalon.v1.Call into Call, and .etalon.api.v1.Record into api.Record."""
    for package, prefix in PACKAGES.items():
        if full_name.startswith(package):
            return prefix + full_name.removeprefix(package)
    raise ValueError(f"{full_name} is in an unknown package: add it to PACKAGES in scripts/protos.py")


def type_name(this):
    if "type_name" in this:
        return short_name(this["type_name"][0])
    return this["type"][0].removeprefix("TYPE_").lower()


def full_type(this, maps):
    name = type_name(this)
    if name in maps:
        return "map<{}, {}>".format(*(type_name(part) for part in maps[name]["field"]))
    if this["label"] == ["LABEL_REPEATED"]:
        return "repeated " + name
    return "optional " + name if "proto3_optional" in this else name


def message(this, path, comments, prefix):
    name = prefix + this["name"][0]
    nested = this.get("nested_type", [])
    maps = {f"{name}.{one['name'][0]}": one for one in nested if one.get("options", [{}])[0].get("map_entry") == ["true"]}
    out = Type(name, "message", comments.get(path, ""))
    for i, one in enumerate(this.get("field", [])):
        oneof = "" if "oneof_index" not in one or "proto3_optional" in one else \
            this["oneof_decl"][int(one["oneof_index"][0])]["name"][0]
        out.members.append(Member(one["name"][0], int(one["number"][0]), full_type(one, maps),
                                  comments.get((*path, 2, i), ""), oneof))
    reserve(out, this, 0)
    yield out
    for i, one in enumerate(nested):
        if f"{name}.{one['name'][0]}" not in maps:
            yield from message(one, (*path, 3, i), comments, name + ".")
    for i, one in enumerate(this.get("enum_type", [])):
        yield enum(one, (*path, 4, i), comments, name + ".")


def enum(this, path, comments, prefix):
    out = Type(prefix + this["name"][0], "enum", comments.get(path, ""))
    for i, one in enumerate(this["value"]):
        out.members.append(Member(one["name"][0], int(one["number"][0]), "", comments.get((*path, 2, i), "")))
    reserve(out, this, 1)
    return out


def reserve(out, this, last):
    """last: 1 if a range names its last number, 0 if it names the one behind."""
    out.reserved_names = set(this.get("reserved_name", []))
    for one in this.get("reserved_range", []):
        out.reserved_numbers.append(range(int(one["start"][0]), int(one["end"][0]) + last))


def service(this, path, comments, prefix):
    out = Type(prefix + this["name"][0], "service", comments.get(path, ""))
    for i, one in enumerate(this["method"]):
        of, to = ("stream " * (f"{side}_streaming" in one) + short_name(one[key][0])
                  for side, key in (("client", "input_type"), ("server", "output_type")))
        out.members.append(Member(one["name"][0], 0, f"({of}) {to}", comments.get((*path, 2, i), "")))
    return out


def read(protos=PROTOS):
    """All types by name, in the order of the files."""
    files = sorted(str(path.relative_to(protos)) for path in (protos / "etalon").rglob("*.proto"))
    binary = subprocess.run(["protoc", "--include_source_info", "--descriptor_set_out=/dev/stdout", *files],
                            cwd=protos, check=True, stdout=subprocess.PIPE).stdout
    text = subprocess.run(["protoc", "--decode=google.protobuf.FileDescriptorSet", "google/protobuf/descriptor.proto"],
                          input=binary, cwd=protos, check=True, stdout=subprocess.PIPE).stdout.decode()
    out = []
    for file in parse(iter(text.splitlines()))["file"]:
        first = len(out)
        prefix = short_name(f".{file['package'][0]}.")
        comments = {}
        for place in file["source_code_info"][0]["location"]:
            text = "".join(place.get("leading_comments", []) + place.get("trailing_comments", []))
            comments[tuple(int(step) for step in place.get("path", []))] = re.sub("^ ", "", text, flags=re.M).strip("\n")
        for i, one in enumerate(file.get("message_type", [])):
            out.extend(message(one, (4, i), comments, prefix))
        out.extend(enum(one, (5, i), comments, prefix) for i, one in enumerate(file.get("enum_type", [])))
        out.extend(service(one, (6, i), comments, prefix) for i, one in enumerate(file.get("service", [])))
        for one in out[first:]:
            one.file = pathlib.PurePath(file["name"][0]).name
    return {one.name: one for one in out}


def history_of(types):
    """Type and member -> number and type."""
    return {(one.name, member.name): member.record() for one in types.values() for member in one.members}


def what_breaks(history, types):
    """Sentences. The other side may be older or newer, and logs hold what was written long ago: so numbers, names and types
    are for ever."""
    now = history_of(types)
    for (name, member), was in history.items():
        if name not in types or now.get((name, member)) == was:
            continue
        if (name, member) in now:
            yield f"{name}.{member} was '{was}' and is '{now[name, member]}': revert the change and add a new member instead"
            continue
        if types[name].kind == "service":
            yield f"{name}.{member} was removed, but existing clients still call it: restore it"
            continue
        number = int(was.split()[0])
        if member not in types[name].reserved_names or not any(number in numbers for numbers in types[name].reserved_numbers):
            yield f"{name}.{member} was removed: add to {name} 'reserved {number}; reserved \"{member}\";', so that they are never reused"
