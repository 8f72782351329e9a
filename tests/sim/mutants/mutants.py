#!/usr/bin/env python3
"""The deliberate faults of mutants.toml.

    mutants.py run PROGRAM [NAME...]  runs each until a seed sees it; one that survives is a failure
    mutants.py doc [--check]          writes the table of docs/internals/mutations.md, or says that it is not current
    mutants.py check                  fails if the text of a fault is no longer in its source
    mutants.py files                  the sources that have faults, for CMake
    mutants.py copy FILE OUT          FILE as it is and with its faults: a switch chooses while the program runs
    mutants.py names OUT              a source file with the names of all

PROGRAM is build/dev/bin/etalon-sim-mutants; it runs single seeds too.
"""

import argparse
import concurrent.futures
import os
import pathlib
import re
import signal
import subprocess
import sys
import tomllib

ROOT = pathlib.Path(__file__).resolve().parents[3]
TABLE = tomllib.loads((ROOT / "tests/sim/mutants/mutants.toml").read_text(encoding="utf-8"))
PAGE = ROOT / "docs/internals/mutations.md"
# A run that does not end counts as a failure. The limit is CPU time, because CI runs this at a low priority beside other work.
SEED_CPU_SECONDS = 120


# ---- sources ----

def edits():
    for name, mutant in TABLE.items():
        for edit in mutant["edits"]:
            yield name, edit


def files():
    for name, edit in edits():
        if not (ROOT / edit["file"]).is_file():
            sys.exit(f"tests/sim/mutants/mutants.toml: {name} changes {edit['file']}, which does not exist")
    return sorted({edit["file"] for _, edit in edits()})


def both(name, was, becomes):
    """Code that does one or the other."""
    choice = f'etalon::sim::IsMutant("{name}")'
    if was[-1] in ";}":
        return f"if ({choice}) {{\n{becomes}\n}} else {{\n{was}\n}}"
    return f"({choice} ? ({becomes}) : ({was}))"


def copy(file):
    text = (ROOT / file).read_text(encoding="utf-8")
    places = []
    for name, edit in edits():
        if edit["file"] != file:
            continue
        pattern = r"\s+".join(re.escape(word) for word in edit["was"].split())
        found = list(re.finditer(pattern, text))
        if len(found) != 1:
            sys.exit(f"tests/sim/mutants/mutants.toml: the text that {name} changes is in {file} {len(found)} times, not once. "
                     f"Say what it is now, so that the fault stays what it was:\n{edit['was'].strip()}")
        places.append((found[0].start(), found[0].end(), both(name, found[0].group(), edit["is"].strip())))
    places.sort(reverse=True)
    for (start, _, _), (_, end, _) in zip(places, places[1:]):
        if end > start:
            sys.exit(f"tests/sim/mutants/mutants.toml: two faults change the same text of {file}")
    for start, end, code in places:
        text = text[:start] + code + text[end:]
    return '#include "sim/mutants/switch.h"\n' + text


def names():
    listed = "".join(f'    "{name}",\n' for name in TABLE)
    return ('#include "sim/mutants/switch.h"\n\nnamespace etalon::sim {\n\n'
            f"const std::vector<std::string_view> kMutants = {{\n{listed}}};\n\n}}  // namespace etalon::sim\n")


# ---- runs ----

def failure(program, scenario, seed, name=None):
    """What the simulator says of this seed; None: all is well."""
    command = [program, "--scenario", scenario, "--seed", str(seed)] + (["--mutant", name] if name else [])
    limited = ["prlimit", f"--cpu={SEED_CPU_SECONDS}:{SEED_CPU_SECONDS + 5}", "--core=0", *command]
    done = subprocess.run(limited, capture_output=True, text=True, check=False)
    if done.returncode == -signal.SIGXCPU:
        return "the run does not end"
    if done.returncode == 0:
        return None
    # A process that ends itself says why on standard error, and may say more after it.
    lines = (done.stdout + done.stderr).strip().splitlines() or [f"the run ended with {done.returncode}"]
    return " ".join(lines[:2])


def first_seen(program, name):
    """The first seed that sees the fault, and what is said then."""
    mutant = TABLE[name]
    for seed in sorted(range(1, mutant["seeds"] + 1), key=lambda seed: seed != mutant.get("try_first")):
        if what := failure(program, mutant["scenario"], seed, name):
            return seed, what
    return None, None


def run(program, chosen):
    seen = set()  # each scenario and seed that detected a fault
    good = True
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        for name, (seed, what) in zip(chosen, pool.map(lambda name: first_seen(program, name), chosen)):
            scenario = TABLE[name]["scenario"]
            if seed is None:
                print(f"FAILED {name}: {TABLE[name]['seeds']} seeds of {scenario} did not detect it", flush=True)
                good = False
                continue
            print(f"{name}: {scenario}, seed {seed}: {what}", flush=True)
            seen.add((scenario, seed))
        # The same seeds without a fault, or it was not the fault that they saw.
        control = sorted(seen)
        for (scenario, seed), what in zip(control, pool.map(lambda c: failure(program, *c), control)):
            if what:
                print(f"FAILED without a fault: {scenario}, seed {seed}: {what}")
                good = False
    print(f"{len(chosen)} faults; {len(control)} seeds without one")
    return good


# ---- the page ----

def page(text):
    """The page with the table as it is now; all else in it is written by hand."""
    rows = "".join(f"| {m['breaks']} | `{m['scenario']}` | {m['seeds']} | `{name}` |\n" for name, m in TABLE.items())
    head = "| what is wrong | seen by | seeds | name |\n|---|---|---|---|\n"
    return re.sub(r"(^\|.*\n)+", lambda _: head + rows, text, count=1, flags=re.M)


def doc(check):
    text = PAGE.read_text(encoding="utf-8")
    if check and page(text) != text:
        print("docs/internals/mutations.md is out of date with tests/sim/mutants/mutants.toml: run tests/sim/mutants/mutants.py doc")
        return False
    PAGE.write_text(page(text), encoding="utf-8")
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["run", "doc", "check", "files", "copy", "names"])
    parser.add_argument("--check", action="store_true")
    parser.add_argument("rest", nargs="*")
    args = parser.parse_args()
    if args.what == "files":
        print(";".join(files()), end="")
    elif args.what == "check":
        for file in files():
            copy(file)
    elif args.what == "copy":
        pathlib.Path(args.rest[1]).write_text(copy(args.rest[0]), encoding="utf-8")
    elif args.what == "names":
        pathlib.Path(args.rest[0]).write_text(names(), encoding="utf-8")
    elif args.what == "run":
        return 0 if run(args.rest[0], args.rest[1:] or list(TABLE)) else 1
    elif args.what == "doc":
        return 0 if doc(args.check) else 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
