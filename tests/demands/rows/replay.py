"""The options of `kubeproof replay`."""

import shlex
from pathlib import Path

from tests.commands import ROOT, run
from tests.conformance.nodes.test_child_command import ANYBODY, SCENARIO, edited
from tests.demands.table import Case, Demand

SAVED = ROOT / "tests/conformance/interactive/saved"
LOCK = ROOT / "docs/examples/lock.py"
PATH = {"path.ndjson": (SAVED / "raft.ndjson").read_text()}
EDITED = {"edited.ndjson": PATH["path.ndjson"].replace('"actor":"1"', '"actor":"9"', 1)}
REAL = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler")


def save(command):
    """Return a function that lets a command write run.ndjson."""

    def prepare(folder, _servers):
        run(shlex.split(command), folder)
        if not (folder / "run.ndjson").exists():
            next(Path(folder, "out").rglob("*.ndjson")).rename(folder / "run.ndjson")

    return prepare


def explore_node(folder, servers):
    node = str(edited(folder, ANYBODY))
    (folder / "scenario.yaml").write_text(SCENARIO)
    save(f"explore scenario.yaml --node {shlex.quote(node)} --jobs 1 --out out")(folder, servers)
    return {"node": node}


SIMULATE = save("simulate raft --seed 1 --events 20 --out run.ndjson")
EXPLORE_LOCK = save(f"explore --model {LOCK} --set expires=true --jobs 1 --out out")
PAUSE = save("explore failover --set workload=replicaset fault=pause --forbid two_leaders --jobs 1 --out out")
ELECTION = save("explore failover --set workload=replicaset fault=etcd-leader --forbid more_pods --jobs 1 --out out")

ROWS = {
    "replay files": Demand(
        Case("replay path.ndjson", 0, PATH),
        Case("replay path.ndjson edited.ndjson", 1, PATH | EDITED, "edited.ndjson"),
        Case("replay path.ndjson missing.ndjson", 3, PATH, "missing.ndjson"),
    ),
    "replay --node": Demand(
        Case("replay run.ndjson", 3, prepare=explore_node),
        Case("replay run.ndjson --node '{node}'", 0, says="REPRODUCED", prepare=explore_node),
        Case("replay run.ndjson --node false", 2, says="--node has taken no step", prepare=SIMULATE),
        is_slow=True,
    ),
    "replay --model": Demand(
        Case("replay run.ndjson", 3, prepare=EXPLORE_LOCK),
        Case(f"replay run.ndjson --model {LOCK}", 0, says="REPRODUCED", prepare=EXPLORE_LOCK),
        Case(f"replay run.ndjson --model {LOCK}", 2, says="--model has taken no step", prepare=SIMULATE),
    ),
    "replay --real": Demand(
        Case("replay run.ndjson", 0, prepare=PAUSE),
        Case("replay run.ndjson --real", 1, says="confirmed on Kubernetes", prepare=PAUSE),
        Case("replay path.ndjson --real", 3, PATH, "--real"),
        needs=REAL,
        is_slow=True,
    ),
    "replay --lasting": Demand(
        Case("replay run.ndjson --real", 1, prepare=PAUSE),
        Case("replay run.ndjson --real --lasting 2s", 0, says="refuted", prepare=PAUSE),
        Case("replay run.ndjson --real --lasting 20s", 2, says="--lasting needs", prepare=ELECTION),
        needs=REAL,
        is_slow=True,
    ),
}
