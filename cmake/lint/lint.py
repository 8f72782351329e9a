#!/usr/bin/env python3
"""Rules of the source tree that the compiler does not know. Run with --self-test to see that each rule can fail."""

import functools
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
INCLUDE_PATH = (ROOT / "src", ROOT, ROOT / "tests", *(ROOT / "clients/cpp" / part for part in ("include", "src", "test")))

# The rules name a file as an #include does: see include_name.
#
# Decision code: told the time, given its randomness, run by its owner's executor.
DETERMINISTIC = ("common/", "env/", "placement/", "engine/", "storage/node/", "router/table/", "router/feed/",
                 "router/call/", "router/node/", "router/watch/", "operator/node/", "operator/plan/", "operator/manifest/",
                 "operator/platform/kubernetes/", "operator/resources/", "sim/",
                 "kube/api/", "kube/objects/", "kube/informer/", "kube/lease/", "backup/", "repair/")
EXCEPT = ("env/posix/", "sim/main.cc", "sim/runner/", "sim/operator/bench_support.h",
          "engine/store/rocksdb/", "common/metrics/", "backup/stores/")
FORBIDDEN = {
    "a clock": r"\b(system_clock|steady_clock|high_resolution_clock|clock_gettime|gettimeofday)\b",
    "sleeping": r"\b(sleep_for|sleep_until|usleep|nanosleep)\b",
    "a thread": r"\bstd::(thread|jthread|async)\b",
    "unseeded randomness": r"\b(random_device|mt19937|std::rand|srand)\b|\brand\(\)|std::uniform_\w+_distribution",
    "the environment": r"\bgetenv\b",
    "files behind the Disk seam": r"\b(ifstream|ofstream|fstream|fopen)\b|#include <(?:fcntl|unistd)\.h>",
}

STORE_BASE = ["common", "env", "engine/store/*"]
BACKUP_BASE = ["common", "env", "placement", "proto", "backup/*", "engine/store/keys.h", "engine/bucket/chunk_records.h",
               "engine/bucket/record_expiry.h", "engine/bucket/sharding_keys.h", "engine/bucket/time_ranges.h",
               "security/crypto.h", "security/sha256_stream.h"]
NODE_BASE = ["common", "env", "placement", "proto", "engine", "storage/node/base"]
SIM_BASE = [*NODE_BASE, "storage/node", "sim/checkers", "sim/collection.h", "sim/scenarios/run.h"]
# Who may include whom: directory -> what it may include besides itself. "a/*" is the directory a without its subdirectories.
ARROWS = {
    "common": [],
    "proto": ["common"],
    "env": ["common"],
    "placement": ["common"],
    "security": ["common", "proto"],
    "engine/consensus": ["common", "env", "engine/log", "proto/elements.h"],
    "engine/log": ["common", "env", "engine/consensus/types.h"],
    "engine/store/*": ["common", "env"],
    "engine/store/compaction": [*STORE_BASE, "engine/store/delta"],
    "engine/store/delta": STORE_BASE,
    "engine/store/memory": STORE_BASE,
    "engine/store/rocksdb": [*STORE_BASE, "engine/store/compaction", "engine/store/delta"],
    "engine/bucket": ["common", "env", "placement", "proto", "engine/store", "engine/consensus/types.h"],
    "engine/function": ["common", "env"],
    "engine/transfer": ["common", "env", "placement", "proto", "engine/store", "engine/bucket"],
    "engine/balance": ["common", "env", "placement", "proto", "engine/store", "engine/bucket", "engine/transfer"],
    "storage": ["common", "env", "engine", "proto", "rpc", "security"],
    "storage/node": ["common", "env", "placement", "proto", "engine"],
    "storage/node/base": NODE_BASE,
    "storage/node/membership": NODE_BASE,
    "storage/node/reads": NODE_BASE,
    "storage/node/functions": NODE_BASE,
    "storage/node/salvage": [*NODE_BASE, "storage/node/membership"],
    "storage/node/offline": [*NODE_BASE, "storage/node/salvage"],
    "storage/node/snapshots": [*NODE_BASE, "storage/node/membership"],
    "storage/node/journal": [*NODE_BASE, "storage/node/membership"],
    "storage/node/pace": [*NODE_BASE, "storage/node/membership"],
    "storage/node/tables": [*NODE_BASE, "storage/node/membership"],
    "storage/node/calls": [*NODE_BASE, "storage/node/reads", "storage/node/functions"],
    "router": ["common", "env", "placement", "proto", "rpc", "security"],
    "router/table": ["common", "env", "placement", "proto", "router"],
    "router/feed": ["common", "env", "placement", "proto", "router"],
    "router/call": ["common", "env", "placement", "proto", "router"],
    "router/watch": ["common", "proto", "router/call/pager.h"],
    "router/node": ["common", "env", "placement", "proto", "router"],
    "operator": ["common", "env", "placement", "proto", "rpc", "kube", "security"],
    "operator/node": ["common", "env", "placement", "proto", "operator"],
    "operator/manifest": ["common", "placement", "proto", "operator"],
    "operator/plan": ["common", "placement", "proto", "operator"],
    "rpc": ["common", "env", "proto", "security"],
    "kube/http": ["common", "env"],
    "kube/api": ["common", "env", "kube/http/transport.h"],
    "kube/objects": ["common", "kube/api/resource.h"],
    "kube/informer": ["common", "env", "kube/api", "kube/objects", "kube/http/transport.h"],
    "kube/lease": ["common", "env", "kube/api", "kube/objects", "kube/http/transport.h"],
    "backup/*": BACKUP_BASE,
    "backup/format": BACKUP_BASE,
    "backup/repository": [*BACKUP_BASE, "backup/format"],
    "backup/journal": [*BACKUP_BASE, "backup/format", "router/watch/shard_cursors.h", "router/watch/watch_scope.h"],
    "backup/archive": [*BACKUP_BASE, "backup/format", "backup/repository", "backup/journal"],
    "backup/create": [*BACKUP_BASE, "backup/format", "backup/repository", "backup/journal"],
    "backup/export": [*BACKUP_BASE, "backup/format", "backup/repository", "backup/replay"],
    "backup/replay": [*BACKUP_BASE, "backup/format", "engine/store/expiring_value.h"],
    "backup/restore": [*BACKUP_BASE, "backup/format", "backup/repository"],
    "backup/rebuild": [*BACKUP_BASE, "backup/format", "backup/repository", "backup/archive", "backup/create", "backup/export",
                       "backup/restore"],
    "backup/salvage": [*BACKUP_BASE, "backup/format", "backup/repository", "backup/create", "backup/export"],
    "backup/stores": ["common", "env", "security", "backup/byte_stream.h", "backup/object_store.h"],
    "repair": ["common", "placement", "proto"],
    "repair/refill": ["common", "proto", "repair", "backup", "engine/bucket/chunk_records.h"],
    "sidecar": ["common", "env", "proto", "rpc", "security"],
    "ctl/files": ["common", "env", "placement"],
    "ctl/kubernetes": ["common", "env", "operator/plan/names.h", "operator/resources/labels.h"],
    # Checkers and workloads also serve the simulated operator, which is linked without sim/cluster.
    "sim/checkers": SIM_BASE,
    "sim/workloads": SIM_BASE,
    # Applications build a client without the rest of the repository.
    "clients": [],
    "examples": [],
    # What `plan` foretells follows from the planner's own rules.
    "ctl": ["common", "env", "placement", "proto", "rpc", "operator/manifest", "operator/plan", "security",
            "operator/security/secret_names.h", "backup", "repair"],
}
OWN = ("common/", "env/", "placement/", "proto/", "engine/", "storage/", "router/", "operator/", "rpc/", "ctl/", "sim/",
       "bench/", "demo/", "launcher/", "fuzz/", "sidecar/", "kube/", "security/", "backup/", "repair/")
GRPC_OK = ("rpc/", "storage/service/", "storage/main.cc", "router/service/", "router/main.cc", "ctl/", "bench/",
           "demo/", "launcher/", "clients/cpp/src/", "clients/cpp/test/",
           "operator/admin/", "operator/main.cc", "sidecar/", "tests/access/", "tests/collection/")
ROCKSDB_OK = ("engine/store/rocksdb/", "engine/store/testing/", "bench/")
CPPREST_OK = ("kube/http/",)
SIMULATOR_OK = ("sim/", "fuzz/", "tests/")
TEST_CODE_OK = (*SIMULATOR_OK, "bench/")
SIMULATED_ENV = "env/sim/"
UNORDERED = r"(?:unordered|flat_hash|node_hash)_(?:map|set)<[^;{}]*>\s+(\w+)\s*[;={]"
ANY_ORDER = "// In any order: "  # and why, in the line above a walk whose order cannot show
# Compiled as one with others, or after a precompiled header, a source finds names whose header it forgot.
NEEDS = {
    "algorithm": "sort stable_sort find_if any_of all_of none_of count_if min_element max_element lower_bound "
                 "upper_bound reverse clamp min max ranges",
    "array": "array", "atomic": "atomic", "charconv": "from_chars to_chars", "chrono": "chrono",
    "condition_variable": "condition_variable", "deque": "deque", "fstream": "fstream ifstream ofstream",
    "cstdint": "int8_t int16_t int32_t int64_t uint8_t uint16_t uint32_t uint64_t",
    "functional": "function hash less greater", "limits": "numeric_limits", "list": "list", "map": "map multimap",
    "memory": "unique_ptr shared_ptr weak_ptr make_unique make_shared", "mutex": "mutex lock_guard unique_lock",
    "numeric": "accumulate iota", "optional": "optional nullopt make_optional", "queue": "queue priority_queue",
    "set": "set multiset", "span": "span", "sstream": "stringstream istringstream ostringstream",
    "string": "string to_string getline", "string_view": "string_view", "thread": "thread jthread this_thread",
    "tuple": "tuple tie", "unordered_map": "unordered_map", "unordered_set": "unordered_set",
    "utility": "move pair exchange swap forward", "variant": "variant visit get_if holds_alternative",
    "vector": "vector",
}
HEADER_OF = {name: header for header, names in NEEDS.items() for name in names.split()}
WALKS = (r"for \([^;()]*:\s*\*?(?:\w+(?:\.|->))*(\w+)\)", r"\b(\w+)(?:\.|->)c?begin\(")
# A weak pointer to no data, or a captured one that is never locked, only tells whether its owner still exists. So does a
# shared pointer to `this`.
WEAK_FLAG = r"\bweak_ptr<(?:const )?(?:bool|char|int|void)>|\bmake_shared<\w+\*>\(this\)"
WEAK_CAPTURE = r"[\[,]\s*(\w+)\s*=\s*(?:std::weak_ptr|weak_from_this)\b"
WEAK_FLAG_OK = ("env/task_scope.h", "engine/store/delta/pending_changes.h")  # The latter tracks the readers of its views.
MAX_LINES = 620  # about 600
# The limit also applies to a class: see class_sizes. These classes of version 0.1.0 exceed it, and each has its own ceiling.
LARGE_CLASSES = {
    "engine/balance/order_taker.h:OrderTaker": 700,
    "engine/balance/rebalancer.h:Rebalancer": 910,
    "engine/bucket/commands.h:Commands": 1480,
    "engine/bucket/shard_state.h:ShardState": 730,
    "engine/bucket/state_machine.h:StateMachine": 690,
    "engine/consensus/replica.h:Replica": 1140,
    "engine/transfer/source.h:Source": 1380,
    "engine/transfer/target.h:Target": 880,
    "engine/transfer/testing/cluster.h:Cluster": 810,
    "engine/transfer/testing/cluster.h:Shard": 810,
    "kube/objects/objects.h:Pod": 640,
    "operator/node/node.h:Node": 820,
    "operator/plan/testing/fake_cluster.h:FakeCluster": 920,
    "operator/platform/kubernetes/platform.h:KubernetesPlatform": 810,
    "router/node/calls.h:Calls": 690,
    "sim/kube/api_server.h:ApiServer": 700,
    "storage/node/calls/calls.h:Calls": 780,
}
MAX_HEADROOM = 50  # A ceiling follows its class down.
CLASS = r"^(?:class|struct) (?:\[\[\w+\]\] )?(\w+)(?: final)?\s*(?::[^:;{][^;{]*)?\{"
# The definition of a method or of a nested type outside its class. It begins in the first column.
MEMBER = (r"^(?:class|struct) (\w+)::[^;{]*\{"
          r"|^(?!\w+\()(?:[\w\[][^=\n]*?[ *&])?([A-Z]\w*)(?:<[^<>]*>)?::(?:\w+::)*(?:~?\w+|operator[^(\n]*)\(")
MAX_NODE_BASES = 2


def include_name(path: str) -> str:
    """The name of a file of the repository in an #include."""
    return re.sub(r"^src/|^tests/(?=sim/|fuzz/)", "", path)


def is_within(path: str, place: str) -> bool:
    """Whether a name in ARROWS covers the file."""
    if place.endswith("/*"):
        return path.rpartition("/")[0] == place.removesuffix("/*")
    return path == place or path.startswith(place + "/")


def is_test(path):
    return path.endswith("_test.cc") or "/testing/" in path


def code_of(text):
    """The text without comments and strings, line structure kept."""
    pattern = r'//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\\n])*"'
    keep = lambda m: re.sub(r"[^\n]", " ", m.group(0))
    return re.sub(pattern, keep, text, flags=re.S)


def headers_of(path, text):
    """The headers that the file includes from its own directory: what it walks may be declared there."""
    home = path.rpartition("/")[0] + "/"
    named = [base / name for name in re.findall(r'^#include "([^"]+)"', text, re.M) if name.startswith(home)
             for base in INCLUDE_PATH]
    return "".join(header.read_text() for header in named if header.exists())


@functools.lru_cache(maxsize=None)
def standard_headers(text):
    """The headers of the standard library that a text includes, itself or through headers of ours."""
    given = set()
    for bracket, name in re.findall(r'^#include ([<"])([^>"]+)', text, re.M):
        if bracket == "<":
            given.add(name)
        elif name.endswith(".pb.h"):
            given |= {"cstdint", "string"}
        elif header := next((base / name for base in INCLUDE_PATH if (base / name).exists()), None):
            given |= standard_headers(header.read_text())
    return frozenset(given)


def check_methods(text):
    """Problems of the services in a .proto file."""
    lines = text.split("\n")
    return [(i + 1, "a method says what it does and what it fails with") for i, line in enumerate(lines)
            if re.match(r"\s*rpc\s", line) and not lines[i - 1].lstrip().startswith("//")]


def check(path, text, headers=""):
    """Problems of one file, as (line, sentence)."""
    if path.endswith(".proto"):
        return check_methods(text)
    problems = []
    code = code_of(text)
    includes = [(text.count("\n", 0, m.start()) + 1, m.group(2), m.group(1) == "<")
                for m in re.finditer(r'^#include ([<"])([^>"]+)[>"]', text, re.M)]
    lines = text.count("\n")
    if lines > MAX_LINES:
        problems.append((lines, f"{lines} lines: split it by ideas (at most {MAX_LINES})"))
    for m in re.finditer(r"\b(TODO|FIXME|XXX)\b", text):
        problems.append((text.count("\n", 0, m.start()) + 1, "unfinished work does not stay in the code"))
    if path.startswith(DETERMINISTIC) and not path.startswith(EXCEPT) and not is_test(path):
        for what, pattern in FORBIDDEN.items():
            for m in re.finditer(pattern, code):
                problems.append((text.count("\n", 0, m.start()) + 1, f"decision code uses {what}: {m.group(0)}"))
        unordered = set(re.findall(UNORDERED, code + code_of(headers)))
        for m in (m for walk in WALKS for m in re.finditer(walk, code)):
            line = text.count("\n", 0, m.start()) + 1
            excused = ANY_ORDER in text.split("\n")[max(line - 2, 0)]
            if m.group(1) in unordered and not excused:
                problems.append((line, f"walks the unordered container {m.group(1)}"))
    if path.startswith("storage/node/") and not is_test(path):
        for m in re.finditer(r"\b(?:class|struct) ([\w:]+)(?: final)?\s+:([^;{]*)\{", code):
            if len(re.sub(r"<[^<>]*>", "", m.group(2)).split(",")) > MAX_NODE_BASES:
                problems.append((code.count("\n", 0, m.start()) + 1,
                                 f"{m.group(1)} implements more than {MAX_NODE_BASES} interfaces: split it into classes"))
    if path not in WEAK_FLAG_OK:
        unlocked = [m for m in re.finditer(WEAK_CAPTURE, code) if not re.search(rf"\b{m.group(1)}\.lock\(", code)]
        for line in sorted({code.count("\n", 0, m.end()) + 1 for m in (*re.finditer(WEAK_FLAG, code), *unlocked)}):
            problems.append((line, "a hand-made liveness pointer: use TaskScope (env/task_scope.h)"))
    given = standard_headers(text)
    for m in re.finditer(r"\bstd::(\w+)", code):
        header = HEADER_OF.get(m.group(1))
        if header and header not in given:
            problems.append((code.count("\n", 0, m.start()) + 1, f"{m.group(0)} needs #include <{header}>"))
    for line, name, system in includes:
        if system:
            if name.startswith(("grpc", "grpcpp")) and not path.startswith(GRPC_OK):
                problems.append((line, "gRPC belongs to rpc/, services and programs"))
            if name.startswith("rocksdb/") and not path.startswith(ROCKSDB_OK):
                problems.append((line, "RocksDB belongs to engine/store/rocksdb/"))
            if name.startswith("cpprest/") and not path.startswith(CPPREST_OK):
                problems.append((line, "cpprestsdk belongs to kube/http/"))
            continue
        if name.endswith(".grpc.pb.h") and not path.startswith(GRPC_OK):
            problems.append((line, "generated services belong to rpc/, services and programs"))
        if name.startswith("sim/") and not path.startswith(SIMULATOR_OK):
            problems.append((line, "sim/ depends on this code, so not even its tests may include sim/"))
        if not name.startswith(OWN) or is_test(path):
            continue
        if is_test(name) and not path.startswith(TEST_CODE_OK):
            problems.append((line, "testing/ is for tests and benchmarks only"))
        if name.startswith(SIMULATED_ENV) and not path.startswith((SIMULATED_ENV, *SIMULATOR_OK)):
            problems.append((line, "env/sim/ is for tests only"))
        home = max((d for d in ARROWS if is_within(path, d)), key=len, default=None)
        if home and not any(is_within(name, d) for d in (home, *ARROWS[home])):
            problems.append((line, f"{home.removesuffix('/*')}/ may not include {name}"))
    return problems


def common_length(a: str, b: str) -> int:
    return next((index for index, (x, y) in enumerate(zip(a, b)) if x != y), min(len(a), len(b)))


def class_sizes(files: dict[str, str]) -> dict[str, int]:
    """The lines of each class's header and of all files that define its members, by "header:Class". `files` are texts by name."""
    code = {path: code_of(text) for path, text in files.items()}
    declared = {path: set(re.findall(CLASS, text, re.M)) for path, text in code.items()}
    parts = {(path, name): {path} for path, names in declared.items() if path.endswith(".h") for name in names}
    for path, text in code.items():
        for name in {nested or method for nested, method in re.findall(MEMBER, text, re.M)} - declared[path]:
            # Several libraries have a Node or a Driver. A file belongs to the nearest one.
            distances = [(-common_length(path, header), header) for header, other in parts if other == name]
            if distances:
                parts[min(distances)[1], name].add(path)
    return {f"{header}:{name}": sum(files[path].count("\n") for path in paths) for (header, name), paths in parts.items()}


def check_classes(sizes: dict[str, int], ceilings: dict[str, int]) -> list[str]:
    """The classes that are too large, and the exceptions that are out of date."""
    problems = [f"{name} has {lines} lines with its sources: split it into classes (at most {ceilings.get(name, MAX_LINES)})"
                for name, lines in sizes.items() if lines > ceilings.get(name, MAX_LINES)]
    for name, ceiling in ceilings.items():
        lines = sizes.get(name, 0)
        if lines <= MAX_LINES:
            problems.append(f"{name} has moved or needs no exception: update LARGE_CLASSES")
        elif lines < ceiling - MAX_HEADROOM:
            problems.append(f"{name} has shrunk to {lines} lines: lower its ceiling in LARGE_CLASSES")
    return problems


def unmatched_paths(paths: list[str]) -> list[str]:
    """The paths in the rules that match none of `paths`. After a move, such a rule would silently stop applying."""
    arrows = {name if name.endswith(".h") else name.removesuffix("/*") + "/"
              for home, names in ARROWS.items() for name in (home, *names)}
    named = {*DETERMINISTIC, *EXCEPT, *OWN, *GRPC_OK, *ROCKSDB_OK, *CPPREST_OK, *TEST_CODE_OK, *WEAK_FLAG_OK,
             SIMULATED_ENV, *arrows}
    return sorted(name for name in named if not any(path.startswith(name) for path in paths))


def self_test_of_classes() -> list[str]:
    """The cases that the size limit for classes gets wrong."""
    starts = {
        "a/node.h": "class Other;\nclass Node final : public Base,\n    private Host {\n};\nstruct Options {};",
        "a/node.cc": "Node::~Node() = default;",
        "a/parts/more.cc": "UniqueFunction<void()> Node::Later(\n    int delay) {}",
        "a/state.h": "struct Node::State {};",
        "a/compare.cc": "bool Node::operator==(const Node& other) const {}",
        "a/user.cc": "Node::State Make() {\n  Node::Run();\n}\nconst int kSize = Node::Size();\nCHECK(1, Node::Size());",
        "a/node_test.cc": "class Node {};\nvoid Node::Run() {}",
        "b/node.h": "class Node {};",
        "b/node.cc": "const Node::State& Node::state() const {}",
    }
    files = {path: text + "\n" * (200 - text.count("\n")) for path, text in starts.items()}
    sizes = {"a/node.h:Node": 1000, "a/node.h:Options": 200, "b/node.h:Node": 400}
    wrong = [] if class_sizes(files) == sizes else [f"the sizes {class_sizes(files)}"]
    listed = {"a/node.h:Node": 1000}
    cases = [(listed, 0), ({}, 1), ({"a/node.h:Node": 999}, 1), ({"a/node.h:Node": 1001 + MAX_HEADROOM}, 1),
             ({**listed, "b/node.h:Node": 410}, 1), ({**listed, "gone.h:Gone": 700}, 1)]
    return wrong + [f"the ceilings {ceilings}" for ceilings, count in cases if len(check_classes(sizes, ceilings)) != count]


def self_test():
    bad = {
        "engine/bucket/a.cc": "#include <chrono>\nauto t = std::chrono::steady_clock::now();\n",
        "engine/log/b.cc": "#include <thread>\nstd::this_thread::sleep_for(x);\n",
        "router/node/c.cc": "#include <thread>\nstd::thread t;\n",
        "placement/d.cc": "std::random_device r;\n",
        "storage/node/e.cc": 'auto x = getenv("X");\n',
        "common/f.cc": "#include <fstream>\nstd::ifstream in;\n",
        "engine/store/g.h": '#include "engine/bucket/rows.h"\n',
        "engine/store/top.h": '#include "engine/store/delta/delta.h"\n',
        "engine/store/memory/sibling.h": '#include "engine/store/delta/delta.h"\n',
        "storage/node/h.h": "#include <grpcpp/grpcpp.h>\n",
        "engine/bucket/i.h": "#include <rocksdb/db.h>\n",
        "router/node/j.cc": '#include "env/sim/world.h"\n',
        "router/node/product.cc": '#include "env/posix/testing/temp_dir.h"\n',
        "router/node/j_test.cc": '#include "sim/cluster/cluster.h"\n',
        "engine/bucket/k.cc": "#include <unordered_map>\nstd::unordered_map<int, int> seen_;\nfor (auto& x : seen_) {}\n",
        "engine/bucket/u.cc": "absl::flat_hash_map<int, int> seen_;\nfor (auto& x : seen_) {}\n",
        "common/l.cc": "// TODO\n",
        "common/m.cc": "\n" * 700,
        "operator/node/n.cc": "#include <unistd.h>\n",
        "storage/main.cc": '#include "router/node/node.h"\n',
        "router/service/o.cc": '#include "engine/store/store.h"\n',
        "operator/admin/p.cc": '#include "storage/node/node.h"\n',
        "operator/node/q.cc": '#include "rpc/client/router_client.h"\n',
        "ctl/v.cc": "#include <string>\nstd::vector<int> v;\n",
        "clients/cpp/src/w.cc": '#include "common/status.h"\n',
        "clients/cpp/include/etalon/x.h": "#include <grpcpp/channel.h>\n",
        "storage/node/reads/y.cc": '#include "storage/node/calls/calls.h"\n',
        "storage/node/calls/z.cc": '#include "storage/node/shard.h"\n',
        "storage/node/hub.h": "class Hub final : public A,\n    private b::B, private C {};\n",
        "kube/flag.cc": "#include <memory>\nstd::weak_ptr<bool> alive = alive_;\n",
        "kube/self.cc": "#include <memory>\nself_ = std::make_shared<Watch*>(this);\n",
        "kube/capture.cc": "#include <memory>\nPost([this, round = std::weak_ptr(round_)] { if (!round.expired()) Run(); });\n",
        "ctl/r.cc": '#include "operator/node/node.h"\n',
        "proto/s.proto": "service S {\n  // Said.\n  rpc A(B) returns (C);\n  rpc D(B) returns (C);\n}\n",
    }
    missed = [path for path, text in bad.items() if not check(path, text)]
    declared = "std::unordered_set<int> seen_;\n"
    for walk in ("for (int x : seen_) {}\n", "auto it = seen_.begin();\n", "auto first = *all->seen_.cbegin();\n"):
        if not check("router/node/t.cc", walk, declared):
            missed.append("router/node/t.cc: " + walk.strip())
    if {"env/", "rpc/"} & set(unmatched_paths(["env/a.h", "moved/rpc/a.h"])) != {"rpc/"}:
        missed.append("a rule whose path matches no file")
    missed += self_test_of_classes()
    good = {"ctl/v.cc": '#include "env/disk.h"\nstd::string s;\n',
            "engine/bucket/a.cc": '// steady_clock is not used\nauto s = "std::thread";\n#include "engine/store/store.h"\n',
            "env/posix/b.cc": "#include <thread>\nstd::thread t;\n", "engine/bucket/c_test.cc": '#include "env/sim/world.h"\n',
            "router/node/d.cc": "bool b = seen_.contains(1);\nauto it = other_.begin();\n",
            "router/node/f.cc": "// In any order: it is a sum.\nfor (int x : seen_) sum += x;\n",
            "storage/main.cc": '#include <unistd.h>\n#include "env/posix/os.h"\n#include "rpc/program.h"\n',
            "storage/node/part.h": "class Part final : public A<int, int>, private b::B {};\n",
            "kube/shared.cc": "Post([weak = weak_from_this()] { if (auto self = weak.lock()) self->Run(); });\n",
            "proto/e.proto": "service S {\n  // Said.\n  rpc A(B) returns (C);\n}\n"}
    wrong = [path for path, text in good.items() if check(path, text, declared)]
    for path in missed:
        print(f"self-test: the fault in {path} was not seen")
    for path in wrong:
        print(f"self-test: {path} is fine, but: {check(path, good[path])}")
    return not missed and not wrong


def main():
    if "--self-test" in sys.argv:
        return 0 if self_test() else 1
    listed = subprocess.run(["git", "-C", str(ROOT), "ls-files", "*.h", "*.cc", "*.proto"], capture_output=True,
                            text=True, check=True)
    count = 0
    for name in unmatched_paths([include_name(path) for path in listed.stdout.split()]):
        print(f"cmake/lint/lint.py: a rule names {name}, which matches no file")
        count += 1
    sources = {}
    for path in listed.stdout.split():
        if not (ROOT / path).exists():
            continue
        text = (ROOT / path).read_text()
        if not path.endswith(".proto"):
            sources[include_name(path)] = text
        for line, what in check(include_name(path), text, headers_of(include_name(path), text)):
            print(f"{path}:{line}: {what}")
            count += 1
    for what in check_classes(class_sizes(sources), LARGE_CLASSES):
        print(what)
        count += 1
    print(f"{count} problems")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
