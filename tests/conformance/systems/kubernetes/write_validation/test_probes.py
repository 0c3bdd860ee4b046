"""In the rare states that the probes reach, the rules and the reference accept what the real controller manager does."""

import shutil

import pytest

from kubeproof.conformance.conform.versions import read_minor
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.write_validation.probes.probe import load_probes, parse_probe
from tests.conformance.systems.kubernetes.write_validation.probes.running import list_differences, run_probe
from tests.sampling import sample


def test_all_probes_are_plans():
    for name, document in load_probes().items():
        assert parse_probe(name, document).plan.replaces


@pytest.mark.long
@pytest.mark.xdist_group("processes")
@pytest.mark.parametrize(
    "name",
    sample(
        [
            "statefulset/huge-ordinal",
            "daemonset/unlabelled-revision",
            "daemonset/placement",
            "job/indexes",
            "job/foreign-pods",
            "deployment/held-namespace",
            "deployment/terminating-namespace",
            "nodes/ipv6-ranges",
            "metrics/no-pods",
        ],
        ["statefulset/huge-ordinal"],
    ),
)
def test_no_rule_accuses_the_release(name):
    if not shutil.which("kube-controller-manager") or read_minor(("kube-controller-manager",)) != 34:
        pytest.skip("needs kube-controller-manager 1.34")
    record = run_probe(parse_probe(name, load_probes()[name]), Release.V1_34)
    assert [finding.message for finding in record.rule_findings] == []
    assert list_differences(record, Release.V1_34) == []


@pytest.mark.long
@pytest.mark.xdist_group("processes")
def test_two_pods_of_one_ordinal_leave_the_rules_unchecked():
    if not shutil.which("kube-controller-manager") or read_minor(("kube-controller-manager",)) != 34:
        pytest.skip("needs kube-controller-manager 1.34")
    document = load_probes()["statefulset/twin-ordinals"]
    creation, _, twin = document["steps"]
    twin["create"]["metadata"] |= {"name": "web-01", "finalizers": ["example.com/hold"]}  # Otherwise it would go at once.
    record = run_probe(parse_probe("twins", document | {"steps": [creation, twin]}), Release.V1_34)
    assert "same ordinal" in record.unchecked_rules["ordinals_are_complete"]
