"""Tests the client on PYTHONPATH under real servers and task queues, against a local collection. tests/long/python-servers installs them.

Each setup runs twice: NAME/created creates the client at import, and NAME/used also makes a call there.
"""

import argparse
import asyncio
import random
import re
import shutil
import signal
import sys
import tempfile
from pathlib import Path

import etalon
import grpc
from setups import SETUPS, Setup
from trial import Trial

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[2] / "conformance"))
from collection import WITH_FUNCTIONS, Collection

COLLECTION_PORTS = 100


async def run(options: argparse.Namespace, cases: dict[str, tuple[Setup, bool]], work: Path) -> bool:
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, asyncio.current_task().cancel)  # So that the collection is stopped.
    collection = Collection(work / "servers", {"shardNum": 1, "replicasPerShard": 1, "router": {"replicas": 2}} | WITH_FUNCTIONS)
    slots = asyncio.Semaphore(options.jobs)

    async def passes(name: str, port: int) -> bool:
        trial = Trial(*cases[name], work, ",".join(collection.addresses()), port)
        async with slots:
            try:
                print(f"ok      {name} {await asyncio.to_thread(trial.run)}", flush=True)
            except Exception as error:  # noqa: BLE001 (The other cases still run.)
                print(f"FAILED  {name} {error!r}; see {trial.directory}", flush=True)
                return False
        return True

    async with collection.running(options.bin.resolve(), options.base_port):
        await collection.ready()
        return all(await asyncio.gather(*(passes(name, port) for port, name in enumerate(cases, options.base_port + COLLECTION_PORTS))))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True, help="directory of the programs")
    parser.add_argument("--only", default="", help="regular expression for the names of the cases")
    parser.add_argument("--skip", default="^$", help="regular expression for the names of cases to leave out")
    parser.add_argument("--jobs", type=int, default=2, help="cases that run at a time")
    parser.add_argument("--base-port", type=int, default=random.randrange(10_000, 30_000), help="lowest of the 200 ports used")
    options = parser.parse_args()
    cases = {name: (setup, when == "used") for setup in SETUPS for when in ("created", "used")
             if re.search(options.only, name := f"{setup.name}/{when}") and not re.search(options.skip, name)}
    if not cases:
        parser.error(f"no case matches {options.only}")
    # Apache's workers may not be allowed to read the checkout.
    work = Path(tempfile.mkdtemp(prefix="etalon-servers-"))
    work.chmod(0o755)
    shutil.copytree(HERE, work / "code")
    shutil.copytree(Path(etalon.__file__).parent, work / "code" / "etalon")
    print(f"grpcio {grpc.__version__}", flush=True)
    if not asyncio.run(run(options, cases, work)):
        return 1
    shutil.rmtree(work)
    return 0


if __name__ == "__main__":
    sys.exit(main())
