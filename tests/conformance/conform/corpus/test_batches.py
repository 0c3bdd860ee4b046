"""Cases share a control plane only if they cannot disturb each other."""

from collections import Counter
from itertools import combinations

import pytest

from kubeproof.conformance.conform.corpus.batches import CASES_MAX, CONCERNS, can_share, make_batches
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES
from tests.conformance.conform.corpus.cases import make_case


def test_what_concerns_a_family_is_among_its_kinds():
    assert [family for family, kinds in CONCERNS.items() if not kinds <= {*FAMILIES[family].kinds}] == []


@pytest.mark.parametrize(
    ("one", "other", "expected"),
    [
        ("job", "replicaset", True),
        ("statefulset", "deployment", True),
        ("job", "cronjob", False),
        ("deployment", "replicaset", False),
        ("replicaset", "autoscalers", False),
        ("scheduler", "job", False),
        ("disruption", "daemonset", False),
        ("roles", "collector", False),
        ("accounts", "job", False),
    ],
)
def test_no_component_acts_on_the_objects_of_another_family(one, other, expected):
    assert can_share(one, other) is can_share(other, one) is expected


def test_each_copy_of_a_case_is_in_another_batch_that_suits_it():
    cases = [make_case(f"case-{number}", family, 1 + number % 3) for family in FAMILIES for number in range(70)]
    batches = make_batches(cases * 2)
    assert Counter((case.family, case.name) for batch in batches for case in batch) == {(c.family, c.name): 2 for c in cases}
    for batch in batches:
        assert len({(case.family, case.name) for case in batch}) == len(batch) <= CASES_MAX
        assert all(can_share(*pair) for pair in combinations({case.family for case in batch}, 2))
