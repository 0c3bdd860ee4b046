"""The first part of a run: random events, while messages are lost, repeated, reordered and held back.

Each storm draws how often each kind of event and fault occurs, and omits some kinds altogether. It is recorded as a script, in
which a delivery names the step that has sent the message. So any part of a script can be played, which shrinking relies on.
"""

from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from random import Random

from msgspec import Struct

from kubeproof.conformance.nodes.long_runs.cluster import Cluster
from kubeproof.conformance.nodes.long_runs.members import READ, SNAPSHOT, View
from kubeproof.conformance.nodes.long_runs.network import Network
from kubeproof.conformance.nodes.long_runs.steps import Packet, Step, read_targets
from kubeproof.conformance.nodes.node import CAMPAIGN, HEARTBEAT, PROPOSE, RESTART, Event, Role
from kubeproof.conformance.systems.raft.model import member as model

WORK = (model.WRITTEN, model.WRITE, model.ANSWER, model.APPLY)
"""The events by which a member finishes pending work."""
FAIL_REQUEST = "fail_request"
_ESSENTIAL = {CAMPAIGN: 0.3, model.LEASE_ENDS: 1, HEARTBEAT: 1, PROPOSE: 1, FAIL_REQUEST: 1, **dict.fromkeys(WORK, 6)}
_OWN_REMOVAL = "own removal"
_FUTILE = "futile"
_OPTIONAL = {
    _FUTILE: 0.1,
    RESTART: 0.3,
    model.ELECTION_TIMEOUT: 0.2,
    model.TRANSFER: 0.4,
    READ: 1,
    model.COMPACT: 1,
    "v": 1.5,
    _OWN_REMOVAL: 0.3,
}
"""The mean weights of events, and of kinds of change. Any other has `_OTHER_WEIGHT`, and is optional."""
_OTHER_WEIGHT = 0.3
URGENT = 30
LEADERLESS_STEPS_MAX = 100
TURNING_POINT_UNREST = 20
"""A fault is this many times as likely after a turning point as after another step."""

Offer = Mapping[str, Sequence[tuple[int, Event]]]
"""The events of a member by kind, each with the member's number."""


class Move(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A step of a script: an event with its argument, or else the delivery of a message of the step `origin`.

    A message is named by its type, and by its position among those of that step with the same receiver and type.
    """

    label: int
    member: int
    name: str
    argument: int | str | None
    origin: int | None = None


def play(cluster: Cluster, script: Iterable[Move]) -> None:
    """Take those steps of a script that are possible."""
    for move in script:
        if move.origin is not None:
            packets = _select(cluster.flight, move.origin, move.member, move.name)
            if isinstance(move.argument, int) and 0 <= move.argument < len(packets):
                cluster.deliver(packets[move.argument], move.label)
        elif move.member in cluster.views:
            event = Event(move.name, move.argument)
            if event in (*cluster.views[move.member].events, *_list_declared(cluster)) and cluster.is_allowed(event):
                cluster.take(move.member, event, move.label)


def _select(packets: Iterable[Packet], origin: int, to: int, type_: str) -> list[Packet]:
    return [packet for packet in packets if packet.origin == origin and packet.message.to == to and packet.message.type == type_]


def _list_declared(cluster: Cluster) -> tuple[Event, ...]:
    """Return the events of a storm that a member takes without offering them."""
    return (Event(READ),) if READ in cluster.library.events else ()


@lru_cache(maxsize=4096)
def _group_events(number: int, offered: tuple[Event, ...], declared: tuple[Event, ...], futile: tuple[str, ...]) -> Offer:
    """Return the events of a member by kind. Changes have several kinds, or most clusters would soon be down to one voter."""
    groups: dict[str, list[tuple[int, Event]]] = {}
    for event in (*offered, *declared):
        kind = event.name
        if kind in futile:
            kind = _FUTILE
        elif kind == model.CHANGE:
            is_own = number in read_targets(event, "rl")
            kind = _OWN_REMOVAL if is_own else " ".join(word[0] for word in str(event.argument).split())
        groups.setdefault(kind, []).append((number, event))
    return groups


def _list_futile(number: int, view: View) -> tuple[str, ...]:
    """Return the events that a correct member ignores in this state."""
    futile: tuple[str, ...] = () if view.membership.has_vote(number) else (CAMPAIGN,)
    if view.state.role is not Role.LEADER and not view.state.leader:
        futile += (READ, model.TRANSFER)
    return futile


class Storm:
    """Draws the steps of a storm, and takes them. `script` has those so far, also if one of them fails.

    Most mistakes show right after a *turning point*, such as an election, so faults and requests prefer those moments.
    """

    def __init__(self, cluster: Cluster) -> None:
        self.script: list[Move] = []
        self._cluster = cluster
        self._declared = _list_declared(cluster)
        self._random = random = Random(f"storm {cluster.features.seed}")
        self._network = Network([*cluster.views], random)
        self._length = random.choice((60, 200, 400, 600))
        self._haste = random.choice((0.6, 0.8, 0.9))
        self._unrest = random.choice((0.002, 0.005, 0.015))
        self._focus = random.choice((0, 0.3, 0.6))
        self._absence_ends = int(self._length * random.choice((0, 0, 0.3, 0.5, 0.8, 0.98)))
        self._weights: dict[str, float] = {}
        self._sent: dict[int, list[Packet]] = {}

    def blow(self) -> None:
        """Take all steps."""
        random = self._random
        cluster = self._cluster
        last_led = 0
        turned = 0
        for label in range(self._length):
            if label - last_led > LEADERLESS_STEPS_MAX:
                return
            if not self._take_step(label, turned):
                turned = 0
                continue
            step = cluster.history[-1]
            if step.after.state.role is Role.LEADER:
                last_led = label
            if label < self._absence_ends:
                self._begin_absence(step)
            self._sent[label] = cluster.flight
            self._network.send(cluster.flight)
            cluster.flight = []
            turned = step.member if _is_turning_point(step) else 0
            if random.random() < self._unrest * (TURNING_POINT_UNREST if turned else 1):
                self._network.change_fault(step.member)
        # Otherwise the last leader would repair most of what the storm has left behind.
        leader = cluster.find_leader()
        if leader and random.random() < 0.4 and cluster.views[leader].offers(RESTART):
            self._take(self._length, leader, Event(RESTART))

    def _begin_absence(self, step: Step) -> None:
        """Cut a member off once a leader works."""
        if not self._network.absent and step.after.state.role is Role.LEADER and step.after.state.commit_index:
            others = [number for number in self._cluster.views if number != step.member]
            self._network.absent = self._random.choice(others or [0])

    def _end_absence(self, label: int) -> bool:
        """Reconnect the absent member, often with a compaction so that it needs a snapshot. Return whether that was taken."""
        self._network.absent = 0
        self._network.resend()
        leader = self._cluster.find_leader()
        if not (leader and self._cluster.views[leader].offers(model.COMPACT) and self._random.random() < 0.7):
            return False
        self._take(label, leader, Event(model.COMPACT))
        return True

    def _take_step(self, label: int, turned: int) -> bool:
        """Return whether a step was taken. `turned` is the member whose last step was a turning point, or 0."""
        random = self._random
        if self._network.absent and label >= self._absence_ends:
            return self._end_absence(label)
        waiting = len(self._network.open)
        if turned and random.random() < self._focus:
            return self._take_event(label, [turned], {})
        if waiting and random.random() < (0.95 if waiting > 8 else self._haste):
            return self._deliver(label)
        views = self._cluster.views
        if self._reaches_quorum(self._cluster.find_leader()) or random.random() < 0.3:
            return self._take_event(label, views, {})
        # Little can happen without a leader, so most other steps serve an election.
        if waiting:
            return self._deliver(label)
        if any(view.offers(*WORK) for view in views.values()):
            return self._take_event(label, views, dict.fromkeys(WORK, URGENT))
        electable = [number for number in views if self._reaches_quorum(number)]
        if random.random() < (0.1 if electable else 0.5):
            self._absence_ends = min(self._absence_ends, label + LEADERLESS_STEPS_MAX // 2)
            self._network.change_fault(random.choice([*views]))
        return self._take_event(label, electable or views, {CAMPAIGN: URGENT, model.LEASE_ENDS: 3 * URGENT})

    def _reaches_quorum(self, number: int) -> bool:
        views = self._cluster.views
        if not number or not views[number].membership.has_vote(number):
            return False
        connects = self._network.connects
        return views[number].membership.is_quorum([peer for peer in views if connects(number, peer) and connects(peer, number)])

    def _deliver(self, label: int) -> bool:
        packet = self._network.take()
        if packet is None:
            return False
        message = packet.message
        siblings = _select(self._sent[packet.origin], packet.origin, message.to, message.type)
        rank = next(rank for rank, sibling in enumerate(siblings) if sibling is packet)
        self.script.append(Move(label, message.to, message.type, rank, packet.origin))
        self._cluster.deliver(packet, label)
        return True

    def _take_event(self, label: int, numbers: Iterable[int], urgent: Mapping[str, float]) -> bool:
        """Take a random event of one of these members, unless an administrator must not. Return whether it was taken."""
        cluster = self._cluster
        random = self._random
        offers = [self._get_offer(number) for number in numbers]
        kinds = [*{kind: None for offer in offers for kind in offer}]
        if not kinds:
            return False
        weights = [urgent.get(kind) or self._weights.get(kind) or self._draw_weight(kind) for kind in kinds]
        [kind] = random.choices(kinds, weights)
        number, event = random.choice([choice for offer in offers for choice in offer.get(kind, ())])
        if not cluster.is_allowed(event):
            return False
        self._take(label, number, event)
        return True

    def _get_offer(self, number: int) -> Offer:
        view = self._cluster.views[number]
        return _group_events(number, view.events, self._declared, _list_futile(number, view))

    def _take(self, label: int, number: int, event: Event) -> None:
        assert event.argument is None or isinstance(event.argument, int | str)
        self.script.append(Move(label, number, event.name, event.argument))
        self._cluster.take(number, event, label)

    def _draw_weight(self, kind: str) -> float:
        factors = (0.3, 1, 3) if kind in _ESSENTIAL else (1e-6, 0.3, 1, 3)
        weight = self._weights[kind] = self._random.choice(factors) * (_ESSENTIAL | _OPTIONAL).get(kind, _OTHER_WEIGHT)
        return weight


def _is_turning_point(step: Step) -> bool:
    """Return whether a step has elected a leader, let it commit, changed a membership, or delivered a snapshot."""
    before = step.before.state
    after = step.after.state
    if step.before.membership != step.after.membership or step.name == SNAPSHOT:
        return True
    return after.role is Role.LEADER and (before.role is not Role.LEADER or after.commit_index > before.commit_index)
