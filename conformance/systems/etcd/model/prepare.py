"""Builds the initial state of the explored etcd cluster: bootstrapped, with member 1 elected as leader.

The members' own code runs here once, with all messages delivered in order. So the search (model.py) spends no states on the
interleavings of bootstrapping and of the first election.
"""

from kubeproof.conformance.systems.etcd.model.member import NOW_MS, compute_first_id
from kubeproof.impl.etcd.encoding import encode
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.requests import ConfChangeContext
from kubeproof.impl.etcd.requests import Member as ClusterMember
from kubeproof.impl.etcd.state import Disk
from kubeproof.impl.raft.confchange import ConfChange, ConfChangeType
from kubeproof.impl.raft.types import Message


def bootstrap_cluster(options: MemberOptions, voters: int, learners: int) -> list[Member]:
    """Return the members 1, 2, ..., with member 1 as leader, and all entries applied and committed to the backends.

    Learners come last. They have been added but have not received anything: their disks are empty.
    """
    members = start_cluster(options, voters, learners)
    members[0].node.campaign()
    _settle(members[:voters])
    for learner in map(_describe_member, members[voters:]):
        context = encode(ConfChangeContext(learner._replace(is_learner=True)))
        members[0].propose_conf_change(ConfChange(ConfChangeType.ConfChangeAddLearnerNode, learner.id, context))
        _settle(members[:voters])
    for member in members:
        member.server.kv.backend.commit()
    return members


def start_cluster(options: MemberOptions, voters: int, learners: int = 0) -> list[Member]:
    """Return the members before the first election. The voters know each other, and nobody knows the learners."""
    ids = range(1, voters + learners + 1)
    members = [Member(id_, options, Disk(), lambda ticks: ticks, first_id=compute_first_id(id_, 1)) for id_ in ids]
    for member in members[:voters]:
        member.bootstrap([*map(_describe_member, members[:voters])])
    _settle(members[:voters])
    return members


def _describe_member(member: Member) -> ClusterMember:
    return ClusterMember(member.id, f"m{member.id}", (f"m{member.id}",))


def _settle(members: list[Member]) -> None:
    """Deliver all messages between these members until none are left."""
    busy = True
    while busy:
        busy = False
        for member in members:
            member.settle(NOW_MS)
            for message in member.take_messages():
                busy = True
                if isinstance(message, Message) and message.to <= len(members):
                    members[message.to - 1].receive(message, NOW_MS)
