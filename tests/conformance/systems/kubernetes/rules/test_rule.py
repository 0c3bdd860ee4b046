"""A rule can be looked up in a table of rules, as is done for each violation in a log."""

from kubeproof.conformance.systems.kubernetes.rules.placement import FILTERS


def test_a_rule_with_a_list_can_be_looked_up():
    rule = next(iter(FILTERS))
    assert rule in FILTERS
    assert rule._replace(reads=["replicasets"]) not in FILTERS
