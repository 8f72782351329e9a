"""Changes the protos in each way that would break whoever has older ones, and in ways that do not."""

import pathlib
import shutil
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "scripts"))
import protos  # noqa: E402
import reference  # noqa: E402


class OnlyGrow(unittest.TestCase):
    history = protos.history_of(protos.read())

    def told(self, old, new, file="etalon/v1/call.proto"):
        """What is said when `old` becomes `new` in `file`."""
        with tempfile.TemporaryDirectory() as folder:
            copy = pathlib.Path(folder) / "proto"
            shutil.copytree(protos.PROTOS, copy)
            path = copy / file
            text = path.read_text()
            self.assertIn(old, text)
            path.write_text(text.replace(old, new, 1))
            return " ".join(protos.what_breaks(self.history, protos.read(copy)))

    def test_what_was_there_stays(self):
        self.assertEqual(self.told("uint64 epoch = 3;", "uint64 epoch = 3; uint64 more = 90;"), "")
        self.assertIn("Call.epoch was '3 uint64' and is '33 uint64'", self.told("uint64 epoch = 3;", "uint64 epoch = 33;"))
        self.assertIn("Call.epoch was '3 uint64' and is '3 string'", self.told("uint64 epoch = 3;", "string epoch = 3;"))
        self.assertIn("Mode.MODE_RE was '2' and is '7'", self.told("MODE_RE = 2;", "MODE_RE = 7;"))

    def test_what_goes_is_reserved(self):
        self.assertIn("reserved 3; reserved \"epoch\";", self.told("uint64 epoch = 3;", ""))
        self.assertIn("Call.epoch was removed", self.told("uint64 epoch = 3;", "uint64 era = 3;"))
        self.assertEqual(self.told("uint64 epoch = 3;", "reserved 3; reserved \"epoch\";"), "")
        self.assertIn("Mode.MODE_BRE was removed", self.told("MODE_BRE = 4;", "reserved 4;"))
        self.assertEqual(self.told("MODE_BRE = 4;", "reserved 4; reserved \"MODE_BRE\";"), "")

    def test_the_typed_api_is_guarded_apart_from_types_of_the_same_name(self) -> None:
        store = "etalon/api/v1/store.proto"
        self.assertEqual(self.told("bytes put = 3;", "bytes put = 9;", store),
                         "api.Mutation.put was '3 bytes' and is '9 bytes': revert the change and add a new member instead")
        self.assertIn("api.Store.Scan was '0 (api.ScanRequest) stream api.ScanResponse'",
                      self.told("(stream ScanResponse)", "(ScanResponse)", store))


class Documented(unittest.TestCase):
    def test_a_public_member_without_a_comment_is_reported(self):
        types = protos.read()
        self.assertEqual(reference.undocumented(types), [])
        types["PutArgs"].members[0].comment = ""  # reached only through ClientCall.args
        types["InfoResponse"].comment = ""
        types["LogEntry"].comment = ""  # internal
        types["api.Record"].members[0].comment = ""
        self.assertEqual(reference.undocumented(types), ["InfoResponse", "PutArgs.space", "api.Record.sharding_key"])


if __name__ == "__main__":
    unittest.main()
