"""Usage: replay_feed.py EXPORT CHANGES FINAL

Applies the output of `etalonctl watch` to an export, and fails unless the result equals the final export and differs from the first.
All keys and values must be text, and no record may expire.
"""

import json
import sys
from pathlib import Path
from typing import Any

Records = dict[tuple[str | int, str, str], str]


def lines(path: str) -> list[Any]:
    """Leaves out a last line that is still being written."""
    return [json.loads(line) for line in Path(path).read_bytes().split(b"\n")[:-1]]


def identity(record: dict[str, Any]) -> tuple[str | int, str, str]:
    return record.get("shardKey", record.get("routingValue")), record["space"], record["key"]


def exported(path: str) -> Records:
    return {identity(record): record["value"] for record in lines(path)}


def main(first: str, changes: str, final: str) -> None:
    records, expected = exported(first), exported(final)
    if records == expected:
        sys.exit("nothing was written between the exports")
    events = lines(changes)
    for change in (change for event in events for change in event["changes"]):
        if "removesKeyless" in change:
            records.pop((change["removesKeyless"], change["space"], change["key"]), None)
        if change["action"] == "put":
            records[identity(change)] = change["value"]
        else:
            records.pop(identity(change), None)
    wrong = [key for key in records.keys() | expected.keys() if records.get(key) != expected.get(key)]
    if wrong:
        sys.exit(f"{len(wrong)} records differ after {len(events)} events, such as {wrong[0]}")
    print(f"{len(records)} records are equal after {len(events)} events")


if __name__ == "__main__":
    main(*sys.argv[1:])
