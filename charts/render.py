#!/usr/bin/env python3
"""Makes what is generated in charts/: the dashboards; the CRDs in the operator's chart, and
the schema of a collection's values, both from crds/; install.yaml from the operator's chart, for people without Helm. With
--check nothing is written, and what is not current is named."""

import json
import pathlib
import re
import subprocess
import sys

import dashboards

CHARTS = pathlib.Path(__file__).resolve().parent
PROGRAMS = CHARTS.parent / "build/e2e/bin"
DEFINITION = CHARTS.parent / "crds/sharding.etalon.dev_shardedcollections.yaml"
BACKUP_DEFINITION = CHARTS.parent / "crds/sharding.etalon.dev_collectionbackups.yaml"

HEAD = """\
# The Etalon operator and its CRDs: kubectl apply -f install.yaml
# Generated from charts/etalon by charts/render.py; a test checks that it is current.
apiVersion: v1
kind: Namespace
metadata:
  name: etalon-system
  labels:
    app.kubernetes.io/name: etalon
    pod-security.kubernetes.io/enforce: restricted
"""


def run(program, *args):
    return subprocess.run([PROGRAMS / program, *args], check=True, text=True, stdout=subprocess.PIPE).stdout


def plain_yaml():
    text = run("helm", "template", "etalon", CHARTS / "etalon", "--namespace=etalon-system", "--set=crd.keep=false")
    # Nobody uninstalls this with Helm, so nothing of Helm is in it.
    return HEAD + re.sub(r"^(# Source: .*| +(helm\.sh/chart|app\.kubernetes\.io/managed-by): .*)\n", "", text, flags=re.M)


def closed(node):
    """The schema of a field, as JSON schema without the rules of Kubernetes, that refuses what it does not name."""
    out = {key: node[key] for key in ("type", "description", "enum", "minimum", "maximum", "minLength", "maxLength",
                                      "minItems", "maxItems", "pattern", "required") if key in node}
    if node.get("x-kubernetes-int-or-string"):
        out["type"] = ["integer", "string"]
    if "items" in node:
        out["items"] = closed(node["items"])
    if "additionalProperties" in node:
        out["additionalProperties"] = closed(node["additionalProperties"])
    if "properties" in node:
        out["properties"] = {name: closed(field) for name, field in node["properties"].items()}
        out["additionalProperties"] = bool(node.get("x-kubernetes-preserve-unknown-fields"))
    return out


def schema_of_collection():
    # Only changes its copy of the file, and that tells it as JSON.
    crd = json.loads(run("kubectl", "label", "--local", "-f", DEFINITION, "to=json", "-o", "json"))
    spec = closed(crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"])
    spec["required"].remove("version")  # else that of the chart
    spec["properties"]["version"].pop("pattern", None)
    peers = {"type": "array", "items": {"type": "object"}}
    operator = json.loads((CHARTS / "etalon/values.schema.json").read_text())["properties"]
    return json.dumps({
        "$schema": "http://json-schema.org/draft-07/schema#",
        "type": "object",
        "additionalProperties": False,
        "properties": {
            "global": {"type": "object"},
            "annotations": {"type": "object", "additionalProperties": {"type": "string"}},
            "spec": spec,
            "networkPolicy": {
                "type": "object",
                "additionalProperties": False,
                "properties": {"enabled": {"type": "boolean"}, "operatorNamespace": {"type": "string", "minLength": 1},
                               "clients": peers, "admins": peers, "prometheus": peers},
            },
            "test": {
                "type": "object",
                "additionalProperties": False,
                "properties": {"image": {"type": "string"}, "imagePullPolicy": {"enum": ["Always", "IfNotPresent", "Never"]},
                               "timeoutSeconds": {"type": "integer", "minimum": 1},
                               **{name: operator[name] for name in ("imagePrefix", "imagePullSecrets", "podSecurityContext")}},
            },
        },
    }, indent=1) + "\n"


def main():
    stale = 0
    made = {f"etalon/dashboards/{name}.json": lambda text=text: text for name, text in dashboards.all_of_them().items()}
    made["etalon/crd.yaml"] = DEFINITION.read_text
    made["etalon/crd-backups.yaml"] = BACKUP_DEFINITION.read_text
    made["sharded-collection/values.schema.json"] = schema_of_collection
    made["install.yaml"] = plain_yaml  # of the chart as it is after the others
    for name, make in made.items():
        path, text = CHARTS / name, make()
        if path.exists() and path.read_text() == text:
            continue
        if "--check" in sys.argv:
            print(f"charts/{name} is not current: run charts/render.py")
            stale = 1
        else:
            path.write_text(text)
    return stale


if __name__ == "__main__":
    sys.exit(main())
