"""A page capitalizes our own words, and leaves the user's names as they are."""

import pytest

from kubeproof.conformance.report.sentences import has_own_start


@pytest.mark.parametrize("text", ["a pod stays pending", "node 3 votes twice", "line 7: a write is lost", "two leaders act"])
def test_an_own_word_gets_a_capital(text):
    assert has_own_start(text)


@pytest.mark.parametrize(
    "text", ["a leads", "a and b lead", "a cannot renew", "node has no ready pod", "node-1 is lost", "web ends"]
)
def test_a_name_keeps_its_case(text):
    assert not has_own_start(text)
