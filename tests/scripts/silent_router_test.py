"""`etalonctl watch` against a router that keeps a stream open and sends nothing. It waits for the real limit of 30 s.

Usage: silent_router_test.py BIN_DIR
"""

import base64
import json
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "clients/python/tests"))

import grpc
from etalon._generated import store_pb2 as api
from fake_router import FakeRouter

PATIENCE_SECONDS = 180
ROUTER_INFO = b"\x20\x01"  # A RouterInfoResponse with topology_version 1. The client has no stubs of that service.


def batch_with_put(token):
    change = api.RecordChange(space="orders", key=token, put=b"v")
    return api.WatchResponse(resume_token=token, events=[api.ChangeEvent(sharding_keys=[api.ShardingKey(text="alice")], changes=[change])])


class SilentRouter(unittest.TestCase):
    def test_watch_reports_the_silence_and_resumes_after_its_last_token(self):
        tokens, ends = [], []

        def serve(request, context):
            ended = threading.Event()
            context.add_callback(ended.set)
            tokens.append(request.resume_token)
            ends.append(ended)
            yield batch_with_put(request.resume_token + b"x")
            ended.wait()

        info = grpc.unary_unary_rpc_method_handler(lambda *_: ROUTER_INFO)
        router = FakeRouter(other_services=[grpc.method_handlers_generic_handler("etalon.v1.Router", {"Info": info})])
        self.addCleanup(router.stop)
        router.watch = serve
        token_file = Path(self.enterContext(tempfile.TemporaryDirectory())) / "token"
        command = [Path(sys.argv[1]) / "etalonctl", "--router", router.address, "watch", "--token-file", token_file]
        watch = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(watch.kill)
        deadline = threading.Timer(PATIENCE_SECONDS, watch.kill)
        self.addCleanup(deadline.cancel)
        deadline.start()

        for key in ("x", "xx"):
            line = watch.stdout.readline() or self.fail("etalonctl has ended: " + watch.stderr.read())
            self.assertEqual([change["key"] for change in json.loads(line)["changes"]], [key])
        self.assertTrue(ends[0].wait(PATIENCE_SECONDS), "the silent stream is still open")
        watch.terminate()
        self.assertEqual(watch.wait(), 0)
        self.assertRegex(watch.stderr.read(), "retrying: .+\netalonctl: all shards are being read again\n")
        self.assertEqual(tokens, [b"", b"x"])
        self.assertEqual(base64.b64decode(token_file.read_text()), b"xx")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
