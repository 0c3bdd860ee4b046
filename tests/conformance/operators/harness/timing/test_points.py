"""A write has the same name in every run."""

import pytest

from kubeproof.conformance.operators.harness.timing.points import Points
from kubeproof.conformance.systems.kubernetes.objects.writes import Write


@pytest.mark.parametrize(
    ("metadata", "expected"),
    [
        ({"name": "a-12"}, "a-12"),
        ({"name": "a-x7k2p", "generateName": "a-"}, "a-*"),
        ({"name": "a-57b94-x7k2p", "generateName": "a-57b94-", "labels": {"pod-template-hash": "57b94"}}, "a-*-*"),
        ({"name": "backup-1896091200"}, "backup-*"),
        ({"name": "backup-20300131-120000-full"}, "backup-*-full"),
    ],
)
def test_what_differs_between_runs_is_no_part_of_a_name(metadata, expected):
    change = Write("", "pods", None, {"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "default"} | metadata})
    assert Points(()).name_write(1, "create", "", change).name == f"default/{expected}"
