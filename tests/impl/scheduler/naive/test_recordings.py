"""The naive scheduler agrees with the recorded decisions of the real one, so that it can judge others."""

import gzip
import json

import pytest

from tests.impl.scheduler.naive.cluster import Cluster
from tests.impl.scheduler.naive.decisions import refusals
from tests.impl.scheduler.naive.objects import name
from tests.impl.scheduler.naive.scores import SCORES, scores
from tests.recorded import TESTDATA

GIVEN = TESTDATA / "kubernetes-answers" / "scheduler"
FILES = [path for path in sorted(GIVEN.glob("*.jsonl.gz")) if not path.name.startswith(("edited-", "sequences"))]


def cases(path):
    with gzip.open(path) as lines:
        next(lines)
        return [json.loads(line) for line in lines]


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.name)
def test_recorded_decisions(path):
    for case in cases(path):
        cluster, pod, expected = Cluster(case["cluster"]), case["pod"], case["expect"]
        alone = {(node, each["by"]): each for node, found in expected.get("alone", {}).items() for each in found}
        recorded = {place: (each["code"], each["reasons"]) for place, each in alone.items()}
        assert refusals(cluster, pod) == recorded, case["case"]
        if wanted := expected.get("scores"):
            found = scores(cluster, pod, [each for each in cluster["nodes"] if name(each) in wanted])
            recorded = {node: {plugin: each.get(plugin, 0) for plugin in SCORES} for node, each in wanted.items()}
            assert found == recorded, case["case"]
