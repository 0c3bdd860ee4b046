"""The etcd system to explore: the cluster's size, budgets, options and the properties checked."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from kubeproof.conformance.explore.system import MESSAGES, Event, Local, Message, Model, Step, budgets_of
from kubeproof.conformance.run.names import require_known
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.etcd.model import labels, properties
from kubeproof.conformance.systems.etcd.model.client import ALL, PROPOSALS, READS, Client, ClientComponent, Waiting
from kubeproof.conformance.systems.etcd.model.member import (
    CRASHES,
    DEFRAGMENTS,
    HEARTBEATS,
    NOW_MS,
    READ_RETRIES,
    REPORTS,
    SMALL,
    MemberComponent,
    Running,
)
from kubeproof.conformance.systems.etcd.model.prepare import prepared
from kubeproof.conformance.systems.raft.model.canonical import canonical
from kubeproof.conformance.systems.raft.model.model import describe as describe_raft
from kubeproof.impl.etcd.bugs import KNOWN_BUGS, Bugs
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.server import ServerOptions
from kubeproof.impl.raft.bugs import KNOWN_BUGS as RAFT_BUGS
from kubeproof.impl.raft.bugs import Bugs as RaftBugs
from kubeproof.impl.raft.types import Message as RaftMessage

NEVER = 10_000


@dataclass(frozen=True, slots=True)
class EtcdSystem:
    """The system: the members, then the client. Events with a budget occur only if it is positive."""

    members: tuple[MemberComponent, ...]
    client: ClientComponent
    first: tuple[Local, ...]
    budgets: frozenset[str]

    def initial(self) -> tuple[Local, ...]:
        """A cluster with a leader, and a client without requests."""
        return self.first

    def events(self, component: int, state: Local) -> Iterator[Event]:
        """The events of a member or of the client."""
        who = self.client if component == len(self.members) else self.members[component]
        return (event for event in who.events(state) if self.budgets.issuperset(budgets_of(event.costs)))

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Apply an event. None if it is disabled."""
        if component == len(self.members):
            return self.client.step(state, event)
        return self.members[component].step(state, event)

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Apply a message to a member or to the client."""
        if component == len(self.members):
            return self.client.receive(state, message.body)
        return self.members[component].receive(state, message)


def model(
    members: int = 1,
    learners: int = 0,
    candidates: int = 0,
    terms: int = 2,
    proposals: int = 1,
    reads: int = 0,
    read_retries: int = 0,
    crashes: int = 0,
    defragments: int = 0,
    heartbeats: int = 0,
    reports: int = 0,
    messages: int = 4,
    snapshot_count: int = 0,
    stepwise: int = 0,
    *,
    forwards: bool = False,
    unaware: bool = False,
    serves_at_once: bool = False,
    bugs: Collection[str] = (),
) -> Model:
    """Build the model: a cluster whose first member leads term 2. The last `learners` have been added and do not know it yet.

    - Clients put a key at a leader, or at any member with `forwards`, and read all keys at any member. `proposals` and `reads`
      are budgets, as is `read_retries`: a member requests a read index from Raft again.
    - With `unaware`, all messages to the first leader in later terms are lost. Clients read at that leader and write at the last
      member. Member 2 has a pending read whose request for a read index was lost.
    - The last `candidates` voters may campaign (0: all), up to the term `terms`.
    - `crashes` and `defragments` are budgets. For the last `stepwise` members each phase of a Ready and each entry is a separate
      event, their backends commit at any moment, and only they crash.
    - The log is compacted after `snapshot_count` entries, with none kept (0: never). Up to `reports` snapshots fail in transit.
    - A restarted member serves clients once it has published itself, or at once with `serves_at_once`.

    Raises InvalidInput if the settings contradict each other.
    """
    if not 0 <= learners < members:
        raise InvalidInput("size", None, f"learners: expected 0 to {members - 1}, got {learners}")
    if unaware and members - learners < 2:
        raise InvalidInput("options", None, "unaware: expected more than one voter")
    options = _options(bugs, snapshot_count)
    started = prepared(options, members - learners, learners)
    client = Client(waiting=(_unanswered_read(started[1]),)) if unaware else Client()
    base = started[0].server.applied_index
    voters = range(1, members - learners + 1)
    may_campaign = voters[len(voters) - candidates :] if candidates else voters
    ids = tuple(range(1, members + 1))
    budgets = {
        PROPOSALS: proposals,
        READS: reads,
        READ_RETRIES: read_retries,
        CRASHES: crashes,
        DEFRAGMENTS: defragments,
        HEARTBEATS: heartbeats,
        REPORTS: reports,
    }
    return Model(
        EtcdSystem(
            tuple(
                MemberComponent(
                    id_,
                    options,
                    members,
                    id_ > members - stepwise,
                    terms if id_ in may_campaign else 0,
                    id_ > members - (stepwise or members),
                    forwards,
                    3 * unaware,
                    serves_at_once,
                )
                for id_ in ids
            ),
            ClientComponent(base, tuple(voters)[-1:], (1,)) if unaware else ClientComponent(base, tuple(voters), tuple(voters)),
            (*map(_local, started), client),
            frozenset(name for name, budget in budgets.items() if budget),
        ),
        (*(f"member {id_}" for id_ in ids), "client"),
        messages_max=messages,
        budgets=budgets,
        always=properties.always(options, base, alone=members == 1),
        sometimes=(
            *((properties.AN_UNSYNCED_WRITE,) if stepwise == members else ()),
            *((properties.A_REPLAY,) if crashes else ()),
            *((properties.A_DEPOSED_LEADER,) if len(voters) > 1 and terms > 2 else ()),
            *((properties.A_SNAPSHOT,) if learners else ()),
            *((properties.A_CUT_LOG,) if snapshot_count else ()),
        ),
        labels=(labels.ASKED, labels.APPLIED, labels.ANSWERED, *((labels.CRASHED,) if crashes else ())),
        describe=describe,
        bounds={"terms": terms},
        set_by={MESSAGES: "messages"},
    )


def describe(value: object) -> str:
    """A description of a local state or a message."""
    return describe_raft(value) if isinstance(value, RaftMessage) else str(value)


def _unanswered_read(member: Member) -> Waiting:
    """A client's pending read whose request for a read index was lost."""
    id_ = member.ask(ALL, NOW_MS)
    member.settle(NOW_MS)
    member.take_messages()
    return Waiting(member.id, id_, 1)


def _local(member: Member) -> Running:
    state = member.export(NOW_MS)
    return Running(state._replace(node=canonical(state.node, SMALL)))


def _options(names: Collection[str], snapshot_count: int) -> MemberOptions:
    require_known("bugs", names, (*KNOWN_BUGS, *RAFT_BUGS))
    bugs = Bugs(**{name: True for name in names if name in KNOWN_BUGS})
    raft_bugs = RaftBugs(**{name: True for name in names if name in RAFT_BUGS})
    return MemberOptions(
        ServerOptions(bugs=bugs),
        pre_vote=False,
        check_quorum=False,
        snapshot_count=snapshot_count or NEVER,
        catch_up_entries=0,
        raft_bugs=raft_bugs,
    )
