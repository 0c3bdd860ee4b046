"""The table says what it has not seen, and calls nothing certain that it doubts."""

import pytest

from kubeproof.conformance.outages.inputs.periods import format_excess
from tests.conformance.outages.clusters import check, format_results, make_zones


@pytest.mark.parametrize("operators", [{}, {"billing": {"replicas": 2}}])
def test_the_times_of_an_operator_assume_that_its_code_is_correct(tmp_path, operators):
    results = check(tmp_path, operators=operators, failures=["node_loss"])
    for text in (" ".join(format_results(results).split()), " ".join(results[0].details.assumptions_made)):
        assert ("billing assume a correct elector and controller; to test that code, run `kubeproof operator`" in text) == bool(
            operators
        )


@pytest.mark.parametrize(("release", "is_tested"), [("1.19", False), ("1.34", True)])
def test_a_fix_is_not_tested_if_the_table_would_doubt_its_time(tmp_path, release, is_tested):
    results = check(tmp_path, release=release, zones=make_zones(3), endpoint="single", failures=["silent_machine"])
    excess = results[0].details.excesses[0]
    assert (bool(excess.remedies), excess.is_tested) == (True, is_tested)


@pytest.mark.parametrize(
    ("release", "ready", "limit", "verdict"),
    [
        ("1.34", "leader", "5s", "unknown"),
        ("1.34", "leader", "1m", "holds"),
        ("1.34", "always", "5s", "holds"),
        ("1.35", "leader", "5s", "holds"),
    ],
)
def test_an_old_kubelet_takes_an_operator_out_of_its_service_when_it_restarts(tmp_path, release, ready, limit, verdict):
    operators = {"billing": {"machines": ["worker-1", "worker-3"], "ready": ready}}
    story = [{"restart": "kubelet on worker-1"}]
    [result] = check(tmp_path, release=release, operators=operators, story=story, require={"billing/service": limit})
    assert result.details.properties["billing/service"] == verdict


@pytest.mark.parametrize(("seconds", "text"), [(10.04, "10.04 s"), (10.003, "10.003 s"), (12.34, "12.3 s")])
def test_an_excess_is_not_rounded_to_its_limit(seconds, text):
    assert format_excess(seconds, 10) == text
