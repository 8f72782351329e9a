"""Runs the recipes of docs/develop/ with awkward input.

docs.sh starts the collection, and writes the Python examples of those pages to develop.py. Importing it runs them.
"""

import base64
import contextlib
import json
import os
import re
import sqlite3
import subprocess
import sys
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import develop
import etalon
import grpc
import mirror
from develop import client
from etalon._generated import store_pb2 as api

DOCS = Path(__file__).resolve().parents[2] / "docs"
MIRROR = DOCS.parent / "examples/mirror/mirror.py"
MIB = 1 << 20
HUGE = "x" * 5000  # Longer than a key.
LONG_NUMBER = 10**20
TEXTS = ["a", "ab", "a/", 'a"/', "a\\", "a\0", "a\0b", "1", "é", " "]


def without(fields, name):
    return {key: value for key, value in fields.items() if key != name}


def reset_journals():
    as_admin = without(os.environ, "ETALON_SECRET_DIR")
    subprocess.run(["etalonctl", "changes", "reset", "--yes"], env=as_admin, check=True, stdout=subprocess.DEVNULL)


class RecipeTest(unittest.TestCase):
    def setUp(self):
        self.customer = self.id()

    def call(self, function, args=None):
        return client.call(self.customer, function, args)

    def call_at(self, now, function, args=None):
        module, name = function.split(".")
        return self.call("frozen.call", {"now": now, "module": module, "name": name} | ({"args": args} if args else {}))

    def records(self):
        return [(record.space, record.key, record.value, record.expires_at) for record in client.scan(self.customer)]

    def assert_rejected(self, function, arguments):
        """Each argument fails the function, and changes nothing."""
        before = self.records()
        for args in arguments:
            with self.subTest(args=str(args)[:200]):
                self.assertRaises(etalon.FunctionFailed, self.call, function, args)
        self.assertEqual(self.records(), before)

    def open_accounts(self):
        client.put(self.customer, "accounts", "checking", '{"balance": 100}')
        client.put(self.customer, "accounts", "savings", '{"balance": 0}')

    def balances(self):
        return [json.loads(record.value)["balance"] for record in client.scan(self.customer, "accounts")]

    def plain_grpc(self, options=()):
        """Returns a function that calls a unary method without the client library."""
        secret = Path(os.environ["ETALON_SECRET_DIR"])
        login = base64.b64encode(b":".join((secret / name).read_bytes().strip() for name in ("username", "password")))
        channel = self.enterContext(grpc.secure_channel(
            (secret / "address").read_text().strip().split(",")[0], grpc.ssl_channel_credentials((secret / "ca.crt").read_bytes()),
            [("grpc.ssl_target_name_override", (secret / "server-name").read_text().strip()), *options]))
        return lambda method, request: channel.unary_unary(f"/etalon.api.v1.Store/{method}")(
            request.SerializeToString(), timeout=60, metadata=[("authorization", "Basic " + login.decode())])

    def wait_until(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.05)


class IdempotencyKey(RecipeTest):
    def setUp(self):
        super().setUp()
        self.open_accounts()
        self.task = {"id": "t", "deadline": int(time.time()) + 3600, "args": {"from": "checking", "to": "savings", "amount": 1}}

    def test_a_redelivery_after_the_request_id_is_forgotten_pays_nothing(self):
        call, key = self.plain_grpc(), api.ShardingKey(text=self.customer)
        delivery = api.CallRequest(sharding_key=key, function="once.transfer", args_json=json.dumps(self.task),
                                   request_id=api.RequestId(client=1, sequence=1, ttl_millis=1000))
        first = call("Call", delivery)

        # A later ID with the same TTL shows when the shard has forgotten both: its write is applied again.
        def hits():
            call("Call", api.CallRequest(sharding_key=key, function="limiter.allow", args_json='{"name": "n", "limit": 9, "seconds": 600}',
                                         request_id=api.RequestId(client=1, sequence=2, ttl_millis=1000)))
            return int(client.get(self.customer, "hits", "n"))

        self.wait_until(lambda: hits() > 1)
        self.assertEqual(call("Call", delivery), first)
        self.assertEqual(self.call("once.transfer", self.task), json.loads(api.CallResponse.FromString(first).result_json))
        self.assertEqual(self.balances(), [99, 1])

    def test_concurrent_duplicates_pay_once_and_similar_ids_do_not_collide(self):
        tasks = [self.task | {"id": text} for text in TEXTS for _ in range(8)]
        with ThreadPoolExecutor(16) as workers:
            results = list(workers.map(lambda task: (task["id"], self.call("once.transfer", task)["number"]), tasks))
        self.assertEqual(len(set(results)), len(TEXTS))
        self.assertEqual(self.balances(), [100 - len(TEXTS), len(TEXTS)])

    def test_a_delivery_after_the_record_has_expired_pays_nothing(self):
        task = self.task | {"deadline": int(time.time()) - 60}
        self.call_at(task["deadline"] - 0.001, "once.transfer", task)
        self.assertIsNone(client.get(self.customer, "tasks", "t"))
        self.assertRaisesRegex(etalon.FunctionFailed, "deadline has passed", self.call, "once.transfer", task)
        self.assertRaisesRegex(etalon.FunctionFailed, "deadline has passed", self.call_at, task["deadline"], "once.transfer", task)
        self.assertEqual(self.balances(), [99, 1])

    def test_a_failed_task_can_succeed_later(self):
        self.task["args"]["amount"] = 101
        self.assert_rejected("once.transfer", [self.task])
        client.put(self.customer, "accounts", "checking", '{"balance": 300}')
        self.assertEqual([self.call("once.transfer", self.task)["to"] for _ in range(2)], [101, 101])

    def test_invalid_tasks(self):
        task, deadline = self.task, self.task["deadline"]
        self.assert_rejected("once.transfer", [
            None, "t", *(without(task, name) for name in task), *(task | {"id": bad} for bad in ("", 1, LONG_NUMBER, None, HUGE)),
            *(task | {"deadline": bad} for bad in (str(deadline), deadline + 0.5, deadline * 1000, 3600, -1, LONG_NUMBER, None)),
            *(task | {"args": task["args"] | {"amount": bad}} for bad in (0, -1, 0.5, "1", LONG_NUMBER))])
        self.call("once.transfer", task)
        self.assert_rejected("once.transfer", [task | {"args": task["args"] | {"amount": 2}}, task | {"deadline": deadline + 1}])


class CopySpace(RecipeTest):
    def test_records_get_the_default_ttl_and_changes_during_the_copy_win(self):
        for key in ("", "kept", "changed", "rewritten", "deleted"):
            client.put(self.customer, "orders", key, "old")
        scanned = list(client.scan(self.customer, "orders"))
        for space in ("orders", "logins"):
            client.put(self.customer, space, "changed", "new")
            client.put(self.customer, space, "rewritten", "old")
            client.delete(self.customer, space, "deleted")
        with mock.patch.object(develop, "client", mock.Mock(scan_all=lambda _: scanned, txn=client.txn)):
            develop.copy_space("orders", "logins")
            develop.copy_space("orders", "logins")
        copies = list(client.scan(self.customer, "logins"))
        self.assertEqual({record.key: record.value for record in copies},
                         {b"": b"old", b"kept": b"old", b"changed": b"new", b"rewritten": b"old"})
        self.assertTrue(all(record.expires_at for record in copies))


class Logins(RecipeTest):
    def test_only_the_exact_token_logs_in(self):
        client.put(self.customer, "logins", "token", "", ttl=600)
        before = self.records()
        for token in ("", "toke", "token\0", "tokens", HUGE):
            self.assertIsNone(develop.renew_login(self.customer, token))
        self.assertEqual(self.records(), before)
        self.assertEqual(develop.renew_login(self.customer, "token"), b"")
        self.assertGreater(self.records()[0][3], before[0][3])

    def test_a_login_that_ends_during_its_renewal_stays_ended(self):
        client.put(self.customer, "logins", "token", "laptop")
        with mock.patch.object(develop, "client", mock.Mock(get=client.get_and_delete, update=client.update)):
            self.assertIsNone(develop.renew_login(self.customer, "token"))
        self.assertEqual(self.records(), [])


class Limiter(RecipeTest):
    def test_invalid_rules(self):
        rule = {"name": "n", "limit": 2, "seconds": 600}
        invalid = [None, *(without(rule, name) for name in rule), without(rule, "seconds") | {"second": 600},
                   *(rule | {"seconds": bad} for bad in (0, -1, "600", "keep", "never", None, False)),
                   *(rule | {"limit": bad} for bad in (-1, 1.5, "2", None, LONG_NUMBER)), *(rule | {"name": bad} for bad in (1, None, HUGE))]
        self.assert_rejected("limiter.allow", [*invalid, *(rule | {"seconds": bad} for bad in (0.0001, 10**10, LONG_NUMBER))])
        self.assertTrue(self.call("limiter.allow", rule))
        self.assert_rejected("limiter.allow", invalid)

    def test_each_name_gets_exactly_its_limit(self):
        names = ["", *TEXTS]
        with ThreadPoolExecutor(16) as workers:
            allowed = workers.map(lambda name: (name, self.call("limiter.allow", {"name": name, "limit": 3, "seconds": 600})), names * 5)
            self.assertCountEqual([name for name, ok in allowed if ok], names * 3)
        self.assertFalse(self.call("limiter.allow", {"name": "none", "limit": 0, "seconds": 600}))

    def test_hits_do_not_extend_the_window_and_it_ends(self):
        rule = {"name": "n", "limit": 2, "seconds": 600}
        self.call("limiter.allow", rule)
        end = self.records()[0][3]
        self.assertEqual([self.call("limiter.allow", rule) for _ in range(2)], [True, False])
        self.assertEqual(self.records()[0][3], end)
        short = {"name": "short", "limit": 1, "seconds": 0.25}
        self.assertTrue(self.call("limiter.allow", short))
        self.wait_until(lambda: self.call("limiter.allow", short))


class OrderHistory(RecipeTest):
    def test_numbers_sort_by_value_or_are_rejected(self):
        numbers = [0, 9, 10, 255, 256, 10**10 - 1, 10**10, 2**63, 2**64 - 1]
        client.put_many((self.customer, "orders", develop.order_key(number), str(number)) for number in numbers)
        self.assertEqual([int(record.value) for record in client.scan(self.customer, "orders", reverse=True)], numbers[::-1])
        for bad in (-1, 2**64, 1.5, "1", None):
            self.assertRaises((OverflowError, AttributeError), develop.order_key, bad)

    def test_a_token_of_another_customer_is_rejected(self):
        for token in (develop.latest.next_token, "\0", HUGE):
            self.assertRaises(etalon.InvalidArgument, client.scan_page, self.customer, "orders", reverse=True, token=token)


class Queue(RecipeTest):
    def test_jobs_come_back_unchanged_and_in_order(self):
        jobs = ["", *TEXTS, 0, 1, -1, 0.1, LONG_NUMBER, False, [], {}, [None], {"id": LONG_NUMBER + 1}, "x" * 59000]
        for job in jobs:
            self.call("queue.push", job)
        taken = [self.call_at(time.time() + 10, "queue.take")["job"] for _ in jobs]
        self.assertEqual(json.dumps(taken), json.dumps(jobs))
        self.assertIsNone(self.call("queue.take"))

    def test_a_job_that_could_not_be_taken_is_rejected(self):
        self.assert_rejected("queue.push", [None, "x" * 60000, "\0" * 11000, json.loads("[" * 100 + "]" * 100)])

    def test_a_late_worker_does_not_delete_a_new_job(self):
        self.call_at(1000, "queue.push", "slow")
        late = self.call_at(1000, "queue.take")
        self.assertIsNone(self.call_at(1059.999, "queue.take"))
        self.assertEqual(self.call_at(1060, "queue.take")["job"], "slow")
        self.call_at(1060, "queue.push", "new")
        client.delete(self.customer, "jobs", late["receipt"])
        self.assertEqual([record.value for record in client.scan(self.customer, "jobs")], [b'"new"', b'"slow"'])


class Index(RecipeTest):
    def test_each_payee_finds_only_its_payments(self):
        payees = [1, 12, 100, -1, 0, 2**63 - 1, "", "12", *TEXTS]
        ids = {payee: [f"{text}{number}" for text in ("", "/", "2", '"/')] for number, payee in enumerate(payees, 100)}
        ids[1].append("23")
        ids[12].append("3")
        for payee in payees:
            for payment in ids[payee]:
                self.call("payments.put", {"id": payment, "payee": 1})
                self.call("payments.put", {"id": payment, "payee": payee})
        self.assertEqual({payee: self.call("payments.find", payee) for payee in payees}, {payee: sorted(ids[payee]) for payee in payees})
        self.assertEqual(self.call("payments.find", HUGE), [])

    def test_invalid_payments(self):
        self.call("payments.put", {"id": "p", "payee": 1, "amount": LONG_NUMBER + 1})
        self.assertEqual(json.loads(client.get(self.customer, "payments", "p"))["amount"], LONG_NUMBER + 1)
        payees = [None, 1.0, 1.5, LONG_NUMBER, True, [1], {}]
        self.assert_rejected("payments.find", payees)
        self.assert_rejected("payments.put", [
            None, {"id": "p"}, {"id": "p", "paye": 1}, {"payee": 1}, *({"id": "p", "payee": bad} for bad in [*payees, HUGE]),
            *({"id": bad, "payee": 1} for bad in (1, LONG_NUMBER, None, HUGE))])


class Worker(RecipeTest):
    def test_an_idle_worker_makes_no_call_until_a_job_arrives(self):
        watch, calls = client.watch, []

        def quiet_at_first(**selection):
            for batch in watch(**selection):
                yield batch
                if len(calls) == 1:
                    yield from [etalon.ChangeBatch([], batch.token, [], [])] * 3
                    self.assertEqual(calls, ["queue.take"])
                    self.call("queue.push", "late")

        def counted(*arguments, call=client.call):
            calls.append(arguments[1])
            return call(*arguments)

        with mock.patch.object(client, "watch", quiet_at_first), mock.patch.object(client, "call", counted):
            self.assertEqual(next(develop.jobs(self.customer))["job"], "late")
        self.assertEqual(calls, ["queue.take", "queue.push", "queue.take"])

    def test_the_job_of_a_failed_worker_is_taken_without_an_event(self):
        past = int(time.time()) - 58
        self.call_at(past, "queue.push", "job")
        self.call_at(past, "queue.take")
        self.assertEqual(next(develop.jobs(self.customer))["job"], "job")


class Emails(RecipeTest):
    def entries(self, email):
        return [entry.key.decode().removeprefix("entry/") for entry in client.scan(email, "emails", prefix="entry/")]

    def index_until(self, condition):
        deadline = time.monotonic() + 60
        for _ in develop.index_emails():
            if condition():
                return
            self.assertLess(time.monotonic(), deadline)

    def test_changed_shared_erased_and_unusable_addresses(self):
        for customer, email in (("e1", "old@x"), ("e2", "both@x"), ("e3", "gone@x"), ("e4", "x" * MIB), ("e5", ""), (HUGE, "a@x"), (b"\xff", "a@x")):
            client.put(customer, "customers", "email", email)
        self.index_until(lambda: self.entries("old@x") and self.entries("both@x") and self.entries("gone@x"))
        client.put("e1", "customers", "email", "both@x")
        client.delete_all("e3")
        self.assertEqual(develop.find_by_email("old@x"), [])
        self.index_until(lambda: develop.find_by_email("both@x") == ["e1", "e2"] and not self.entries("gone@x"))
        self.assertEqual([one for one in client.scan_all("emails") if one.key.endswith(b"/e3") or one.sharding_key == "old@x"], [])

    def test_changes_in_a_gap_are_found(self):
        client.put("e6", "customers", "email", "before@x")
        self.index_until(lambda: self.entries("before@x"))
        client.delete("e6", "customers", "email")
        client.put("e7", "customers", "email", "after@x")
        reset_journals()
        self.index_until(lambda: self.entries("after@x") and not self.entries("before@x"))


class Mirror(RecipeTest):
    def start(self):
        process = self.enterContext(subprocess.Popen([sys.executable, MIRROR, self.file, "--consumer", "search-index", "--space", "orders",
                                                      "--space", "logins"]))
        self.addCleanup(process.kill)
        return process

    def assert_converges(self, process):
        deadline, rows, expected = time.monotonic() + 60, None, set()
        while rows != expected and time.monotonic() < deadline and process.poll() is None:
            time.sleep(0.2)
            # The records of the examples may expire meanwhile.
            expected = {(one.space, isinstance(one.sharding_key, etalon.RoutingValue), mirror.owner("", one.sharding_key)[2], one.key, one.value)
                        for space in ("orders", "logins") for one in client.scan_all(space)}
            with contextlib.suppress(sqlite3.OperationalError), contextlib.closing(sqlite3.connect(self.file)) as db:
                rows = set(db.execute("SELECT space, keyless, sharding_key, key, value FROM live"))
        self.assertEqual(rows, expected)

    def test_it_converges_across_a_kill_and_a_gap(self):
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory()), "bank.db")
        owners = [*TEXTS, b"\xff", etalon.RoutingValue(1)]
        client.put_many((owner, "orders", key, key) for owner in owners for key in TEXTS)
        process = self.start()
        self.assert_converges(process)
        client.delete_range("a", "orders", prefix="a\0")
        client.delete_range("ab", "orders", start="a")
        client.delete_all("1")
        client.delete(b"\xff", "orders", "a")
        client.put("a", "logins", "k", "v", expires_at=time.time() - 1)
        self.assert_converges(process)
        for gap in (False, True):
            process.kill()
            process.wait()
            client.delete("é", "orders", TEXTS[gap])
            if gap:
                reset_journals()
            process = self.start()
            self.assert_converges(process)

    def test_dropped_spaces_keyless_records_and_a_failed_batch(self):
        def batch(token, *changes, dropped=()):
            return etalon.ChangeBatch([etalon.ChangeEvent(list(changes), None)], token, [], list(dropped))

        put, keyless = etalon.ChangeKind.PUT, etalon.RoutingValue(7)
        db = self.enterContext(contextlib.closing(sqlite3.connect(":memory:")))
        db.executescript(mirror.SCHEMA)
        mirror.apply(db, batch(b"1", etalon.Change(put, keyless, "s", b"k"), etalon.Change(put, "7", "s", b"k"), etalon.Change(put, "a", "t", b"old")))
        mirror.apply(db, batch(b"2", etalon.Change(put, "a", "s", b"k", removes_keyless=keyless), etalon.Change(put, "a", "t", b"new"), dropped="t"))
        self.assertRaises(sqlite3.Error, mirror.apply, db, batch(b"3", etalon.Change(put, object(), "s", b"k"), dropped="s"))
        self.assertEqual(set(db.execute("SELECT space, keyless, sharding_key, key FROM live")),
                         {("s", 0, "7", b"k"), ("s", 0, "a", b"k"), ("t", 0, "a", b"new")})
        self.assertEqual(list(db.execute("SELECT token FROM position")), [(b"2",)])


class Keys(RecipeTest):
    def test_erasing_a_customer_spares_similar_ones(self):
        customers = ["", *TEXTS]
        client.put_many((customer, "orders", "", "v") for customer in customers)
        for erased, customer in enumerate(customers, 1):
            client.delete_all(customer)
            self.assertEqual(client.batch_get([(other, "orders", "") for other in customers]), [None] * erased + [b"v"] * (len(customers) - erased))

    def test_routing_values_at_and_beyond_the_limits(self):
        for value in (0, 400, 400 * 2**32 - 1):
            client.put(etalon.RoutingValue(value), "orders", "routed", str(value))
            self.addCleanup(client.delete, etalon.RoutingValue(value), "orders", "routed")
            self.assertIn(str(value).encode(), [record.value for record in client.scan(space="orders", bucket=value % 400)])
        for bad in (-1, 400 * 2**32, 2**64, 1.5, "1"):
            with self.assertRaises((etalon.InvalidArgument, TypeError, ValueError)):
                client.put(etalon.RoutingValue(bad), "orders", "routed", "")


class ReadModifyWrite(RecipeTest):
    def test_invalid_moves_change_nothing(self):
        self.open_accounts()
        moves = [("checking", "checking", 1), ("checking", b"checking", 1), ("checking", "saving", 1), ("", "savings", 1),
                 *(("checking", "savings", bad) for bad in (0, -1, 101, 0.5, "1", None, LONG_NUMBER))]
        for move in moves:
            self.assertRaises((KeyError, ValueError), develop.move, self.customer, *move)
        self.assertEqual(self.balances(), [100, 0])

    def test_concurrent_moves_lose_nothing(self):
        self.open_accounts()
        with ThreadPoolExecutor(4) as workers:
            list(workers.map(lambda _: develop.move(self.customer, "checking", "savings", 1), range(12)))
        self.assertEqual(self.balances(), [88, 12])

    def test_a_record_that_expires_meanwhile_is_not_revived(self):
        def expire(value):
            client.put(self.customer, "hits", "k", value, expires_at=time.time() - 3600)
            return [value]

        client.put(self.customer, "hits", "k", "", ttl=600)
        self.assertRaises(KeyError, develop.modify, self.customer, "hits", ["k"], expire, ttl=etalon.KEEP_TTL)
        self.assertEqual(self.records(), [])

    def test_keep_ttl_follows_earlier_mutations(self):
        keep = etalon.Put("hits", "k", "", ttl=etalon.KEEP_TTL)
        client.txn(self.customer, mutations=[etalon.Put("hits", "k", "", ttl=600), keep])
        self.assertIsNotNone(self.records()[0][3])
        client.txn(self.customer, mutations=[etalon.Delete("hits", "k"), keep])
        self.assertIsNone(self.records()[0][3])


class PlainGrpc(RecipeTest):
    def test_the_largest_batch_get_fits_the_documented_message_size(self):
        size = int(re.search(r"received messages to \*\*(\d+) MiB", (DOCS / "develop/grpc.md").read_text())[1]) * MIB
        client.put(self.customer, "hits", "k", bytes(32 * MIB // 1000), ttl=600)
        self.addCleanup(client.delete_all, self.customer)
        request = api.BatchGetRequest(requests=[api.GetRequest(sharding_key=api.ShardingKey(text=self.customer), space="hits", key=b"k")] * 1000)
        with self.assertRaises(grpc.RpcError) as failure:
            self.plain_grpc()("BatchGet", request)
        self.assertEqual(failure.exception.code(), grpc.StatusCode.RESOURCE_EXHAUSTED)
        self.assertGreater(len(self.plain_grpc([("grpc.max_receive_message_length", size)])("BatchGet", request)), 32 * MIB)

    def test_a_request_id_with_client_zero_is_rejected(self):
        put = api.WriteRequest(sharding_key=api.ShardingKey(text=self.customer), space="orders", request_id=api.RequestId(sequence=1))
        self.assertRaisesRegex(grpc.RpcError, "client 0", self.plain_grpc(), "Put", put)
        self.assertEqual(self.records(), [])


class ClockSkewRunbook(RecipeTest):
    def test_the_copy_changes_only_the_expiries(self):
        client.put(self.customer, "hits", b"\xff\0", "é\u2028\n", ttl=600)
        client.put(self.customer, "hits", "never", b"\xff")
        page = (DOCS / "runbooks/EtalonClockSkew.md").read_text()
        commands = re.search(r"<!-- test: shift -->\n```sh\n(.*?)```", page, re.DOTALL)[1]
        environment = without(os.environ, "ETALON_SECRET_DIR") | {"behind": "100"}
        before = self.records()
        subprocess.run(["bash", "-ec", commands], env=environment, check=True, capture_output=True)
        own = b"".join(line for line in Path("new.jsonl").read_bytes().splitlines(True) if self.customer.encode() in line)
        client.delete_all(self.customer)
        subprocess.run(["etalonctl", "import", "-"], input=own, env=environment, check=True, capture_output=True)
        never, shifted = self.records()
        self.assertEqual((never, shifted[:3]), (before[0], before[1][:3]))
        self.assertEqual((before[1][3] - shifted[3]).total_seconds(), 100)


if __name__ == "__main__":
    unittest.main()
