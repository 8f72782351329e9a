#!/usr/bin/env python3
"""Keeps a copy of a collection in SQLite, through the change feed. Query the view `live`.

It can be killed at any time, and continues where it stopped. With ETALON_SECRET_DIR it connects with that Secret.
"""

import argparse
import contextlib
import logging
import os
import sqlite3
import time

import etalon

# `sharding_key` has no type, so it keeps integers, text and bytes apart. A keyless record has its routing value there, as text.
SCHEMA = """
PRAGMA journal_mode = WAL;
PRAGMA synchronous = FULL;
CREATE TABLE IF NOT EXISTS records (
    space TEXT, keyless INTEGER, sharding_key, key BLOB, value BLOB, expires_at_millis INTEGER,
    PRIMARY KEY (space, keyless, sharding_key, key));
CREATE TABLE IF NOT EXISTS position (id INTEGER PRIMARY KEY, token BLOB);
CREATE VIEW IF NOT EXISTS live AS SELECT * FROM records
    WHERE expires_at_millis IS NULL OR expires_at_millis > (julianday('now') - julianday('1970-01-01')) * 86400000;
"""
OF_OWNER = "space = ? AND keyless = ? AND sharding_key = ?"
log = logging.getLogger("mirror")


def owner(space: str, sharding_key: etalon.ShardingKey) -> tuple[str, bool, int | str | bytes]:
    if isinstance(sharding_key, etalon.RoutingValue):
        return space, True, str(sharding_key.value)
    return space, False, sharding_key


def put(db: sqlite3.Connection, record: etalon.Record | etalon.Change) -> None:
    expiry = round(record.expires_at.timestamp() * 1000) if record.expires_at else None
    db.execute("REPLACE INTO records VALUES (?, ?, ?, ?, ?, ?)", (*owner(record.space, record.sharding_key), record.key, record.value, expiry))


def delete(db: sqlite3.Connection, space: str, sharding_key: etalon.ShardingKey, key: bytes) -> None:
    db.execute(f"DELETE FROM records WHERE {OF_OWNER} AND key = ?", (*owner(space, sharding_key), key))


def delete_range(db: sqlite3.Connection, change: etalon.Change) -> None:
    keys, bounds = ("key >= ? AND key < ?", [change.start, change.end]) if change.end else ("key >= ?", [change.start])
    db.execute(f"DELETE FROM records WHERE {OF_OWNER} AND {keys}", (*owner(change.space, change.sharding_key), *bounds))


def apply(db: sqlite3.Connection, batch: etalon.ChangeBatch) -> None:
    with db:  # One transaction has the changes and the token.
        for space in batch.dropped_spaces:
            db.execute("DELETE FROM records WHERE space = ?", (space,))
        for event in batch.events:
            for change in event.changes:
                if change.removes_keyless:
                    delete(db, change.space, change.removes_keyless, change.key)
                if change.kind is etalon.ChangeKind.PUT:
                    put(db, change)
                elif change.kind is etalon.ChangeKind.DELETE_RANGE:
                    delete_range(db, change)
                else:  # DELETE or EXPIRED
                    delete(db, change.space, change.sharding_key, change.key)
        db.execute("REPLACE INTO position VALUES (0, ?)", (batch.token,))


def copy(db: sqlite3.Connection, client: etalon.Client, spaces: list[str] | None) -> bytes:
    """Replaces all records in one transaction, and returns the token from which to watch."""
    log.info("copying the collection")
    with contextlib.closing(client.watch(spaces=spaces)) as watch:
        token = next(watch).token
    with db:
        db.execute("DELETE FROM records")
        for space in spaces or [""]:
            for record in client.scan_all(space):
                put(db, record)
        db.execute("REPLACE INTO position VALUES (0, ?)", (token,))
    return token


def follow(db: sqlite3.Connection, client: etalon.Client, spaces: list[str] | None, consumer: str) -> None:
    while True:
        stored = db.execute("SELECT token FROM position").fetchone()
        try:
            token = stored[0] if stored else copy(db, client, spaces)
            for batch in client.watch(spaces=spaces, resume=token, consumer=consumer):
                if batch.outage or batch.unavailable_shards:
                    log.warning("changes are delayed: %s", batch.outage or ", ".join(batch.unavailable_shards))
                apply(db, batch)
        except (etalon.CursorExpired, etalon.HistoryChanged) as error:
            log.warning("the copy has a gap: %s", error)
            with db:
                db.execute("DELETE FROM position")
        except etalon.DeadlineExceeded as error:
            log.warning("trying again: %s", error)
        time.sleep(1)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("database", help="the SQLite file, which is created if it is missing")
    parser.add_argument("routers", nargs="?", default="", help="HOST:PORT[,HOST:PORT...]; default: the Secret's addresses")
    parser.add_argument("--space", action="append", dest="spaces", help="may be repeated; default: all spaces")
    parser.add_argument("--consumer", default="", help="a name in spec.changes.consumers")
    options = parser.parse_args()
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    try:
        with (etalon.Client(options.routers, secret_directory=os.environ.get("ETALON_SECRET_DIR") or None) as client,
              contextlib.closing(sqlite3.connect(options.database)) as db):
            db.executescript(SCHEMA)
            follow(db, client, options.spaces, options.consumer)
    except (etalon.Error, sqlite3.Error, ValueError) as error:
        parser.exit(1, f"{parser.prog}: {error}\n")
    except KeyboardInterrupt:
        parser.exit(130)


if __name__ == "__main__":
    main()
