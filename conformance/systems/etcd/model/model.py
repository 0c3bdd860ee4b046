"""Assembles the model of an etcd cluster for `kubeproof explore`, from the sizes and options of a scenario.

`model` bootstraps the members (prepare.py), wraps each as a component (member.py), adds the client (client.py), and selects the
properties (properties.py). A *budget* limits how often an event, such as a crash, may happen on one path. The package's
docstring lists the events and the abstractions.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from kubeproof.conformance.explore.system import MESSAGES, Event, Local, Message, Model, Step, list_budget_names
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.etcd.model import labels, properties
from kubeproof.conformance.systems.etcd.model.client import ALL, PROPOSALS, READS, Client, ClientComponent, Waiting
from kubeproof.conformance.systems.etcd.model.member import (
    CAMPAIGN,
    CANONICAL_SETUP,
    CRASHES,
    DEFRAGMENTS,
    HEARTBEATS,
    NOW_MS,
    READ_RETRIES,
    REPORTS,
    MemberComponent,
    Running,
)
from kubeproof.conformance.systems.etcd.model.narration import narrate
from kubeproof.conformance.systems.etcd.model.prepare import bootstrap_cluster
from kubeproof.conformance.systems.raft.model.canonical import canonicalize_node
from kubeproof.conformance.systems.raft.model.model import describe as describe_raft
from kubeproof.impl.etcd.bugs import KNOWN_BUGS, Bugs
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.server import ServerOptions
from kubeproof.impl.raft.bugs import KNOWN_BUGS as RAFT_BUGS
from kubeproof.impl.raft.bugs import Bugs as RaftBugs
from kubeproof.impl.raft.types import Message as RaftMessage

NEVER = 10_000
"""A snapshot count that no exploration reaches."""


@dataclass(frozen=True, slots=True)
class EtcdSystem:
    """The system: the members, then the client. Events with a budget occur only if it is positive."""

    members: tuple[MemberComponent, ...]
    client: ClientComponent
    first: tuple[Local, ...]
    budgets: frozenset[str]

    def initial(self) -> tuple[Local, ...]:
        """Return the initial states: a cluster with a leader, and the client."""
        return self.first

    def events(self, component: int, state: Local) -> Iterator[Event]:
        """Return the events of a member or of the client."""
        actor = self.client if component == len(self.members) else self.members[component]
        return (event for event in actor.events(state) if self.budgets.issuperset(list_budget_names(event.costs)))

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Apply an event. Returns None if it is disabled."""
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
    """Build a cluster whose first member is the leader of term 2. The last `learners` have been added and do not know it yet.

    - Clients put a key at a leader, or at any member with `forwards`, and read all keys at any member. `proposals` and `reads`
      are budgets, as is `read_retries`: a member requests a read index from Raft again.
    - With `unaware`, all messages to the first leader in later terms are lost. Clients read at that leader and write at the last
      member. Member 2 has a pending read whose request for a read index was lost.
    - The last `candidates` voters may campaign (0: all), up to the term `terms`.
    - `crashes` and `defragments` are budgets. For the last `stepwise` members each phase of a Ready and each entry is a separate
      event, their backends commit at any moment, and only they crash.
    - The log is compacted after `snapshot_count` entries, with none kept (0: never). Up to `reports` snapshots fail in transit.
    - A restarted member serves clients once it has published itself, or immediately with `serves_at_once`.

    Raises InvalidInput if the settings contradict each other.
    """
    if not 0 <= learners < members:
        raise InvalidInput("size", None, f"learners: expected 0 to {members - 1}, got {learners}")
    if unaware and members - learners < 2:
        raise InvalidInput("options", None, "unaware: expected more than one voter")
    options = _make_options(bugs, snapshot_count)
    started = bootstrap_cluster(options, members - learners, learners)
    client = Client(waiting=(_start_lost_read(started[1]),)) if unaware else Client()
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
    components = tuple(
        MemberComponent(
            id_,
            options,
            client=members,
            stepwise=id_ > members - stepwise,
            terms=terms if id_ in may_campaign else 0,
            crashes=id_ > members - (stepwise or members),
            forwards=forwards,
            unheard=3 if unaware else 0,
            serves_at_once=serves_at_once,
        )
        for id_ in ids
    )
    if unaware:
        client_component = ClientComponent(base, writes_at=tuple(voters)[-1:], reads_at=(1,))
    else:
        client_component = ClientComponent(base, writes_at=tuple(voters), reads_at=tuple(voters))
    expected_labels = [labels.ASKED, labels.APPLIED, labels.ANSWERED]
    witnesses = []
    if stepwise == members:
        witnesses.append(properties.AN_UNSYNCED_WRITE)
    if crashes:
        witnesses.append(properties.A_REPLAY)
        expected_labels.append(labels.CRASHED)
    if len(voters) > 1 and terms > 2:
        witnesses.append(properties.A_DEPOSED_LEADER)
    if learners:
        witnesses.append(properties.A_SNAPSHOT)
    if snapshot_count:
        witnesses.append(properties.A_CUT_LOG)
    return Model(
        EtcdSystem(
            components,
            client_component,
            (*map(_export_state, started), client),
            frozenset(name for name, budget in budgets.items() if budget),
        ),
        (*(f"member {id_}" for id_ in ids), "client"),
        messages_max=messages,
        budgets=budgets,
        always=properties.list_invariants(options, base, alone=members == 1),
        sometimes=tuple(witnesses),
        labels=tuple(expected_labels),
        describe=describe,
        narrate=narrate,
        bounds={"terms": terms},
        set_by={MESSAGES: "messages"},
        faults=(CRASHES, REPORTS),
        timeouts=(CAMPAIGN.name,),
    )


def describe(value: object) -> str:
    """Describe a local state or a message."""
    return describe_raft(value) if isinstance(value, RaftMessage) else str(value)


def _start_lost_read(member: Member) -> Waiting:
    """Start a read at a member, and drop its request for a read index, so that the read stays pending."""
    id_ = member.ask(ALL, NOW_MS)
    member.settle(NOW_MS)
    member.take_messages()
    return Waiting(member.id, id_, 1)


def _export_state(member: Member) -> Running:
    state = member.export(NOW_MS)
    return Running(state._replace(node=canonicalize_node(state.node, CANONICAL_SETUP)))


def _make_options(names: Collection[str], snapshot_count: int) -> MemberOptions:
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
