"""Tests the generator of the benchmark tables on a copy of the pages and results."""

import contextlib
import io
import shutil
import tempfile
import unittest
from pathlib import Path

import measure
import render
import tables
from results import RESULTS, ROOT, BenchmarkError, load
from runners import figures_in, figures_of


class RenderTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / RESULTS, self.root / RESULTS)
        for page in render.PAGES:
            (self.root / page).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / page, self.root / page)

    @contextlib.contextmanager
    def editing(self, question):
        result = load(self.root / RESULTS)[question]
        yield result
        result.save(self.root / RESULTS / f"{question}.json")

    def pages(self):
        return [(self.root / page).read_text(encoding="utf-8") for page in render.PAGES]

    def assert_check_fails(self, message):
        before = self.pages()
        with contextlib.redirect_stderr(io.StringIO()) as errors:
            self.assertEqual(render.main(["--check"], self.root), 1)
        self.assertIn(message, errors.getvalue())
        self.assertEqual(self.pages(), before)

    def test_a_new_median_reaches_both_pages(self):
        with self.editing("resharding") as result:
            result.runs[tables.MOVE]["mebibytesPerSecond"] = [99999, 1, 12345]
        self.assert_check_fails("out of date")
        self.assertEqual(render.main([], self.root), 0)
        for text in self.pages():
            self.assertIn("12,300 MiB/s", text)
        self.assertEqual(render.main(["--check"], self.root), 0)

    def test_versions_cannot_be_mixed(self):
        with self.editing("backup") as result:
            result.version = "0.1.0"
        self.assert_check_fails("one version")

    def test_a_peer_cannot_be_left_out(self):
        with self.editing("ycsb") as result:
            del result.runs["C on Valkey"]
        self.assert_check_fails("C on Valkey")

    def test_a_table_cannot_be_left_out(self):
        (self.root / "README.md").write_text("")
        self.assert_check_fails("headline")


class MeasureTest(unittest.TestCase):
    def test_every_table_can_be_measured(self):
        self.assertEqual(measure.QUESTIONS.keys(), tables.BY_QUESTION.keys())

    def test_failed_calls_invalidate_a_run(self):
        with self.assertRaisesRegex(BenchmarkError, "UNAVAILABLE"):
            figures_of({"seconds": 1, "errors": {"UNAVAILABLE": 1}})

    def test_text_must_contain_every_figure(self):
        self.assertEqual(figures_in("create 7 1.5", "create # <cpu>"), {"cpu": 1.5})
        with self.assertRaises(BenchmarkError):
            figures_in("create failed", "create # <cpu>")


if __name__ == "__main__":
    unittest.main()
