"""Quantities have one canonical form, whatever their notation."""

from decimal import Decimal

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubeproof.impl.apiserver.quantities import InvalidQuantity, canonical, parse
from kubeproof.impl.apiserver.schema import decode

# what a kube-apiserver v1.36 answered for each text
RECORDED = {
    "1000m": "1",
    "0.5": "500m",
    "1024Mi": "1Gi",
    "1.5": "1500m",
    "1Gi": "1Gi",
    "500Mi": "500Mi",
}
DOCUMENTED = {"1.5Gi": "1536Mi", "0.5Ki": "512", "1e3": "1e3", "1E": "1E", "2048": "2048", "0.1n": "1n", "0Gi": "0"}
FACTORS = {"n": "1e-9", "u": "1e-6", "m": "1e-3", "": "1", "k": "1e3", "M": "1e6", "G": "1e9", "Ki": "1024", "Mi": "1048576"}


@pytest.mark.parametrize(("text", "form"), [*RECORDED.items(), *DOCUMENTED.items()])
def test_canonical_form(text, form):
    assert canonical(text) == form


@given(st.integers(-(10**9), 10**9), st.integers(0, 999), st.sampled_from(sorted(FACTORS)))
def test_canonical_form_keeps_the_amount(whole, thousandths, suffix):
    text = f"{whole}.{thousandths:03}{suffix}"
    exact = Decimal(f"{whole}.{thousandths:03}") * Decimal(FACTORS[suffix])
    form = canonical(text)
    assert parse(form).nanos == parse(text).nanos
    assert canonical(form) == form
    assert 0 <= abs(parse(text).nanos) - abs(exact * 10**9) < 1  # rounded away from zero


@pytest.mark.parametrize("value", ["", "abc", "1x", "1 Gi", "1ki", "--1", "1e", True, None, []])
def test_other_values_are_rejected(value):
    with pytest.raises(InvalidQuantity, match="quantities must match"):
        parse(value)


def test_resources_are_rounded_up_to_thousandths():
    quota, _ = decode({"spec": {"hard": {"cpu": "100u", "memory": 5}}}, "v1", "ResourceQuota")
    assert quota["spec"]["hard"] == {"cpu": "1m", "memory": "5"}
