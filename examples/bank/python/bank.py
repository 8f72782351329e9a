"""Opens accounts, moves money between them concurrently, and checks that the total is unchanged.

Usage: bank.py ADDRESS[,ADDRESS...] [SECONDS]

If ETALON_SECRET_DIR names a user's Secret, it logs in as that user, and "" selects the Secret's addresses.
"""

import json
import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import etalon

CUSTOMERS = [f"python-customer-{number}" for number in range(100)]
ACCOUNTS = ["checking", "savings"]
TELLERS = 16


def open_accounts(client: etalon.Client) -> None:
    """Gives every customer two accounts with 100 each."""
    for customer in CUSTOMERS:
        for account in ACCOUNTS:
            client.put(customer, "accounts", account, json.dumps({"balance": 100}))


def transfer(client: etalon.Client) -> bool:
    """Moves a random amount between the accounts of one customer, and reports whether it could."""
    source, target = random.sample(ACCOUNTS, 2)
    try:
        client.call(random.choice(CUSTOMERS), "bank.transfer", {"from": source, "to": target, "amount": random.randint(1, 50)})
    except etalon.FunctionFailed as error:
        if error.function_code != "INSUFFICIENT_FUNDS":
            raise
        return False
    return True


def total(client: etalon.Client) -> int:
    """Adds up the money in all buckets."""
    return sum(result.value for result in client.map_call("bank.total"))


def teller(client: etalon.Client, end: float) -> int:
    transfers = 0
    while time.monotonic() < end:
        transfers += transfer(client)
    return transfers


def main(addresses: str, seconds: str = "1") -> None:
    secret = os.environ.get("ETALON_SECRET_DIR") or None
    with etalon.Client(addresses, secret_directory=secret) as client, ThreadPoolExecutor(TELLERS) as threads:
        open_accounts(client)
        before = total(client)
        end = time.monotonic() + float(seconds)
        tellers = [threads.submit(teller, client, end) for _ in range(TELLERS)]
        transfers = sum(one.result() for one in tellers)
        after = total(client)
    print(f"{transfers} transfers, total {after}")
    if after != before:
        sys.exit(f"the total changed from {before} to {after}")


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
