"""Tests the generator of the benchmark tables on a copy of the pages and results."""

import contextlib
import io
import re
import shutil
import tempfile
import unittest
from pathlib import Path
from unittest import mock
from xml.etree import ElementTree

import measure
import plot
import render
import tables
from results import RESULTS, ROOT, BenchmarkError, Result, Timeline, load
from runners import Run, figures_in, figures_of, timeline_of


class RenderTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / RESULTS, self.root / RESULTS)
        for page in (*render.PAGES, render.PLOT):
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

    def test_a_new_median_reaches_all_pages(self):
        with self.editing("resharding") as result:
            result.runs[tables.MOVE]["mebibytesPerSecond"] = [99999, 1, 12345]
        self.assert_check_fails("out of date")
        self.assertEqual(render.main([], self.root), 0)
        for text in self.pages():
            self.assertIn("| 12,300 ", text)
        self.assertEqual(render.main(["--check"], self.root), 0)

    def test_a_new_timeline_reaches_the_plot(self):
        with self.editing("resharding") as result:
            result.timeline.move_seconds = 123.4
        self.assert_check_fails("resharding.svg is out of date")
        self.assertEqual(render.main([], self.root), 0)
        self.assertIn("after 123.4 s", (self.root / render.PLOT).read_text(encoding="utf-8"))

    def test_the_plot_cannot_be_left_out(self):
        (self.root / render.PLOT).unlink()
        self.assert_check_fails("resharding.svg is out of date")
        with self.editing("resharding") as result:
            result.timeline = None
        self.assert_check_fails("lacks a timeline")

    def test_a_comparison_needs_three_rounds(self):
        with self.editing("ycsb") as result:
            del result.runs["C on Valkey"]["callsPerSecond"][2:]
        self.assert_check_fails("needs 3 rounds, but has 2")

    def test_a_cell_holds_one_value(self):
        for question, result in load(self.root / RESULTS).items():
            header, *rows = tables.BY_QUESTION[question](result)
            for row in rows:
                self.assertEqual(row.count("|"), header.count("|"), row)
                for cell in row.split("|")[1:]:
                    self.assertLessEqual(len(re.findall(r"\d[\d,.]*", cell)), 1, row)

    def test_the_spread_is_that_of_the_least_steady_run(self):
        result = Result("", "", {"a": {"rate": [90, 100, 110]}, "b": {"rate": [10, 14, 9]}, "once": {"rate": [5]}})
        self.assertEqual(tables.spread(result, "rate", "a"), "20%")
        self.assertEqual(tables.spread(result, "rate", "a", "b"), "50%")
        self.assertEqual(tables.spread(result, "rate", "a", "once"), "unknown")

    def test_versions_cannot_be_mixed(self):
        with self.editing("backup") as result:
            result.version = "0.1.0"
        self.assert_check_fails("one version")

    def test_tables_that_readers_compare_cannot_be_of_different_machines(self):
        for question in ("backup", "resharding-peers"):
            path = self.root / RESULTS / f"{question}.json"
            with self.editing(question) as result:
                result.machine = "another"
            self.assert_check_fails("one machine")
            shutil.copy(ROOT / RESULTS / path.name, path)

    def test_a_peer_cannot_be_left_out(self):
        with self.editing("ycsb") as result:
            del result.runs["C on Valkey"]
        self.assert_check_fails("C on Valkey")

    def test_the_feed_is_compared_with_the_highest_put_rate_on_any_machine(self) -> None:
        result = Result(load(self.root / RESULTS)["calls"].version, "another machine")
        watch = dict.fromkeys(("watchers", "p50Micros", "p99Micros", "busyCorePercent", "idleCorePercent"), 1000.0)
        watch["idleWatchersCorePercent"] = -0.1
        for size in (100, 1024):
            watch |= {f"putsPerSecond{size}": 100, f"cpuMicrosPerPut{size}": 1, f"eventsPerSecond{size}": 600}
        for _ in range(3):
            for system in ("Etalon", "etcd"):
                result.add_round(f"watch on {system}", watch)
            for size in ("100 B", "1 KiB"):
                for state, rate in (("off", 200), ("on", 150)):
                    result.add_round(f"puts of {size}, feed {state}", {"putsPerSecond": rate, "cpuMicrosPerPut": 1})
        result.save(self.root / RESULTS / "changes.json")
        self.assertEqual(render.main([], self.root), 0)
        for text in ("is from another machine", "feed on | 75% |", "put rates | 3 times | 6 times |", "| -0.1 | -0.1 |"):
            self.assertIn(text, self.pages()[1])
        self.test_a_cell_holds_one_value()

    def test_a_table_cannot_be_left_out(self):
        (self.root / "README.md").write_text("")
        self.assert_check_fails("headline")


class PlotTest(unittest.TestCase):
    def setUp(self):
        self.picture = ElementTree.fromstring(plot.svg(Timeline(9, [-1, 0, 9], [4000, 2000, 0], [0, 30, 140])))

    def points(self, style):
        points = self.picture.find(f"{{*}}polyline[@class='{style}']").get("points")
        return [tuple(map(float, point.split(","))) for point in points.split()]

    def test_the_axes_start_at_zero_and_end_at_a_round_value(self):
        self.assertEqual(self.points("rate"), [(64, 36), (131.2, 116), (736, 196)])
        self.assertEqual(self.points("latency"), [(64, 330), (131.2, 312), (736, 246)])
        labels = [label.text for label in self.picture.findall("{*}text[@text-anchor='end']")]
        self.assertEqual(labels[:9], ["0", "1,000", "2,000", "3,000", "4,000", "0", "50", "100", "150"])

    def test_the_move_is_shaded(self):
        shades = self.picture.findall("{*}rect[@class='move']")
        self.assertEqual([(shade.get("x"), shade.get("width")) for shade in shades], [("131.2", "604.8")] * 2)


class ClaimsTest(unittest.TestCase):
    """Checks what pages say about the results in words. If a test fails, rewrite the pages that it names."""

    def median(self, question, run, figure):
        return load(ROOT / RESULTS)[question].medians(run)[figure]

    def test_redis_and_valkey_serve_calls_faster(self):
        for call in ("put", "get"):
            ours, *peers = (
                self.median("calls-peers", f"calls-1/{system}/{call}, 64 outstanding", "callsPerSecond")
                for system in ("etalon", "redis", "valkey")
            )
            self.assertLess(ours, min(peers), "README.md, docs/start/why-etalon.md")

    def test_a_failover_takes_about_a_second(self):
        self.assertAlmostEqual(self.median("failover", tables.KILLED, "seconds"), 1, delta=0.5, msg="docs/concepts/guarantees.md")

    def test_a_freeze_takes_tens_of_milliseconds(self):
        self.assertTrue(10 <= self.median("resharding", tables.MOVE, "unwritableMillisP50") < 100, "docs/concepts/sharding.md")

    def test_a_backup_costs_clients_up_to_about_a_tenth(self):
        self.assertAlmostEqual(self.median("backup", "backup/etalon", "rateKeptPercent"), 95, delta=5, msg="docs/operate/backup.md")


class MeasureTest(unittest.TestCase):
    def test_exactly_the_tables_with_other_systems_or_settings_are_comparisons(self):
        for question, result in load(ROOT / RESULTS).items():
            compares = bool(re.search("vshard|redis|valkey|etcd|kvrocks", " ".join(result.runs), re.IGNORECASE))
            compares = compares or question in ("resharding-light", "resharding-settings", "buckets")
            self.assertEqual(question in tables.COMPARISONS, compares, question)
            if compares:
                self.assertEqual(measure.default_rounds(question), 3)

    def test_every_table_can_be_measured(self):
        self.assertEqual(measure.QUESTIONS.keys(), tables.BY_QUESTION.keys())

    def measured(self, question, timelines):
        runner = mock.Mock()
        runner.version.return_value = "1.0.0"
        runner.scenario.side_effect = [[Run(tables.MOVE, {"rate": 1}, timeline)] for timeline in timelines]
        with contextlib.redirect_stdout(io.StringIO()):
            return measure.measure(runner, question, len(timelines))

    def test_the_timeline_of_the_median_round_is_stored(self):
        timelines = [Timeline(seconds, [0.25], [100 * seconds], [7.5]) for seconds in (20, 30, 10)]
        with tempfile.TemporaryDirectory() as directory:
            self.measured("resharding", timelines).save(Path(directory, "resharding.json"))
            self.assertEqual(load(Path(directory))["resharding"].timeline, timelines[0])
        self.assertIsNone(self.measured("resharding-peers", timelines).timeline)

    def test_a_plotted_question_needs_a_timeline(self):
        with self.assertRaisesRegex(BenchmarkError, "no write rate"):
            self.measured("resharding", [timeline_of({"seconds": 1})])

    def test_slices_are_merged_into_intervals(self):
        report = {
            "seconds": 1.3,
            "sliceSeconds": 0.25,
            "callsTimelineBefore": [10, 10, 20, 20, 1],
            "timelineBefore": [1, 2, 4, 3, 1],
            "callsTimeline": [5, 0, 6, 6, 6, 1],
            "timeline": [9, 0, 8, 7, 6, 50],
        }
        self.assertEqual(timeline_of(report), Timeline(1.3, [-0.75, -0.25, 0.25, 0.875], [40, 80, 10, 24], [2, 4, 9, 50]))

    def test_failed_calls_invalidate_a_run(self):
        with self.assertRaisesRegex(BenchmarkError, "UNAVAILABLE"):
            figures_of({"seconds": 1, "errors": {"UNAVAILABLE": 1}})

    def test_text_must_contain_every_figure(self):
        self.assertEqual(figures_in("create 7 1.5", "create # <cpu>"), {"cpu": 1.5})
        with self.assertRaises(BenchmarkError):
            figures_in("create failed", "create # <cpu>")


if __name__ == "__main__":
    unittest.main()
