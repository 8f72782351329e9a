"""The steps of tests/long/full-volume. The arguments are the directory of the programs and the size of the volume in MiB."""

import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import etalon

MIB = 1 << 20
VALUE_BYTES = 16 << 10
MANIFEST = """
apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata: {name: full}
spec:
  version: 0.4.0
  shardNum: 1
  bucketCount: 100
  shardBy: {field: customer, type: String, hash: Murmur3}
  replicasPerShard: 1
  spaces: [{name: rows}]
  router: {replicas: 1}
"""


def value_of(number):
    return random.Random(number).randbytes(VALUE_BYTES)


def wait_for(what, condition, seconds=300):
    began = time.monotonic()
    while not condition():
        assert time.monotonic() - began < seconds, f"timed out: {what}"
        time.sleep(0.2)
    print(f"{what} after {time.monotonic() - began:.0f} s", flush=True)


def succeeds(call, *arguments):
    try:
        call(*arguments)
    except etalon.Error as error:
        if error.reason not in ("DISK_FULL", "OVERLOADED"):
            raise
        return False
    return True


class Collection:
    def __init__(self, data):
        self.data = data
        wait_for("the collection is ready", lambda: self.ready() == "AsSpecified")
        self.client = etalon.Client(self.processes("routers")[0]["address"], timeout=30)

    def processes(self, kind):
        return json.loads((self.data / "endpoints.json").read_text())[kind]

    def ready(self):
        path = self.data / "status.json"
        conditions = json.loads(path.read_text())["conditions"] if path.exists() else []
        return next((condition["reason"] for condition in conditions if condition["type"] == "Ready"), "")

    def free_mib(self):
        return shutil.disk_usage(self.data / "storage").free // MIB

    def put(self, number):
        return succeeds(self.client.put, str(number), "rows", "k", value_of(number))

    def delete(self, number):
        return succeeds(self.client.delete, str(number), "rows", "k")

    def fill(self):
        """Returns the number of records, once puts have failed for ten seconds."""
        count, stored_at = 0, time.monotonic()
        while time.monotonic() - stored_at < 10:
            if self.put(count):
                count, stored_at = count + 1, time.monotonic()
            else:
                time.sleep(0.2)
        print(f"{count * VALUE_BYTES // MIB} MiB are stored, and {self.free_mib()} MiB are free", flush=True)
        return count

    def expect_steady(self, seconds):
        free, rejected, end = [], 0, time.monotonic() + seconds
        while time.monotonic() < end:
            rejected += not self.delete(-1)
            free.append(self.free_mib())
            time.sleep(0.2)
        print(f"{rejected} of {len(free)} deletes were rejected, with {min(free)} to {max(free)} MiB free", flush=True)
        assert rejected == 0 and min(free) > 0


def check(collection):
    count = collection.fill()
    collection.expect_steady(70)  # This includes a checkpoint.
    assert collection.ready() == "DiskFull", collection.ready()
    os.kill(collection.processes("storages")[0]["pid"], signal.SIGKILL)
    assert collection.client.get("0", "rows", "k") == value_of(0)
    collection.expect_steady(20)

    assert all(collection.delete(number) for number in range(0, count, 3)), "a delete was rejected"
    wait_for("a put succeeds", lambda: collection.put(count))
    wait_for("the collection is ready", lambda: collection.ready() == "AsSpecified")
    print(f"{collection.free_mib()} MiB are free", flush=True)
    for number in range(0, count, 7):
        assert collection.client.get(str(number), "rows", "k") == (value_of(number) if number % 3 else None), number


def main(programs, volume_mib):
    with tempfile.TemporaryDirectory() as directory:
        data = Path(directory)
        (data / "full.yaml").write_text(MANIFEST)
        (data / "storage").mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={volume_mib}m", "tmpfs", data / "storage"], check=True)
        command = [f"{programs}/etalon-operator", "--platform=local", f"--manifest={data}/full.yaml", f"--data={data}"]
        environment = {**os.environ, "ETALON_MEMORY_BYTES": "2Gi"}
        with subprocess.Popen([*command, "--stop-children-on-exit"], env=environment, stderr=subprocess.DEVNULL) as operator:
            try:
                check(Collection(data))
            finally:
                operator.terminate()
                operator.wait()
                subprocess.run(["umount", "--lazy", data / "storage"], check=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
