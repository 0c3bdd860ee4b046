"""`--require`, which all commands apply to their results in one place."""

import json

from tests.demands.table import Case, Demand

POD = {"kind": "Pod", "apiVersion": "v1", "metadata": {"name": "web", "namespace": "a", "uid": "1", "resourceVersion": "7"}}
FIRST = json.dumps({"type": "ADDED", "object": POD})
SECOND = FIRST.replace("ADDED", "MODIFIED").replace('"7"', '"9"')
WATCH = {"watch.ndjson": f"{FIRST}\n{SECOND}\n"}

ROWS = {
    "* --require": Demand(
        Case("check watch.ndjson", 0, WATCH),
        Case("check watch.ndjson --require one_active_leader", 2, WATCH, "one_active_leader is required, but was not checked"),
        Case("check watch.ndjson --require one_active_leeder", 2, WATCH, "'one_active_leeder' does not exist"),
    ),
}
