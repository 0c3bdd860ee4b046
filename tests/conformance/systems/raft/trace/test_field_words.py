"""A rejected event of Raft is described in words, without the names of its fields."""

from pathlib import Path

import pytest

import kubeproof
from tests.recorded import TESTDATA

SHIPPED = Path(__file__).parents[5] / "traces"


@pytest.mark.parametrize(
    ("name", "says"),
    [
        ("snapshot-labelled-with-last-index", "the index of the snapshot: expected at most 5, got 6"),
        ("vote-for-shorter-log", "the candidate's last entry: expected at least entry 5 of term 2, got entry 4 of term 2"),
        ("auto-leave-repeated", "node 1 panics: can't leave a non-joint config"),
        (
            "election-without-joint-quorum",
            "expected votes of a majority of both (1, 4, 5) and the outgoing (1, 2, 3), got (4, 5)",
        ),
        ("learner-counted-as-voter", "held by nodes 1, 3, and not by a majority of the voters (1, 2); node 3 is not a voter"),
        ("learner-counted-as-voter", "its commit index: expected 4, got 5"),
        ("empty-disk-at-restart", "its last log index: expected at least 16, got 0"),
    ],
)
def test_the_wrong_field_is_named_in_words(name, says):
    assert says in kubeproof.check(SHIPPED / f"bad-{name}.ndjson").message


def test_a_cause_in_the_rejected_line_is_printed_too():
    text = kubeproof.check(SHIPPED / "bad-vote-request-before-write.ndjson").text
    assert (text.count(":175: "), text.count(":175 | ")) == (1, 1)


def test_a_state_that_was_never_written_is_not_called_a_loss():
    result = kubeproof.check(TESTDATA / "etcd-raft/traces/bad-disk-loses-last-entries-01.ndjson")
    assert "that a crash cannot have left on its disk" in result.message
