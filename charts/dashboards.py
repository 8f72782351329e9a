"""Grafana's dashboards in a few lines each; render.py writes them out."""

import json

# What is chosen at the top of each dashboard, besides the Prometheus.
OF = 'namespace="$namespace", collection="$collection"'
# Every replica tells what its shard has; the leader's word counts.
LEADS = "and on (namespace, collection, replica) etalon_leader == 1"
DISBALANCES = f"etalon_disbalance_ratio{{{OF}}} {LEADS}"
# The largest disbalance is unknown while any shard lacks one, as a new shard does while it starts.
SHARDS_WITHOUT_DISBALANCE = f"count(etalon_up{{{OF}}} unless on (shard) ({DISBALANCES}))"
RATE = "[$__rate_interval]"
# A count of collections is known to be 0 only while an active operator is scraped.
OR_NONE = "or 0 * max(etalon_operator_leader == 1)"
# The "colors" of a stat panel apply from a value upwards. A count is not green, because it may be lower than it should be.
RED_IF_ZERO = {"colors": {0: "red", 1: "blue"}}


def quantiles(histogram, labels=OF, by=""):
    """Latency as people ask for it: one series for each quantile."""
    legend = f" {{{{{by}}}}}" if by else ""
    return [(f"histogram_quantile({q}, sum by ({', '.join(filter(None, ['le', by]))}) "
             f"(rate({histogram}_bucket{{{labels}}}{RATE})))", name + legend)
            for q, name in ((0.5, "p50"), (0.99, "p99"))]


# (width of 24, kind, title, unit, queries with their legends, what else)
COLLECTION = [
    (4, "stat", "Ready", "none", [(f'sum(etalon_collection_condition{{{OF}, type="Ready", status="True"}}) or vector(0)', "")],
     {"texts": {0: ("No", "red"), 1: ("Yes", "green")}}),
    (4, "stat", "Worst status", "none", [(f"max(etalon_status{{{OF}}} or etalon_router_status{{{OF}}})", "")],
     {"texts": {0: ("Green", "green"), 1: ("Yellow", "yellow"), 2: ("Orange", "orange"), 3: ("Red", "red")}}),
    (4, "stat", "Shards with a leader", "none", [(f"count(count by (shard) (etalon_leader{{{OF}}} == 1)) or vector(0)", "")],
     RED_IF_ZERO),
    (4, "stat", "Owned and expected buckets", "none",
     [(f'sum(etalon_buckets{{{OF}, status=~"active|pinned|sending"}} {LEADS}) or vector(0)', "owned"),
      (f"max(etalon_collection_buckets_expected{{{OF}}})", "expected")], RED_IF_ZERO),
    (4, "stat", "Largest disbalance", "percentunit", [(f"max({DISBALANCES}) unless {SHARDS_WITHOUT_DISBALANCE}", "")],
     {"colors": {0: "green", 0.05: "yellow"}}),
    (4, "stat", "Remaining transfers", "none", [(f"max(etalon_reshard_remaining_buckets{{{OF}}})", "")],
     {"colors": {0: "green", 1: "blue"}}),
    (12, "stacked", "Buckets by shard", "none",
     [(f'sum by (shard) (etalon_buckets{{{OF}, status=~"active|pinned|sending"}} {LEADS})', "{{shard}}")], {}),
    (12, "lines", "Non-active buckets by shard and status", "none",
     [(f'sum by (shard, status) (etalon_buckets{{{OF}, status!="active"}} {LEADS}) > 0', "{{shard}} {{status}}")], {}),
    (12, "lines", "Target bucket count (etalon) by shard", "none",
     [(f"sum by (shard) (etalon_buckets_etalon{{{OF}}} {LEADS})", "{{shard}}")], {}),
    (12, "lines", "Disbalance", "percentunit", [(f"max by (shard) (etalon_disbalance_ratio{{{OF}}} {LEADS})", "{{shard}}")], {}),
    (12, "lines", "Largest bucket by shard", "bytes",
     [(f'max by (shard) (etalon_largest_bucket_bytes{{{OF}, rank="1"}})', "{{shard}}")], {}),
    (12, "lines", "Busiest bucket by shard", "reqps",
     [(f'max by (shard) (etalon_busiest_bucket_calls_per_second{{{OF}, rank="1"}})', "{{shard}}")], {}),
    (8, "lines", "Bucket transfers", "ops",
     [(f"sum by (shard, direction, result) (rate(etalon_transfers_total{{{OF}}}{RATE})) > 0",
       "{{shard}} {{direction}} {{result}}")], {}),
    (8, "lines", "Transfer throughput", "Bps",
     [(f"sum by (shard, direction) (rate(etalon_transfer_bytes_total{{{OF}}}{RATE}))", "{{shard}} {{direction}}")], {}),
    (8, "lines", "Write pause per transfer", "s", quantiles("etalon_transfer_freeze_seconds"), {}),
    (12, "lines", "Remaining time of the resharding", "s",
     [(f"max(etalon_reshard_remaining_seconds{{{OF}}}) > 0", "remaining")], {}),
    (12, "states", "What limits transfers", "none",
     [(f"max by (shard, limit, name) (etalon_transfer_limit{{{OF}}}) == 1", "{{shard}}: {{limit}} {{name}}")],
     {"texts": {1: ("applies", "blue")}}),
    (12, "states", "Leaders", "none", [(f"max by (shard, replica) (etalon_leader{{{OF}}})", "{{replica}}")],
     {"texts": {0: ("follower", "blue"), 1: ("leader", "green")}}),
    (12, "states", "Alerts", "none",
     [(f"max by (shard, code) (etalon_alert{{{OF}}}) == 1", "{{shard}} {{code}}"),
      (f"max by (code) (etalon_router_alert{{{OF}}}) == 1", "routers {{code}}")], {"texts": {1: ("raised", "orange")}}),
    (8, "stacked", "Calls by status code", "reqps",
     [(f"sum by (code) (rate(etalon_router_calls_total{{{OF}}}{RATE}))", "{{code}}")], {}),
    (8, "lines", "Retries by reason", "reqps",
     [(f"sum by (reason) (rate(etalon_router_retries_total{{{OF}}}{RATE}))", "{{reason}}")], {}),
    (8, "lines", "Router call latency", "s", quantiles("etalon_router_call_duration_seconds"), {}),
    (8, "lines", "Replication lag", "s",
     [(f"max by (replica) (etalon_replication_lag_seconds{{{OF}}})", "{{replica}}")], {}),
    (8, "lines", "Log write and sync latency", "s", quantiles("etalon_wal_fsync_duration_seconds", by="shard"), {}),
    (8, "stacked", "Data size", "bytes", [(f"sum by (shard) (etalon_store_bytes{{{OF}}} {LEADS})", "{{shard}}")], {}),
    (8, "lines", "Event loop lag", "s", quantiles("etalon_loop_lag_seconds", by="shard"), {}),
    (8, "lines", "Reads that missed the cache", "reqps",
     [(f"sum by (shard) (rate(etalon_cold_reads_total{{{OF}}}{RATE}))", "{{shard}}")], {}),
    (8, "lines", "Write backpressure", "percentunit",
     [(f"max by (shard) (etalon_store_pressure_ratio{{{OF}}})", "{{shard}}")], {}),
    (8, "stacked", "Journal size", "bytes", [(f"max by (shard) (etalon_journal_bytes{{{OF}}})", "{{shard}}")], {}),
    (8, "lines", "Journal span", "s", [(f"min by (shard) (etalon_journal_span_seconds{{{OF}}})", "{{shard}}")], {}),
    (8, "lines", "Consumer lag", "s",
     [(f"max by (consumer) (etalon_journal_consumer_lag_seconds{{{OF}}})", "{{consumer}}")], {}),
    (6, "lines", "Time since the last backup", "s",
     [(f"time() - max(etalon_backup_last_{result}_timestamp_seconds{{{OF}}})", result) for result in ("success", "failure")], {}),
    (6, "lines", "Backup duration", "s", [(f"max(etalon_backup_last_duration_seconds{{{OF}}})", "duration")], {}),
    (6, "lines", "Backup size", "bytes", [(f"max by (size) (etalon_backup_last_size_bytes{{{OF}}})", "{{size}}")], {}),
    (6, "lines", "Restore progress", "percentunit", [(f"max(etalon_restore_progress_ratio{{{OF}}})", "loaded")], {}),
    (12, "lines", "Age of the archive", "s", [(f"time() - max(etalon_archive_timestamp_seconds{{{OF}}})", "age")], {}),
    (12, "lines", "Archive without a base", "none", [(f"max(etalon_archive_base_missing{{{OF}}})", "missing")], {}),
]

ROUTER = [
    (8, "stacked", "Calls by router", "reqps",
     [(f"sum by (router) (rate(etalon_router_calls_total{{{OF}}}{RATE}))", "{{router}}")], {}),
    (8, "lines", "Calls by mode and status code", "reqps",
     [(f"sum by (mode, code) (rate(etalon_router_calls_total{{{OF}}}{RATE}))", "{{mode}} {{code}}")], {}),
    (8, "lines", "Call latency by router", "s", quantiles("etalon_router_call_duration_seconds", by="router"), {}),
    (12, "lines", "Retries by router and reason", "reqps",
     [(f"sum by (router, reason) (rate(etalon_router_retries_total{{{OF}}}{RATE}))", "{{router}} {{reason}}")], {}),
    (12, "lines", "Buckets that cannot be written", "none",
     [(f'sum by (router, availability) (etalon_router_buckets{{{OF}, availability!="available_rw"}})',
       "{{router}} {{availability}}")], {}),
    (12, "states", "Unhealthy replicas by router", "none",
     [(f"max by (router, replica) (etalon_router_replica_healthy{{{OF}}}) == 0", "{{router}}: {{replica}}")],
     {"texts": {0: ("unhealthy", "red")}}),
    (12, "states", "Alerts", "none",
     [(f"max by (router, code) (etalon_router_alert{{{OF}}}) == 1", "{{router}} {{code}}")],
     {"texts": {1: ("raised", "orange")}}),
    (12, "lines", "Memory", "bytes",
     [('process_resident_memory_bytes{namespace="$namespace", pod=~"$collection-router-.+"}', "{{pod}}")], {}),
    (12, "lines", "CPU", "percentunit",
     [(f'rate(process_cpu_seconds_total{{namespace="$namespace", pod=~"$collection-router-.+"}}{RATE})', "{{pod}}")], {}),
]

IN = 'namespace="$namespace"'
OPERATOR = [
    (8, "stat", "Active operators", "none", [(f"sum(etalon_operator_leader{{{IN}}}) or vector(0)", "")],
     {"texts": {0: ("None", "red"), 1: ("One", "green")}}),
    (8, "stat", "Collections", "none", [(f'count(etalon_collection_condition{{type="Ready"}}) {OR_NONE}', "")],
     {"colors": {0: "blue"}}),
    (8, "stat", "Collections that are not ready", "none",
     [(f'count(etalon_collection_condition{{type="Ready", status!="True"}}) {OR_NONE}', "")],
     {"colors": {0: "green", 1: "orange"}}),
    (12, "states", "Collections that are not ready", "none",
     [('max by (namespace, collection) (etalon_collection_condition{type="Ready", status!="True"})',
       "{{namespace}}/{{collection}}")], {"texts": {1: ("not ready", "orange")}}),
    (12, "lines", "Remaining transfers", "none", [("max by (namespace, collection) (etalon_reshard_remaining_buckets) > 0",
                                          "{{namespace}}/{{collection}}")], {}),
    (8, "lines", "Reconciliations", "ops",
     [(f"sum by (result) (rate(etalon_operator_reconciles_total{{{IN}}}{RATE}))", "{{result}}")], {}),
    (8, "lines", "Reconciliation duration", "s", quantiles("etalon_operator_reconcile_duration_seconds", IN), {}),
    (8, "lines", "Work queue length", "none", [(f"sum(etalon_operator_queue_length{{{IN}}})", "")], {}),
    (8, "lines", "Objects applied", "ops",
     [(f"sum by (result) (rate(etalon_operator_applies_total{{{IN}}}{RATE}))", "{{result}}")], {}),
    (8, "lines", "Requests to the API server", "reqps",
     [(f"sum(rate(etalon_operator_api_requests_total{{{IN}}}{RATE}))", "all"),
      (f"sum(rate(etalon_operator_api_failures_total{{{IN}}}{RATE}))", "failed"),
      (f"sum(rate(etalon_operator_api_throttled_total{{{IN}}}{RATE}))", "throttled")], {}),
    (8, "lines", "Lists and watches started", "ops",
     [(f"sum by (resource) (rate(etalon_operator_lists_total{{{IN}}}{RATE}))", "list {{resource}}"),
      (f"sum by (resource) (rate(etalon_operator_watches_total{{{IN}}}{RATE}))", "watch {{resource}}")], {}),
    (8, "lines", "Watch events", "ops",
     [(f"sum by (resource) (rate(etalon_operator_watch_events_total{{{IN}}}{RATE}))", "{{resource}}")], {}),
    (8, "lines", "Undecodable objects", "none",
     [(f"sum by (resource) (increase(etalon_operator_undecodable_objects_total{{{IN}}}{RATE}))", "{{resource}}")], {}),
    (8, "lines", "Memory", "bytes",
     [(f"process_resident_memory_bytes{{{IN}}} and on (namespace, pod) etalon_operator_leader", "{{pod}}")], {}),
]

KINDS = {"stat": "stat", "lines": "timeseries", "stacked": "timeseries", "states": "state-timeline"}
HEIGHT = {"stat": 4}
SOURCE = {"type": "prometheus", "uid": "${datasource}"}


def as_stat(plain: dict, more: dict) -> dict:
    """Makes a panel show the present. By default Grafana shows the last value in the time range, in red from 80 upwards."""
    colors = more.get("colors") or {value: color for value, (_, color) in more["texts"].items()}
    steps = [{"value": value, "color": color} for value, color in colors.items()]
    # A missing value gets the color of the base step, which no real value reaches.
    defaults = plain["fieldConfig"]["defaults"] | {
        "noValue": "Unknown",
        "color": {"mode": "thresholds"},
        "thresholds": {"mode": "absolute", "steps": [{"value": None, "color": "orange"}, *steps]},
    }
    return plain | {"fieldConfig": plain["fieldConfig"] | {"defaults": defaults},
                    "targets": [target | {"instant": True, "range": False} for target in plain["targets"]]}


def panel(number, at, row):
    width, kind, title, unit, queries, more = row
    defaults = {"unit": unit}
    if "texts" in more:
        defaults["mappings"] = [{"type": "value", "options": {
            str(value): {"text": text, "color": color} for value, (text, color) in more["texts"].items()}}]
    if kind == "stacked":
        defaults["custom"] = {"stacking": {"mode": "normal"}, "fillOpacity": 40}
    if unit not in ("none", "percentunit"):
        defaults["min"] = 0
    plain = {
        "id": number,
        "type": KINDS[kind],
        "title": title,
        "gridPos": {"x": at[0], "y": at[1], "w": width, "h": HEIGHT.get(kind, 8)},
        "datasource": SOURCE,
        "fieldConfig": {"defaults": defaults, "overrides": []},
        "targets": [{"refId": chr(ord("A") + i), "datasource": SOURCE, "expr": query, "legendFormat": legend or "__auto"}
                    for i, (query, legend) in enumerate(queries)],
    }
    return as_stat(plain, more) if kind == "stat" else plain


def choice(name, query):
    return {"name": name, "type": "query", "datasource": SOURCE, "query": {"query": query, "refId": name}, "refresh": 2, "sort": 1}


def dashboard(name, rows, choices):
    panels, x, y, height = [], 0, 0, 0
    for row in rows:
        if x + row[0] > 24:
            x, y, height = 0, y + height, 0
        panels.append(panel(len(panels) + 1, (x, y), row))
        x, height = x + row[0], max(height, HEIGHT.get(row[1], 8))
    return json.dumps({
        "uid": f"etalon-{name}",
        "title": f"Etalon / {name.capitalize()}",
        "tags": ["etalon"],
        "editable": False,
        "schemaVersion": 39,
        "refresh": "30s",
        "time": {"from": "now-1h", "to": "now"},
        "links": [{"type": "dashboards", "title": "Etalon", "tags": ["etalon"], "asDropdown": True, "includeVars": True,
                   "icon": "dashboard", "tooltip": "", "targetBlank": False, "keepTime": True}],
        "annotations": {"list": []},
        "templating": {"list": [{"name": "datasource", "type": "datasource", "query": "prometheus"}] + choices},
        "panels": panels,
    }, indent=1) + "\n"


def all_of_them():
    """Name of each file, and its text."""
    of_collection = [choice("namespace", "label_values(etalon_up, namespace)"),
                     choice("collection", 'label_values(etalon_up{namespace="$namespace"}, collection)')]
    return {
        "collection": dashboard("collection", COLLECTION, of_collection),
        "router": dashboard("router", ROUTER, of_collection),
        "operator": dashboard("operator", OPERATOR, [choice("namespace", "label_values(etalon_operator_leader, namespace)")]),
    }
