"""Scripts that reproduce Raft's stale-read bugs, in which a new or deposed leader serves a read that misses a committed entry.

Each function drives a simulated cluster, message by message, to the point where a bug has its effect. It asserts nothing, since
the trace checker must find the violation. ../registry.py says which bug each one is for.
"""

from kubeproof.impl.cluster.script import Script
from kubeproof.impl.raft.types import MessageType

THREE = (1, 2, 3)
FIVE = (1, 2, 3, 4, 5)


def new_leader_is_asked_at_once(script: Script) -> None:
    """Member 2 is leader and gets a read request while it does not know that one of its entries is committed."""
    script.cluster.bootstrap(THREE)
    script.elect(1, THREE)
    script.member(1).propose(b"a")
    script.deliver(to=2, type_=MessageType.MsgApp)
    script.deliver(to=1, type_=MessageType.MsgAppResp)
    script.drop()
    script.member(2).campaign()
    script.deliver(to=3, type_=MessageType.MsgVote)
    script.deliver(to=2, type_=MessageType.MsgVoteResp)
    script.drop()
    script.member(2).read(b"r1")
    script.settle(2, 3)


def old_leader_gets_late_acknowledgements(script: Script) -> None:
    """A confirmed read is sent again, to a leader that is deposed by then and has another pending read.

    The delayed heartbeat responses of the first attempt arrive after the second.
    """
    script.cluster.bootstrap(FIVE)
    script.elect(1, FIVE)
    script.member(4).read(b"r1")
    script.deliver(to=1, type_=MessageType.MsgReadIndex)
    script.deliver(type_=MessageType.MsgHeartbeat)
    delayed = [held for held in script.network.held if held.sender in (4, 5)]
    script.network.held = [held for held in script.network.held if held.sender not in (4, 5)]
    script.deliver(to=1, type_=MessageType.MsgHeartbeatResp)
    script.drop()
    script.elect(2, (2, 3, 5))
    script.member(2).propose(b"a")
    script.settle(2, 3, 5)
    script.drop()
    script.member(1).read(b"r2")
    script.member(4).read_again(b"r1")
    script.deliver(to=1, type_=MessageType.MsgReadIndex)
    script.drop()
    script.network.held += delayed
    script.deliver(to=1)


def old_leader_answers_under_its_lease(script: Script) -> None:
    """All clocks are exact, but a new leader commits before the old one steps down.

    A leader checks its quorum once in an election timeout, so it can lead for nearly two of them after the last response; its
    followers elect another leader after one. Needs check_quorum and lease_based_reads.
    """
    script.cluster.bootstrap(THREE)
    script.elect(1, THREE)
    ticks = script.cluster.settings.election_tick
    for _ in range(ticks + 1):
        script.tick_all()
        script.settle(*THREE)
    for _ in range(ticks + 1):
        script.tick_all()
        script.drop()
    script.elect(2, (2, 3))
    script.member(2).propose(b"a")
    script.settle(2, 3)
    script.member(1).read(b"r1")
