"""Which requests belong to one process, and which processes compete for a Lease.

An audit event names no process. It has a user, an address, a user agent, the id of a credential, and its API server.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Mapping
from functools import cache, cached_property
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import NO_ACTOR
from kubeproof.conformance.systems.kubernetes.objects.writes import CONTROLLER_ACCOUNTS

COMPONENTS = frozenset({"kube-controller-manager", "cloud-controller-manager", "kube-scheduler"})
NO_ELECTORS = frozenset({"kubectl", "helm", "kube-apiserver"})
"""They may write a Lease without holding it."""
LOOPBACK = ("127.", "::1")


class Actor(NamedTuple):
    """The sender of a request.

    `product` begins its user agent. `credential` is a certificate or the pod of a token. `token` is the id of a token that a
    component may have requested for one of its controllers. `server` is the number of the log's clock.
    """

    user: str
    address: str = ""
    product: str = ""
    credential: str = ""
    token: str = ""
    server: int = 0

    def __str__(self) -> str:
        return f"{self.user} at {self.address}" if self.address else self.user

    @property
    def process(self) -> str:
        """The name of its process, whose controllers may be several users."""
        return str(self._replace(user=self.product) if self.product in COMPONENTS and self.user.startswith("system:") else self)


class Role(NamedTuple):
    """The part of an actor in the election for a Lease.

    It may have been any of the holders in `identities`. It `is_ambiguous` if it may be either of two processes, and it
    `has_rivals` if the logs have a candidate that is certainly another process.
    """

    lease: str
    identities: frozenset[str]
    is_ambiguous: bool
    has_rivals: bool


class Processes:
    """Readers note all that they find. Questions are asked when all is read."""

    def __init__(self) -> None:
        self.actors = [Actor("a client")]
        self.holders: dict[str, dict[str, set[int]]] = defaultdict(dict)
        """By Lease and identity, the actors that have written that identity into it."""
        self.without_bodies: set[str] = set()
        """The Leases that electors update while the audit policy omits their bodies."""
        self._numbers: dict[Actor, int] = {}
        self._requesters: dict[str, int] = {}
        self._seen: dict[str, dict[int, tuple[float, float]]] = defaultdict(dict)
        """By Lease and actor, the first and last time of a request."""
        self._electors: set[tuple[str, int]] = set()

    # The caches are made at the first question, since a worker could not send them to its parent.
    @cached_property
    def roles(self) -> Callable[[int], tuple[Role, ...]]:
        return cache(self._roles)

    @cached_property
    def _candidates(self) -> Callable[[str], set[int]]:
        return cache(self._find_candidates)

    def number(self, actor: Actor) -> int:
        """The number by which requests refer to an actor."""
        if actor not in self._numbers:
            self._numbers[actor] = len(self.actors)
            self.actors.append(actor)
        return self._numbers[actor]

    def note_token(self, token: str, requester: int) -> None:
        """A token of a service account was issued to an actor."""
        if self.actors[requester].product in COMPONENTS:
            self._requesters[token] = requester

    def note_lease(self, lease: str, actor: int, time: float, *, is_elector: bool, holder: str = "") -> None:
        """An actor has read a Lease, or written `holder` into it. It `is_elector` if its user agent says so."""
        if self.actors[actor].product in NO_ELECTORS:
            return
        first, last = self._seen[lease].get(actor, (time, time))
        self._seen[lease][actor] = min(first, time), max(last, time)
        if holder:
            self.holders[lease].setdefault(holder, set()).add(actor)
        if holder or is_elector:
            self._electors.add((lease, actor))

    def merge(self, later: Processes, numbers: Mapping[int, int]) -> None:
        """Add the notes about later lines. `numbers` has the number of each of their actors, by the one that it has there."""
        self.without_bodies |= later.without_bodies
        self._requesters |= {token: numbers[actor] for token, actor in later._requesters.items()}
        for lease, seen in later._seen.items():
            for actor, times in seen.items():
                for time in times:
                    self.note_lease(lease, numbers[actor], time, is_elector=(lease, actor) in later._electors)
        for lease, holders in later.holders.items():
            for holder, actors in holders.items():
                self.holders[lease].setdefault(holder, set()).update(numbers[actor] for actor in actors)

    def identity(self, actor: int) -> str:
        """What stands for the holderIdentity of an actor where the logs do not have that."""
        return repr(self.actors[actor]._replace(token="", server=0))

    def role(self, actor: int, lease: str) -> Role | None:
        """The part of an actor in one election, if it has one."""
        for role in self.roles(actor):
            if role.lease == lease:
                return role
        return None

    def _roles(self, number: int) -> tuple[Role, ...]:
        """The elections in which an actor's process takes part."""
        if number == NO_ACTOR:
            return ()
        number = self._requesters.get(self.actors[number].token, number)
        found = {lease: same for lease in self.holders if (same := self._same(number, lease))}
        if not found:  # a standby whose reads of the Lease are not logged
            found = {lease: set() for lease in self.holders if self._is_replica(self.actors[number], lease)}
        return tuple([self._role(lease, same) for lease, same in found.items()])

    def _role(self, lease: str, same: set[int]) -> Role:
        identities = frozenset(identity for identity, actors in self.holders[lease].items() if actors & same)
        is_ambiguous = any(not same <= self._same(each, lease) for each in same)
        return Role(lease, identities, is_ambiguous, bool(self._candidates(lease) - same))

    def _find_candidates(self, lease: str) -> set[int]:
        """The electors, and the readers of the Lease that are named like one but for a number."""
        electors = {actor for actor in self._seen[lease] if (lease, actor) in self._electors}
        kinds = {_kind(self.actors[each]) for each in electors}
        return {actor for actor in self._seen[lease] if _kind(self.actors[actor]) in kinds}

    def _is_replica(self, actor: Actor, lease: str) -> bool:
        others = [self.actors[each] for each in self._candidates(lease)]
        return actor.product in COMPONENTS and any(_is_same_component(actor, other) for other in others)

    def _same(self, number: int, lease: str) -> set[int]:
        """The candidates for a Lease that may be the process of an actor."""
        actor = self.actors[number]
        seen = self._seen[lease]
        same = {each for each in self._candidates(lease) if _may_be_one(actor, self.actors[each])}
        here = [each for each in same if self.actors[each].server == actor.server]
        if not all(len({self.actors[each].server for each in actors}) == 1 for actors in self.holders[lease].values()):
            return same  # a holder has used several servers

        def is_elsewhere(other: int) -> bool:
            # Behind a load balancer, the clients of service accounts have other connections than the elector, to any server.
            is_tied = actor.address.startswith(LOOPBACK) or actor.user == self.actors[other].user
            # Logs that follow each other in time may be rotated files of one server.
            overlaps = any(seen[each][0] <= seen[other][1] and seen[other][0] <= seen[each][1] for each in here)
            return other not in here and is_tied and overlaps

        return {each for each in same if not is_elsewhere(each)}


def _kind(actor: Actor) -> tuple[str, str]:
    return re.sub(r"\d+", "", actor.user), actor.product


def _is_same_component(actor: Actor, candidate: Actor) -> bool:
    if actor.user == candidate.user:  # a program may give its clients longer names
        return actor.product.startswith(candidate.product) or candidate.product.startswith(actor.product)
    is_controller = actor.user.startswith(CONTROLLER_ACCOUNTS) and not actor.credential
    return is_controller and actor.product == candidate.product != "" and "scheduler" not in actor.product


def _may_be_one(actor: Actor, candidate: Actor) -> bool:
    if actor.user == candidate.user and actor.credential and candidate.credential and actor.credential != candidate.credential:
        return False
    return actor.address == candidate.address and _is_same_component(actor, candidate)
