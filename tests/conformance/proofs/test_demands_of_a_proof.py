"""What a user names for `kubeproof prove` is used by some proof. tests/demands has each option."""

import pytest

import kubeproof
from kubeproof.conformance.run.results.verdict import Verdict

PROPERTY = "revisions_never_repeat"
"""A property of `backup` with a short proof."""


@pytest.mark.parametrize("mutants", [False, True])
def test_a_named_specification_that_lacks_the_property_is_not_checked(mutants):
    *_, last = kubeproof.prove("backup", "lease", only=PROPERTY, mutants=mutants, jobs=1)
    assert (last.verdict, last.message.startswith("nothing of lease was checked")) == (Verdict.UNKNOWN, True)


def test_a_shipped_proof_that_is_the_same_for_all_releases_holds_for_each():
    assert all(kubeproof.prove("raft", only="election_safety", release="1.34", jobs=1))
