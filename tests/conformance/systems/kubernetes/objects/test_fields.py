"""The readers of fields, on the forms that real objects have."""

from fractions import Fraction

import pytest

from kubeproof.conformance.systems.kubernetes.objects import fields

NODE = {"metadata": {"name": "a", "labels": {"cores": "8", "zone": "x"}}}


@pytest.mark.parametrize(
    ("quantity", "value"),
    [(None, 0), (2, 2), ("0.5", "1/2"), ("250m", "1/4"), ("5u", "1/200000"), ("1.5Ki", 1536), ("2k", 2000), ("12e3", 12_000)],
)
def test_each_form_of_quantity_is_read(quantity, value):
    assert fields.parse_amount(quantity) == Fraction(value)


def test_a_wrong_quantity_is_named():
    with pytest.raises(ValueError, match="got '1 GB'"):
        fields.parse_amount("1 GB")


@pytest.mark.parametrize(
    ("term", "matches"),
    [
        ({}, False),
        ({"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}]}, True),
        ({"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["b"]}]}, False),
        ({"matchExpressions": [{"key": "cores", "operator": "Gt", "values": ["7"]}]}, True),
        ({"matchExpressions": [{"key": "cores", "operator": "Lt", "values": ["8"]}]}, False),
        ({"matchExpressions": [{"key": "zone", "operator": "Gt", "values": ["7"]}]}, False),
        ({"matchExpressions": [{"key": "disk", "operator": "NotIn", "values": ["ssd"]}]}, True),
        ({"matchExpressions": [{"key": "zone", "operator": "DoesNotExist"}]}, False),
    ],
)
def test_terms_of_node_selectors(term, matches):
    assert fields.matches_node_terms(NODE, {"nodeSelectorTerms": [term]}) == matches


@pytest.mark.parametrize(
    ("toleration", "matches"),
    [
        ({"operator": "Exists"}, True),
        ({"key": "", "effect": "", "operator": "Exists"}, True),
        ({"key": "sla", "value": "950"}, True),
        ({"key": "sla"}, False),
        ({"key": "sla", "operator": "Exists", "effect": "NoExecute"}, False),
        ({"key": "sla", "operator": "Gt", "value": "900"}, True),
        ({"key": "sla", "operator": "Lt", "value": "900"}, False),
    ],
)
def test_tolerations(toleration, matches):
    taint = {"key": "sla", "value": "950", "effect": "NoSchedule"}
    assert bool(fields.find_tolerations({"spec": {"tolerations": [toleration]}}, taint)) == matches


@pytest.mark.parametrize("spec", [None, "text", ["a"], {"nodeName": {"a": 1}}])
def test_a_custom_object_may_have_any_spec(spec):
    value = {"metadata": {"deletionTimestamp": None}, "spec": spec}
    assert fields.node_of(value) == ""
    assert fields.at(value, "spec", "nodeName", "a", "b") is None
    assert not fields.is_deleted(value)
