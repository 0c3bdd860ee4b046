"""The entry point of the model of etcd's leases: builds what `kubeproof explore` searches from a scenario's options.

`model` creates the members, the ideal log that replaces Raft, the clients and the optional resource behind a lock, and selects
the properties that apply. `LeaseSystem` routes each step to its component. Time passes for all of them in one joint event, in
which the members' clocks may advance by different amounts.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import product

from kubeproof.conformance.explore.system import Event, JointEvent, Local, Message, Model, Step
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.systems.election.model.candidate import Write
from kubeproof.conformance.systems.election.model.labels import RESOURCE_LABELS
from kubeproof.conformance.systems.election.model.lease import Resource, ResourceComponent
from kubeproof.conformance.systems.lease.model import client, labels, properties
from kubeproof.conformance.systems.lease.model.client import (
    KEEPALIVES,
    REVOCATIONS,
    Answered,
    Ask,
    Client,
    ClientComponent,
    Ensured,
    Want,
)
from kubeproof.conformance.systems.lease.model.describe import describe
from kubeproof.conformance.systems.lease.model.log import (
    Appended,
    Campaign,
    Confirm,
    Confirmation,
    Deposed,
    Elected,
    Fetch,
    Granted,
    Hear,
    Locked,
    Log,
    LogComponent,
    Proposal,
    Revoked,
)
from kubeproof.conformance.systems.lease.model.member import CRASHES, TERMS, Member, MemberComponent, make_clock_event
from kubeproof.impl.etcd.bugs import KNOWN_BUGS, Bugs
from kubeproof.impl.store import Options
from kubeproof.impl.store.lessor import CHECKPOINT_INTERVAL_MS

SECOND_MS = 1000

VERBS = {
    "campaign": "$actor is elected leader",
    "hear_of_newer_term": "$actor hears of a newer term",
    "apply": "$actor applies the next entry",
    "replay": "$actor applies an entry again after its restart",
    "lessor_tick": "$actor looks for leases that have expired or need a checkpoint",
    "read_index": "a quorum confirms that $actor is leader",
    "leader_confirmed": "$actor goes on with a request that has waited for that confirmation",
    "backend_commit": "$actor commits its backend to disk",
    "crash": "$actor crashes and restarts",
    "lease_grant": "$actor asks member $argument for a lease",
    "lease_keep_alive": "$actor sends a keepalive to member $argument",
    "lease_revoke": "$actor asks member $argument to revoke its lease",
    "lock": "$actor asks member $argument for the lock",
    "work_stop": "$actor stops its work",
    "work_write": "$actor writes to the resource",
}
"""The sentence for each kind of step."""


@dataclass(frozen=True, slots=True)
class LeaseSystem:
    """The system: the members, then the log, the clients, and the resource if there is one. `ttl` is in ticks."""

    members: tuple[MemberComponent, ...]
    log: LogComponent
    clients: tuple[ClientComponent, ...]
    resource: ResourceComponent | None
    ttl: int
    clock_ratio: int

    def initial(self) -> tuple[Local, ...]:
        """Return the state with empty stores, no term and no leases."""
        last = () if self.resource is None else (Resource(),)
        return (*(member.initial() for member in self.members), Log(), *(Client() for _ in self.clients), *last)

    def events(self, component: int, state: Local) -> Iterator[Event]:
        """Yield the events that a member or client can cause by itself."""
        if isinstance(state, Member):
            yield from self.members[component].events(state)
        elif isinstance(state, Client):
            yield from self.client(component).events(state)

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Apply an event or a component's part of time passing."""
        if isinstance(state, Member):
            return self.members[component].step(state, event)
        assert isinstance(state, Client)
        return self.client(component).step(state, event)

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Apply a message. All messages are synchronous."""
        body = message.body
        if isinstance(state, Member):
            assert isinstance(body, Elected | Deposed | Appended | Confirmation | Ask | Want)
            return self.members[component].receive(state, body)
        if isinstance(state, Log):
            assert isinstance(body, Campaign | Hear | Fetch | Confirm | Proposal)
            return self.log.receive(state, body)
        if isinstance(state, Client):
            assert isinstance(body, Granted | Revoked | Locked | Ensured | Answered)
            return self.client(component).receive(state, body)
        assert isinstance(state, Resource)
        assert isinstance(body, Write)
        assert self.resource is not None
        return self.resource.receive(state, body)

    def client(self, component: int) -> ClientComponent:
        """Return the client with this component number."""
        return self.clients[component - self.log.first_client]


def model(
    members: int = 2,
    terms: int = 2,
    clients: int = 1,
    ttl: int = 2,
    ticks: int = 4,
    clock_ratio: int = 1,
    keepalives: int = 0,
    revocations: int = 0,
    crashes: int = 0,
    *,
    slow_clocks: bool = False,
    checkpoints: bool = False,
    lock: bool = False,
    fencing: bool = False,
    recovery: bool = False,
    any_revocation: bool = False,
    any_not_found: bool = False,
    bugs: Collection[str] = (),
) -> Model:
    """Build the model: members that grant, renew and revoke one lease for each client.

    - `ttl` is a lease's time to live, and `ticks` the time that may pass, in ticks of a second. With `checkpoints` a tick is as
      long as the interval between two checkpoints of a lease.
    - In a tick each member's clock advances by 1 to `clock_ratio`; with `slow_clocks` it may also stand still.
    - Each client sends up to `keepalives`, and may revoke its lease with one of `revocations`.
    - `terms` and `crashes` are budgets shared by all members.
    - With `lock`, clients acquire a lock by a key with their lease and then write to a resource, which checks the fencing token
      with `fencing`.
    - `recovery` checks that pending requests can be answered, and expired leases revoked, when no more faults occur.
    - `any_revocation` disables the check that leases revoked as expired have expired, `any_not_found` the check that leases not
      found are gone. Only the consequences are checked then.

    Raises InvalidInput if the settings contradict each other.
    """
    if fencing and not lock:
        raise InvalidInput("options", None, "fencing: expected together with lock")
    tick_ms = CHECKPOINT_INTERVAL_MS if checkpoints else SECOND_MS
    ttl_s = ttl * tick_ms // 1000
    options = Options(min_lease_ttl=1, election_timeout_ms=0)
    injected = _inject_bugs(bugs)
    first_client = members + 1
    resource = first_client + clients if lock else None
    is_omitted = {
        "revoked_only_if_expired": any_revocation,
        "keepalive_is_honest": not keepalives,
        "no_renew_after_revoke": not keepalives,
        "not_found_is_honest": not keepalives or any_not_found,
        "one_living_owner": not lock,
        "no_write_of_a_former_owner": not lock,
    }
    invariants = properties.define_invariants(properties.MinimumLifetime(ttl, clock_ratio))
    names = [*(f"member {number}" for number in range(members)), "log", *(f"client {number}" for number in range(clients))]
    if lock:
        names.append("resource")
    label_groups: Iterator[tuple[str, ...]] = _select(
        (labels.ALWAYS, True),
        (labels.OF_TERMS, members > 1 and terms > 1),
        (labels.OF_KEEPALIVES, keepalives),
        ((labels.GIVEN_UP,), revocations),
        ((labels.CHECKPOINTED,), checkpoints),
        ((labels.CLEARED,), checkpoints and keepalives),
        (labels.OF_CRASHES, crashes),
        ((labels.LOCKED, *RESOURCE_LABELS), fencing),
    )
    ticking = tuple(_generate_ticks(members, clients, range(0 if slow_clocks else 1, clock_ratio + 1), lock=lock))
    return Model(
        LeaseSystem(
            tuple(
                MemberComponent(
                    options,
                    injected,
                    number,
                    members,
                    partial(find_keepalive_sender, first_client, keepalives),
                    tick_ms,
                    crashes > 0,
                )
                for number in range(members)
            ),
            LogComponent(first_client),
            tuple(
                ClientComponent(number, members, keepalives, revocations > 0, ttl_s, ttl, resource) for number in range(clients)
            ),
            None if resource is None else ResourceComponent(fencing),
            ttl,
            clock_ratio,
        ),
        tuple(names),
        messages_max=0,
        bounds={KEEPALIVES: keepalives},
        faults=("crashes",),
        budgets={
            TERMS: terms,
            CRASHES: crashes,
            properties.TICKS: ticks,
            KEEPALIVES: keepalives * clients,
            REVOCATIONS: revocations,
        },
        joint_events=ticking,
        always=tuple(invariant for id_, invariant in invariants.items() if not is_omitted.get(id_)),
        sometimes=tuple(
            _select(
                (properties.AN_EXPIRY, True),
                (properties.A_RENEWAL, keepalives),
                (properties.NOTHING_FOUND, keepalives),
                (properties.TWO_PRIMARIES, members > 1 and terms > 1),
                (properties.A_CHECKPOINT, checkpoints),
                (properties.A_CLEARED_CHECKPOINT, checkpoints and keepalives),
                (properties.A_REPLAY, crashes),
                (properties.TWO_AT_WORK, lock),
            )
        ),
        recoverable=(properties.CAN_ANSWER, properties.CAN_REVOKE) if recovery else (),
        labels=tuple(label for group in label_groups for label in group),
        describe=describe,
        verbs=VERBS | {tick.name: _word_tick(tick.parts[:members]) for tick in ticking},
    )


def find_keepalive_sender(first_client: int, keepalives: int, context: int) -> int:
    """Return the component of the client that sent a keepalive."""
    return first_client + (context - 1) // keepalives


def _word_tick(clocks: Sequence[Event | None]) -> str:
    """Return the sentence for a tick, given its event at each member."""
    amounts = [str(clock.argument) for clock in clocks if clock]
    if {*amounts} == {"1"}:
        return "one tick passes"
    return f"one tick passes, in which the clocks of the members advance by {', '.join(amounts)}"


def _generate_ticks(members: int, clients: int, advances: range, *, lock: bool) -> Iterator[JointEvent]:
    """Yield the joint events in which each member's clock advances by one of `advances`."""
    # None stands for a component without a clock: the log, and the resource.
    rest = [None, *(client.TICK for _ in range(clients))]
    if lock:
        rest.append(None)
    for amounts in product(advances, repeat=members):
        name = "tick" if len(advances) == 1 else f"tick ({', '.join(map(str, amounts))})"
        yield JointEvent(name, (*map(make_clock_event, amounts), *rest), properties.TICKS)


def _select[T](*choices: tuple[T, object]) -> Iterator[T]:
    return (choice for choice, wanted in choices if wanted)


def _inject_bugs(names: Collection[str]) -> Bugs:
    require_known("bugs", names, KNOWN_BUGS)
    return Bugs(**dict.fromkeys(names, True))
