#!/usr/bin/env python3
"""Rules and dashboards against what the programs export, and each rule against a history made up for it. Needs promtool.

With ETALON_PROMETHEUS=http://HOST:PORT and ETALON_COLLECTION=NAMESPACE/NAME rules and dashboards are also asked about a
collection that lives, has moved buckets and was called; e2e/collection does so.
"""

import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "charts"))
import dashboards  # noqa: E402
RULES = ROOT / "charts/etalon/rules.yaml"

# Labels that every metric of a kind has, and those that a scrape adds.
SUBJECTS = {
    "kProgram": set(), "kVersion": set(), "kStorage": {"collection", "shard", "replica"}, "kRouter": {"collection", "router"},
    "kOperator": set(), "kCollection": {"namespace", "collection"},
}
OF_SCRAPE = {"namespace", "pod", "job", "le"}


def catalogue():
    """Labels of each series, by its name."""
    text = (ROOT / "src/common/metrics/catalogue.h").read_text()
    out = {}
    for kind, subject, name, rest in re.findall(r'\b(Gauge|Counter|Histogram)\(\s*(k\w+), "(\w+)",\s*(\{[^}]*\})?', text):
        labels = SUBJECTS[subject] | set(re.findall(r'"(\w+)"', rest)) | OF_SCRAPE
        for end in ("_bucket", "_sum", "_count") if kind == "Histogram" else ("",):
            out[name + end] = labels
    return out


def codes(heading):
    """The lowest status of each code in the table below a heading of docs/reference/alerts.md."""
    part = (ROOT / "docs/reference/alerts.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return dict(re.findall(r"^\| ([A-Z_]+) \| (\d)", part, re.M))


def rules():
    """Text of each rule, by its name."""
    parts = re.split(r"^  - alert: (\w+)$", RULES.read_text(), flags=re.M)
    return dict(zip(parts[1::2], parts[2::2]))


def raising_codes(metric, rule):
    """The groups of codes that make a rule fire. Those after `unless` suppress it."""
    return re.findall(rf'\b{metric}\{{code=~?\s*"([A-Z_|]+)"', rule.split(" unless ")[0])


def queries():
    return [target["expr"] for text in dashboards.all_of_them().values() for panel in json.loads(text)["panels"]
            for target in panel["targets"]]


def promtool(files, *args):
    """Runs it beside the files, and returns what it found wrong."""
    with tempfile.TemporaryDirectory() as folder:
        for name, content in files.items():
            pathlib.Path(folder, name).write_text(json.dumps(content))
        said = subprocess.run(["promtool", *args], cwd=folder, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return said.stdout if said.returncode else ""


class Names(unittest.TestCase):
    def test_every_query_is_answered(self):
        known = catalogue()
        self.assertGreater(len(known), 50)
        for text in queries() + list(rules().values()):
            for name, labels in re.findall(r"\b((?:etalon|process)_\w+)\b(?!\.md)(?:\{([^}]*)\})?", text):
                with self.subTest(query=text, name=name):
                    self.assertIn(name, known, "nobody exports it: see src/common/metrics/catalogue.h")
                    self.assertLessEqual(set(re.findall(r"(\w+)\s*[=!]~?", labels)), known[name])

    def test_queries_are_promql(self):
        asked = [re.sub(r"\$__rate_interval", "5m", query) for query in queries()]
        self.assertEqual("", promtool({"queries": {"groups": [{"name": "dashboards", "rules": [
            {"record": f"query:{i}", "expr": query} for i, query in enumerate(asked)]}]}}, "check", "rules", "queries"))

    def test_every_rule_has_its_page(self):
        pages = {page.stem for page in (ROOT / "docs/runbooks").glob("*.md")} - {"README"}
        self.assertEqual(set(rules()), pages)
        for name, text in rules().items():
            self.assertIn(f"runbook_url: docs/runbooks/{name}.md\n", text)

    def test_every_alert_is_documented(self):
        statuses = {"Severity::kYellow": "1", "Severity::kOrange": "2", "Severity::kRed": "3"}
        rows = re.findall(r'"([A-Z_]+)",\s*([\w:]+),\s*([\w:]+)}', (ROOT / "proto/alerts.h").read_text())
        for column, heading in ((1, "Storages"), (2, "Routers")):
            self.assertEqual({row[0]: statuses[row[column]] for row in rows if row[column] != "kNotRaised"}, codes(heading),
                             "proto/alerts.h and docs/reference/alerts.md differ")

    def test_every_code_raises_an_alert(self):
        for heading, metric in (("Storages", "etalon_alert"), ("Routers", "etalon_router_alert")):
            named = [group for text in rules().values() for group in raising_codes(metric, text)]
            listed = sorted(code for group in named for code in group.split("|"))
            self.assertEqual(sorted(codes(heading)), listed, "each in one rule")


# A collection in peace: two shards of three replicas, two routers, an operator.
IN = 'namespace="shop"'
OF = f'{IN}, collection="orders"'


def peace(replicas=3):
    series = {f'etalon_operator_reconciles_total{{{IN}, result="ok"}}': "0+9x140",
              f'etalon_operator_reconciles_total{{{IN}, result="failed"}}': "0+1x140",
              f"etalon_reshard_remaining_buckets{{{OF}}}": "0x140",
              f"etalon_reshard_last_progress_timestamp_seconds{{{OF}}}": "0x140",
              f'etalon_scale_down_blocked{{{OF}, reason="NoRoom"}}': "0x140",
              f'etalon_collection_condition{{{OF}, type="Available", status="True"}}': "1x140",
              f'etalon_collection_condition{{{OF}, type="Stalled", status="False"}}': "1x140"}
    for shard in "01":
        for replica in "01234"[:replicas]:
            labels = f'{OF}, shard="shard-{shard}", replica="orders-shard-{shard}-{replica}"'
            series |= {f"etalon_up{{{labels}}}": "1x140", f"etalon_leader{{{labels}}}": f"{int(replica == '0')}x140",
                       f"etalon_disbalance_ratio{{{labels}}}": "0.01x140"}
    for router in "ab":
        labels = f'{OF}, router="orders-router-{router}"'
        series |= {f'etalon_router_calls_total{{{labels}, mode="rw", code="OK"}}': "0+6000x140",
                   f'etalon_router_calls_total{{{labels}, mode="rw", code="NOT_FOUND"}}': "0+600x140",
                   f'etalon_router_calls_total{{{labels}, mode="rw", code="UNAVAILABLE"}}': "0+6x140"}
    return series


# From the 10th to the 100th minute something is wrong.
WRONG = "{0}x9 {1}x89 {0}x40"
OPERATOR = {'etalon_operator_leader{pod="a"}': "1x140"}
STORAGE = f'{OF}, shard="shard-0", replica="orders-shard-0-'


def troubles():
    """(what fires, series that differ from peace)."""
    all_zero = {f'etalon_leader{{{STORAGE}0"}}': WRONG.format(1, 0)}
    down = {f'etalon_up{{{STORAGE}1"}}': WRONG.format(1, 0), f'etalon_leader{{{STORAGE}1"}}': "0x9 _x90 0x40"}
    all_down = {f'{name}{{{STORAGE}{i}"}}': values for i in "012"
                for name, values in (("etalon_up", WRONG.format(1, 0)), ("etalon_leader", f"{int(i == '0')}x9 _x90 {int(i == '0')}x40"))}
    yield {"EtalonShardNoLeader"}, all_zero
    yield {"EtalonStorageDown"}, down
    yield {"EtalonStorageDown", "EtalonShardNoLeader"}, all_down
    yield {"EtalonDisbalanceNotFalling"}, {f'etalon_disbalance_ratio{{{STORAGE}0"}}': WRONG.format(0.01, 0.2)}
    for fires, disbalance in (set(), 0.08), ({"EtalonDisbalanceNotFalling"}, 0.2):
        yield fires, {f'etalon_disbalance_ratio{{{STORAGE}0"}}': WRONG.format(0.01, disbalance),
                      f'etalon_byte_disbalance_threshold_ratio{{{STORAGE}0"}}': "0.1x140"}
    # That of a shard that is emptied, and one that shrinks.
    yield set(), {f'etalon_disbalance_ratio{{{STORAGE}0"}}': "0.01x9" + " Inf" * 90 + " 0.01x40"}
    yield set(), {f'etalon_disbalance_ratio{{{STORAGE}0"}}': "0.01x9 0.9-0.009x89 0.01x40"}
    # Each lag is compared with the span of its own shard.
    for fires, lag, span in ({"EtalonConsumerLagging"}, 200, 240), (set(), 15000, 21600), (set(), 20, 20):
        yield fires, {f'etalon_journal_consumer_lag_seconds{{{STORAGE}0", consumer="index"}}': WRONG.format(0, lag),
                      f'etalon_journal_consumer_lag_seconds{{{STORAGE}0", consumer="cache"}}': "0x140",
                      f'etalon_journal_consumer_lag_seconds{{{STORAGE}0", consumer="etalon:archiver"}}': f"{span}x140",
                      f'etalon_journal_span_seconds{{{STORAGE}0"}}': f"{span}x140",
                      f'etalon_journal_span_seconds{{{OF}, shard="shard-1", replica="orders-shard-1-0"}}': "100x140"}
    yield {"EtalonReshardingStuck"}, {f"etalon_reshard_remaining_buckets{{{OF}}}": WRONG.format(0, 70)}
    yield set(), {f"etalon_reshard_remaining_buckets{{{OF}}}": WRONG.format(0, 70),
                  f"etalon_reshard_last_progress_timestamp_seconds{{{OF}}}": "0+60x140"}
    yield set(), {f"etalon_reshard_remaining_buckets{{{OF}}}": WRONG.format(0, 1),
                  f'etalon_transfer_remaining_bytes{{{STORAGE}0"}}': "0x9 9000-100x89 0x40"}
    yield {"EtalonReshardingStuck"}, {  # The copy keeps starting over.
        f"etalon_reshard_remaining_buckets{{{OF}}}": WRONG.format(0, 1),
        f'etalon_transfer_remaining_bytes{{{STORAGE}0"}}': "0x9" + " 9000-100x4" * 18 + " 0x40"}
    yield {"EtalonReshardingStuck"}, {  # A split stands still, at a disbalance of 100 %.
        f"etalon_reshard_remaining_buckets{{{OF}}}": WRONG.format(0, 1500),
        f'etalon_disbalance_ratio{{{STORAGE}0"}}': WRONG.format(0.01, 1),
        f'etalon_transfer_remaining_bytes{{{STORAGE}0"}}': WRONG.format(0, 9000)}
    yield {"EtalonReshardingStuck"}, {  # The remaining buckets cannot be counted.
        f"etalon_reshard_remaining_buckets{{{OF}}}": "0x9 stale _x89 0x40",
        f'etalon_collection_condition{{{OF}, type="Resharding", status="True"}}': "_x10 1x89 stale"}
    yield {"EtalonScaleDownBlocked"}, {f'etalon_scale_down_blocked{{{OF}, reason="NoRoom"}}': WRONG.format(0, 1)}
    # The clock starts at 0, so earlier times are negative. The threshold is crossed in the 10th minute.
    start, success = (f"etalon_backup_{name}_timestamp_seconds{{{OF}}}" for name in ("schedule_start", "last_success"))
    yield {"EtalonBackupTooOld"}, {start: "-900000x140", success: "-93000x99 6000x40"}
    yield {"EtalonBackupTooOld"}, {start: "-93000x140", success: "_x100 6000x40"}  # It has never succeeded.
    yield set(), {start: "0x140", success: "-900000x140"}  # It was resumed a moment ago.
    yield set(), {success: "-900000x140"}  # There is no schedule.
    archived, expected, interval, no_base = (
        f"etalon_archive_{name}{{{OF}}}" for name in ("timestamp_seconds", "start_timestamp_seconds", "interval_seconds", "base_missing"))
    for fires, seconds, times in (({"EtalonArchiveTooOld"}, 30, "0+60x9 540x89 6000+60x40"),
                                  ({"EtalonArchiveTooOld"}, 30, "_x100 6000+60x40"),  # The archiver has never reported.
                                  (set(), 30, "-280+60x140"), (set(), 3600, "0x140")):
        yield fires, {archived: times, expected: "300x140", interval: f"{seconds}x140"}
    yield {"EtalonArchiveNoBase"}, {no_base: WRONG.format(0, 1), interval: "30x140", success: "0x140"}
    yield {"EtalonArchiveNoBase"}, {no_base: WRONG.format(0, 1), interval: "30x140"}
    yield set(), {no_base: WRONG.format(0, 1), interval: "3600x140", success: "_x20 1200x120"}  # The next report is not due.
    for check in ("verification", "retention"):
        for values in (WRONG.format(0, 1), "_x10 1x84 stale _x4 0x40"):  # In the second, the operator is down for a while.
            yield {f"EtalonBackup{check.title()}Failed"}, {f"etalon_backup_{check}_failed{{{OF}}}": values}
    yield {"EtalonRouterErrors"}, {
        f'etalon_router_calls_total{{{OF}, router="orders-router-a", mode="rw", code="UNAVAILABLE"}}': "0x9 0+600x89 54000x40"}
    yield {"EtalonOperatorFailing"}, {f'etalon_operator_reconciles_total{{{IN}, result="failed"}}': "0x9 0+20x89 1800x40"}
    for kind, name in (("Available", "EtalonCollectionUnavailable"), ("Stalled", "EtalonCollectionStalled"),
                       ("ReplicasSpread", "EtalonReplicasNotSpread")):
        good, bad = ("False", "True") if kind == "Stalled" else ("True", "False")
        yield {name}, {f'etalon_collection_condition{{{OF}, type="{kind}", status="{good}"}}': "1x9 _x90 1x40",
                       f'etalon_collection_condition{{{OF}, type="{kind}", status="{bad}"}}': "_x9 1x89 _x40"}
    router = OF + ', router="orders-router-a"'
    for metric, labels in (("etalon", STORAGE + '0"'), ("etalon_router", router), ("etalon_collection", OF)):
        series = f'{metric}_certificate_expiry_seconds{{{labels}, certificate="leaf"}}'
        healthy = {f'etalon_certificate_expiry_seconds{{{STORAGE}1", certificate="leaf"}}': "2592000x140"}
        yield {"EtalonCertificateExpiring"}, healthy | {series: WRONG.format(2592000, 500000)}
        yield {"EtalonCertificateExpired"}, healthy | {series: WRONG.format(2592000, -5)}
    for metric, labels in (("etalon", STORAGE + '0"'), ("etalon_router", router)):
        yield {"EtalonSecurityFilesInvalid"}, {f"{metric}_security_files_invalid{{{labels}}}": WRONG.format(0, 1)}
    for metric, labels in (("etalon_alert", STORAGE + '0"'), ("etalon_router_alert", OF + ', router="orders-router-a"')):
        for rule, text in rules().items():
            for group in raising_codes(metric, text):
                for code in group.split("|"):
                    yield {rule}, {f'{metric}{{{labels}, code="{code}"}}': WRONG.format(0, 1)}


def story(series, alerts):
    """A test for promtool: which alerts fire, by their labels, while something is wrong; before and after it none."""
    fire = 'group by (alertname, namespace) (ALERTS{alertstate="firing"})'
    return {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [
            {"expr": fire, "eval_time": "9m"},
            {"expr": fire, "eval_time": "98m", "exp_samples": [{"labels": f"{{{labels}}}", "value": 1} for labels in alerts]},
            {"expr": fire, "eval_time": "125m"}],
    }


class Alerts(unittest.TestCase):
    def expect(self, *stories):
        self.assertEqual("", promtool({"stories": {"rule_files": [str(RULES)], "tests": stories}}, "test", "rules", "stories"))

    def test_failures_in_shards_of_any_size(self):
        series, alerts = dict(OPERATOR), []
        for replicas in 1, 2, 3, 5:
            for down in range(replicas + 1):
                # The followers fail first. The codes are those of RedundancyDependsOnTheNumberOfVoters.
                up = replicas - down
                led = 2 * up > replicas
                differs, fires = {}, {"EtalonStorageDown"} if down else set()
                for i in range(up, replicas):
                    differs[f'etalon_up{{{STORAGE}{i}"}}'] = WRONG.format(1, 0)
                    differs[f'etalon_leader{{{STORAGE}{i}"}}'] = f"{int(i == 0)}x9 stale _x89 {int(i == 0)}x40"
                if not led:
                    differs.setdefault(f'etalon_leader{{{STORAGE}0"}}', WRONG.format(1, 0))
                    fires.add("EtalonShardNoLeader")
                elif down:
                    differs[f'etalon_alert{{{STORAGE}0", code="UNREACHABLE_REPLICA"}}'] = WRONG.format(0, 1)
                    fires.add("EtalonShardDegraded")
                namespace = f'namespace="{down} of {replicas}"'
                series |= {name.replace(IN, namespace): values for name, values in (peace(replicas) | differs).items()}
                alerts += [f'alertname="{name}", {namespace}' for name in fires]
        self.expect(story(series, alerts))

    def test_a_slow_scale_out_fires_nothing(self):
        # The new shard's pods start in minute 40 and are bootstrapped 8 minutes later. The split then takes an hour.
        new = f'{OF}, shard="shard-2", replica="orders-shard-2-0"'
        series = OPERATOR | peace() | {
            f"etalon_up{{{new}}}": "_x40 1x100", f"etalon_leader{{{new}}}": "_x40 0x7 1x92",
            f'etalon_alert{{{new}, code="UNFORMED"}}': "_x40 1x7 0x92",
            f"etalon_disbalance_ratio{{{new}}}": "_x48 1x59 0x32",
            f"etalon_reshard_remaining_buckets{{{OF}}}": "0x39 750x67 0x32",
            f"etalon_reshard_last_progress_timestamp_seconds{{{OF}}}": "0x39 2400x7 2880x59 6480x32",
            f'etalon_transfer_remaining_bytes{{{STORAGE}0"}}': "0x47 6000-100x59 0x32"}
        test = story(series, [])
        test["promql_expr_test"] = [{"expr": 'count_over_time(ALERTS{alertstate="firing"}[3h])', "eval_time": "140m"}]
        self.expect(test)

    def test_a_shard_that_has_lost_its_volumes_has_no_leader(self):
        series = OPERATOR | peace(1) | {
            f'etalon_leader{{{STORAGE}0"}}': WRONG.format(1, 0),
            f'etalon_alert{{{STORAGE}0", code="UNFORMED"}}': WRONG.format(0, 1),
            f'etalon_collection_condition{{{OF}, type="Available", status="True"}}': "1x9 stale _x89 1x40"}
        self.expect(story(series, [f'alertname="{name}", {IN}' for name in ("EtalonShardNoLeader", "EtalonShardNotFormed")]))

    def test_rules_fire_and_end(self):
        # Each trouble has a namespace of its own, and all happen at once.
        series, alerts = {'etalon_operator_leader{pod="a"}': "1x140", 'etalon_operator_leader{pod="b"}': "0x140"}, []
        seen = {"EtalonOperatorDown"}
        for i, (fires, differs) in enumerate(troubles()):
            series |= {name.replace(IN, f'namespace="{i}"'): values for name, values in (peace() | differs).items()}
            alerts += [f'alertname="{name}", namespace="{i}"' for name in fires]
            seen |= fires
        stories = [story(series, alerts)]
        for leader in WRONG.format(1, 0), "1x9 _x90 1x40":
            stories.append(story({'etalon_operator_leader{pod="a"}': leader}, ['alertname="EtalonOperatorDown"']))
        self.assertEqual(set(rules()), seen, "each rule has its trouble")
        self.expect(*stories)


def stat_panels() -> dict[str, dict]:
    """The stat panels of the shipped files, by title."""
    return {panel["title"]: panel for path in (ROOT / "charts/etalon/dashboards").glob("*.json")
            for panel in json.loads(path.read_text())["panels"] if panel["type"] == "stat"}


def stat_color(panel: dict, value: float | None) -> str:
    """The color that the panel's thresholds, or else Grafana's default ones, give to a value or to no data."""
    default = {"steps": [{"value": None, "color": "green"}, {"value": 80, "color": "red"}]}
    steps = panel["fieldConfig"]["defaults"].get("thresholds", default)["steps"]
    return [step["color"] for step in steps if step["value"] is None or (value is not None and value >= step["value"])][-1]


def healthy_gauges() -> dict[str, float]:
    series: dict[str, float] = {
        f'etalon_operator_leader{{{IN}, pod="a"}}': 1, f'etalon_operator_leader{{{IN}, pod="b"}}': 0,
        f'etalon_collection_condition{{{OF}, type="Ready", status="True"}}': 1,
        f"etalon_collection_buckets_expected{{{OF}}}": 3000, f"etalon_reshard_remaining_buckets{{{OF}}}": 0,
        f'etalon_router_status{{{OF}, router="orders-router-a"}}': 0}
    for shard in "01":
        for replica in "012":
            labels = f'{OF}, shard="shard-{shard}", replica="orders-shard-{shard}-{replica}"'
            series |= {f"etalon_up{{{labels}}}": 1, f"etalon_leader{{{labels}}}": int(replica == "0"),
                       f"etalon_status{{{labels}}}": 0, f"etalon_disbalance_ratio{{{labels}}}": 0,
                       f'etalon_buckets{{{labels}, status="active"}}': 1500}
    return series


class StatPanels(unittest.TestCase):
    # The value and the color of each query of a panel.
    UNKNOWN = (None, "orange")
    HEALTHY = {"Ready": [(1, "green")], "Worst status": [(0, "green")], "Shards with a leader": [(2, "blue")],
               "Owned and expected buckets": [(3000, "blue"), (3000, "blue")], "Largest disbalance": [(0, "green")],
               "Remaining transfers": [(0, "green")], "Active operators": [(1, "green")], "Collections": [(1, "blue")],
               "Collections that are not ready": [(0, "green")]}
    LEADERLESS = HEALTHY | {"Ready": [(0, "red")], "Worst status": [(3, "red")], "Shards with a leader": [(0, "red")],
                            "Owned and expected buckets": [(0, "red"), (3000, "blue")], "Largest disbalance": [UNKNOWN],
                            "Collections that are not ready": [(1, "orange")]}
    NOTHING_SCRAPED = dict.fromkeys(HEALTHY, [UNKNOWN]) | {
        "Ready": [(0, "red")], "Shards with a leader": [(0, "red")], "Owned and expected buckets": [(0, "red"), UNKNOWN],
        "Active operators": [(0, "red")]}
    NOT_READY = {f'etalon_collection_condition{{{OF}, type="Ready", status="False"}}': "_x10 1x10"}

    def expect(self, shown: dict, changes: dict[str, str], added: dict[str, str] | None = None) -> None:
        """Checks all panels in minute 20. From minute 10 on, series that match a pattern in `changes` have its samples."""
        series = dict(added or {})
        for name, value in healthy_gauges().items():
            later = next((samples for pattern, samples in changes.items() if re.match(pattern, name)), f"{value}x10")
            series[name] = f"{value}x9 {later}"
        checks = []
        self.assertEqual(set(shown), set(stat_panels()))
        for title, panel in stat_panels().items():
            for target, (value, color) in zip(panel["targets"], shown[title], strict=True):
                query = target["expr"].replace("$namespace", "shop").replace("$collection", "orders")
                if not target.get("instant"):  # Grafana reduces a range to its last value.
                    query = f"last_over_time(({query})[1h:1m])"
                checks.append({"expr": query, "eval_time": "20m",
                               "exp_samples": [] if value is None else [{"labels": "{}", "value": value}]})
                with self.subTest(panel=title, value=value):
                    self.assertEqual(color, stat_color(panel, value))
        test = {"interval": "1m", "promql_expr_test": checks,
                "input_series": [{"series": name, "values": values} for name, values in series.items()]}
        self.assertEqual("", promtool({"panels": {"tests": [test]}}, "test", "rules", "panels"))

    def test_none_relies_on_defaults(self) -> None:
        for title, panel in stat_panels().items():
            with self.subTest(panel=title):
                self.assertLessEqual({"thresholds", "noValue"}, set(panel["fieldConfig"]["defaults"]))
                self.assertEqual({(True, False)}, {(target.get("instant"), target.get("range")) for target in panel["targets"]})

    def test_healthy(self) -> None:
        self.expect(self.HEALTHY, {})

    def test_a_shard_without_a_disbalance(self) -> None:
        self.expect(self.HEALTHY | {"Largest disbalance": [self.UNKNOWN]}, {'etalon_disbalance_ratio.*"shard-1"': "stale"})

    def test_all_leaders_lost(self) -> None:
        self.expect(self.LEADERLESS, {"etalon_leader": "0x10", "etalon_(router_)?status": "3x10",
                                      "etalon_collection_condition": "stale"}, self.NOT_READY)

    def test_only_the_sidecars_of_the_storages_respond(self) -> None:
        self.expect(self.LEADERLESS, {"etalon_up": "0x10", ".*replica=": "stale", "etalon_router_status": "3x10",
                                      "etalon_collection_condition": "stale"}, self.NOT_READY)

    def test_all_targets_down(self) -> None:
        self.expect(self.NOTHING_SCRAPED, {".": "stale"})

    def test_all_targets_gone_without_staleness_markers(self) -> None:
        self.expect(self.NOTHING_SCRAPED, {".": "_"})

    def test_last_collection_deleted(self) -> None:
        self.expect(self.NOTHING_SCRAPED | {"Active operators": [(1, "green")], "Collections": [(0, "blue")],
                                            "Collections that are not ready": [(0, "green")]}, {".*collection=": "stale"})


@unittest.skipUnless("ETALON_PROMETHEUS" in os.environ, "no living collection")
class Live(unittest.TestCase):
    def get(self, what):
        with urllib.request.urlopen(f"{os.environ['ETALON_PROMETHEUS']}/api/v1/{what}", timeout=10) as answer:
            return json.load(answer)["data"]

    def ask(self, query):
        return self.get(f"query?{urllib.parse.urlencode({'query': query})}")["result"]

    def test_every_rule_is_evaluated(self):
        health = {rule["name"]: rule["health"] for group in self.get("rules")["groups"] for rule in group["rules"]}
        self.assertEqual({name: "ok" for name in rules()}, health)

    def test_dashboards_have_something_to_show(self):
        namespace, collection = os.environ["ETALON_COLLECTION"].split("/")
        # The operator may be evening out the leaders, and a new leader lacks some figures until the rebalancer's next round.
        deadline = time.monotonic() + 60
        for query in queries():
            if "etalon_operator" in query:  # in a namespace of its own
                query = query.replace('="$namespace"', '=~".+"')
            query = query.replace("$namespace", namespace).replace("$collection", collection).replace("$__rate_interval", "1m")
            # What is compared with something may be empty. Retries, backups, restores and journals appear once there was one.
            if re.search(r'\) [=<>]+ \d|status!="True"|retries|etalon_backup_|etalon_archive_|etalon_restore_|etalon_journal_', query):
                continue
            # A fallback would hide a query that matches nothing. Only Ready may need it here, for a moment.
            if 'status="True"' not in query:
                query = query.removesuffix("or vector(0)").removesuffix(dashboards.OR_NONE)
            with self.subTest(query=query):
                while not self.ask(query):
                    self.assertLess(time.monotonic(), deadline, "the query shows nothing")
                    time.sleep(0.2)

    def test_no_alert(self):
        self.assertEqual([], self.ask('ALERTS{alertstate="firing"}'))


if __name__ == "__main__":
    unittest.main()
