"""Raft's theorems of liveness need what they assume of timeouts, and the commit rests on the election."""

from dataclasses import replace

import pytest

from kubeproof.models.logic.counterexamples import InSmallUniverses
from kubeproof.models.logic.obligations import obligation
from kubeproof.models.raft import raft

GIVEN = raft.theorems["election_ends"].assumptions


def omit(name):
    stable = {other: each for other, each in GIVEN.stable.items() if other != name}
    return {"assumptions": replace(GIVEN, stable=stable)}


@pytest.mark.parametrize(
    ("premise", "changes"),
    [
        ("keeps campaign: election_ends", {"assumptions": replace(GIVEN, calm={})}),
        ("keeps receive_timeout_now: election_ends", {"assumptions": replace(GIVEN, faults=())}),
        ("enabled grant_vote: election_ends", omit("best_log")),
        ("enabled campaign: term_is_uncontested", omit("terms_remain")),
        ("enabled advance_commit: entries_commit", {"lemmas": ()}),
    ],
    ids=["a disruptive member", "endless transfers", "a worse log", "a last term", "no election"],
)
def test_a_premise_fails_with(premise, changes):
    name = premise.partition(": ")[2]
    weaker = replace(raft, theorems={name: replace(raft.theorems[name], **changes)})
    assert InSmallUniverses(weaker, weaker.universes).search([obligation(weaker, premise)], 60, shrinks=False) is not None
