"""The grammar that messages share."""

import pytest

from kubeproof.conformance.run.text.english import format_count, join_with_and, number_sentences, pluralize


@pytest.mark.parametrize(
    ("word", "plural"),
    [
        ("pod", "pods"),
        ("NetworkPolicy", "NetworkPolicies"),
        ("key", "keys"),
        ("Ingress", "Ingresses"),
        ("Endpoints", "Endpoints"),
    ],
)
def test_plurals(word: str, plural: str) -> None:
    assert pluralize(word) == plural


def test_only_a_count_of_one_has_the_singular() -> None:
    assert [format_count(count, "pod") for count in (0, 1, 1000)] == ["0 pods", "1 pod", "1,000 pods"]


def test_enumerations() -> None:
    assert [join_with_and(letters) for letters in ("", "a", "ab", "abc")] == ["", "a", "a and b", "a, b and c"]


def test_the_numbers_of_sentences_are_aligned() -> None:
    assert number_sentences("abcdefghij")[::9] == [" 1. a", "10. j"]
