"""Rare cases, mostly of corners.py, with the answers of kube-scheduler 1.34.3. They need no Go."""

import gzip
import json
from copy import deepcopy
from pathlib import Path

import pytest

from kubeproof.impl.release import Release
from tests.impl.scheduler.original.comparison import list_differences

RECORDED = json.loads(gzip.decompress(Path(__file__).with_name("recorded.json.gz").read_bytes()))


@pytest.mark.parametrize("name", RECORDED)
def test_the_reference_decides_as_recorded(name):
    assert list_differences(*RECORDED[name], Release.V1_34) == []


def test_another_score_is_a_difference():
    case, answer = deepcopy(next(pair for pair in RECORDED.values() if pair[1]["scores"]))
    node, scores = next(iter(answer["scores"].items()))
    scores["NodeResourcesFit"] += 1
    (difference,) = list_differences(case, answer, Release.V1_34)
    assert difference.startswith(f"scores of {node}")
