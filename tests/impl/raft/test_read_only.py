"""The two ways in which a leader matches the responses to its heartbeats with pending reads."""

import pytest

from kubeproof.impl.raft import Entry, Message, MessageType
from kubeproof.impl.raft.quorum import JointConfig, MajorityConfig
from kubeproof.impl.raft.read_only import NumberedReads, ReadsByRequestContext

VOTERS = JointConfig(MajorityConfig({1, 2, 3}), MajorityConfig())


def ask(reads, commit, context):
    """Add a read. Returns the context of the heartbeat that it causes."""
    reads.add_request(commit, Message(type=MessageType.MsgReadIndex, entries=(Entry(0, 0, data=context),)))
    return reads.heartbeat_context()


def confirm(reads, heartbeat, *voters):
    for voter in voters:
        reads.recv_ack(voter, heartbeat)
    return [read.index for read in reads.maybe_advance(VOTERS)]


@pytest.mark.parametrize("kind", [NumberedReads, ReadsByRequestContext])
def test_a_quorum_confirms_a_read_and_those_before_it(kind):
    reads, restored = kind(), kind()
    _, second, third = ask(reads, 5, b"a"), ask(reads, 6, b"b"), ask(reads, 7, b"c")
    assert confirm(reads, second, 1) == []
    restored.import_state(reads.export())
    for each in (reads, restored):
        assert confirm(each, second, 2) == [5, 6]
        assert confirm(each, second, 3) == []
        assert confirm(each, third, 1, 3) == [7]
        assert each.heartbeat_context() == b""


@pytest.mark.parametrize(("kind", "confirmed"), [(NumberedReads, []), (ReadsByRequestContext, [6])])
def test_only_the_bug_lets_a_late_response_confirm_a_repeated_request(kind, confirmed):
    reads = kind()
    first = ask(reads, 5, b"a")
    assert confirm(reads, first, 1, 2) == [5]
    assert confirm(reads, ask(reads, 6, b"a"), 1) == []
    assert confirm(reads, first, 3) == confirmed
