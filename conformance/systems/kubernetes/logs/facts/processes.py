"""Infers from audit logs which requests come from the same process, and which processes compete for a Lease.

To detect a former leader that still writes, a write must be attributed to a candidate of an election. But an audit event names
no process, and one controller manager uses many service accounts. An event has only a user, an address, a user agent, the id of
a credential, and its API server: together an `Actor`.

Readers record actors and their requests for Leases in `Processes`. The rules about leader election then ask for an actor's
`Role`, which also says if the attribution is ambiguous.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Mapping
from functools import cache, cached_property
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import NO_ACTOR
from kubeproof.conformance.systems.kubernetes.objects.writes import CONTROLLER_ACCOUNTS
from kubeproof.impl.control_plane.names import ALL_ACCOUNTS, CONTROLLER_MANAGER, SCHEDULER

COMPONENTS = frozenset({"kube-controller-manager", "cloud-controller-manager", "kube-scheduler"})
API_SERVER = "kube-apiserver"
NO_ELECTORS = frozenset({"kubectl", "helm", API_SERVER})
"""These clients may write a Lease without taking part in its election."""
LEASE_OF_API_SERVERS = "kube-system/leader-election-controller"
"""With coordinated leader election, API servers are its electors. A process survives its loss. Where that also runs other
components, as k3s does, their work is unrelated."""
LOOPBACK = ("127.", "::1")
COMPONENTS_OF_USERS = {
    "system:apiserver": API_SERVER,
    f"system:{SCHEDULER}": SCHEDULER,
    f"system:{CONTROLLER_MANAGER}": CONTROLLER_MANAGER,
    **{CONTROLLER_ACCOUNTS + account: CONTROLLER_MANAGER for account in ALL_ACCOUNTS.values()},
}
SYSTEM_USERS = ("system:node:", "system:kube-", "system:apiserver", CONTROLLER_ACCOUNTS)
"""The prefixes of the users that are part of a cluster."""
_RELEASE_OF_AGENT = re.compile(r"[^/]+/v1\.([0-9]{1,3})\.")


def identify_product(user: str, agent: str) -> str:
    """Return the component to which a user belongs, or else the first part of the user agent.

    A user agent starts with the name of the executable, which is k3s for all components of that distribution. It decides only
    for a cloud's controller manager, which shares accounts such as node-controller with kube-controller-manager.
    """
    executable = agent.partition("/")[0]
    return executable if "cloud" in executable else COMPONENTS_OF_USERS.get(user, executable)


class Actor(NamedTuple):
    """The sender of a request.

    `product` is as `identify_product` names it. `credential` is a certificate or the pod of a token. `token` is the id of a
    token that a component may have requested for one of its controllers. `server` is the number of the log's clock.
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
    def is_client(self) -> bool:
        """Whether it uses the cluster, and is not part of it."""
        return self.product not in COMPONENTS and not self.user.startswith(SYSTEM_USERS)

    @property
    def is_administrator(self) -> bool:
        return self.is_client and not self.user.startswith("system:serviceaccount:")

    @property
    def process(self) -> str:
        """The name of its process, whose controllers may be several users."""
        return str(self._replace(user=self.product) if self.product in COMPONENTS and self.user.startswith("system:") else self)


class Role(NamedTuple):
    """How an actor's process takes part in the election for a Lease.

    `identities` are the values of holderIdentity that may be its own. `is_ambiguous` means that the actor may be either of two
    processes, and `has_rivals` that the logs have a candidate which is certainly another process.
    """

    lease: str
    identities: frozenset[str]
    is_ambiguous: bool
    has_rivals: bool


class Processes:
    """The registry of actors. Readers fill it, and it may be queried only after all logs are read."""

    def __init__(self) -> None:
        self.actors = [Actor("a client")]
        self.holders: dict[str, dict[str, set[int]]] = defaultdict(dict)
        """By Lease and identity, the actors that have written that identity into it."""
        self.without_bodies: set[str] = set()
        """The Leases that electors update while the audit policy omits their bodies."""
        self.releases: dict[int, tuple[int, int]] = {}
        """By actor, the latest release of Kubernetes that its user agents name. A component may be upgraded within a log."""
        self._numbers: dict[Actor, int] = {}
        self._requesters: dict[str, int] = {}
        self._seen: dict[str, dict[int, tuple[float, float]]] = defaultdict(dict)
        """By Lease and actor, the first and last time of a request."""
        self._electors: set[tuple[str, int]] = set()

    # The caches are created at the first query, since a worker could not send them to its parent.
    @cached_property
    def roles(self) -> Callable[[int], tuple[Role, ...]]:
        return cache(self._find_roles)

    @cached_property
    def _candidates(self) -> Callable[[str], set[int]]:
        return cache(self._find_candidates)

    def intern_actor(self, actor: Actor) -> int:
        """Return the number by which requests refer to an actor, and register the actor if it is new."""
        if actor not in self._numbers:
            self._numbers[actor] = len(self.actors)
            self.actors.append(actor)
        return self._numbers[actor]

    def list_senders(self) -> list[Actor]:
        """Return the actors that the logs name."""
        return [*self._numbers]

    def note_agent(self, actor: int, agent: str) -> None:
        """Record the release of a component, if its user agent has one."""
        if self.actors[actor].product in COMPONENTS and (found := _RELEASE_OF_AGENT.match(agent)):
            self._note_release(actor, (1, int(found[1])))

    def _note_release(self, actor: int, release: tuple[int, int]) -> None:
        self.releases[actor] = max(release, self.releases.get(actor, release))

    def note_token(self, token: str, requester: int) -> None:
        """Record that a service account token was issued to an actor."""
        if self.actors[requester].product in COMPONENTS:
            self._requesters[token] = requester

    def note_lease(self, lease: str, actor: int, time: float, *, is_elector: bool, holder: str = "") -> None:
        """Record that an actor has read a Lease, or written `holder` into it. It `is_elector` if its user agent says so."""
        if self.actors[actor].product in NO_ELECTORS:
            return
        first, last = self._seen[lease].get(actor, (time, time))
        self._seen[lease][actor] = min(first, time), max(last, time)
        if holder:
            self.holders[lease].setdefault(holder, set()).add(actor)
        if holder or is_elector:
            self._electors.add((lease, actor))

    def merge(self, later: Processes, numbers: Mapping[int, int]) -> None:
        """Add what a worker has recorded for later lines. `numbers` maps its actor numbers to ours."""
        self.without_bodies |= later.without_bodies
        self._requesters |= {token: numbers[actor] for token, actor in later._requesters.items()}
        for actor, release in later.releases.items():
            self._note_release(numbers[actor], release)
        for lease, seen in later._seen.items():
            for actor, times in seen.items():
                for time in times:
                    self.note_lease(lease, numbers[actor], time, is_elector=(lease, actor) in later._electors)
        for lease, holders in later.holders.items():
            for holder, actors in holders.items():
                self.holders[lease].setdefault(holder, set()).update(numbers[actor] for actor in actors)

    def make_identity(self, actor: int) -> str:
        """Return a substitute for an actor's holderIdentity, for logs that do not have it."""
        return repr(self.actors[actor]._replace(token="", server=0))

    def find_role(self, actor: int, lease: str) -> Role | None:
        """Return an actor's role in one election, if it has one."""
        for role in self.roles(actor):
            if role.lease == lease:
                return role
        return None

    def name_candidate(self, actor: int) -> str:
        """Return a name for an actor's process, or "" unless an election shows that it has a rival."""
        for role in self.roles(actor):
            if role.has_rivals and not role.is_ambiguous:
                return min(role.identities, default=self.actors[actor].process)
        return ""

    def _find_roles(self, number: int) -> tuple[Role, ...]:
        """Return a role for each election in which an actor's process takes part."""
        if number == NO_ACTOR:
            return ()
        number = self._requesters.get(self.actors[number].token, number)
        found = {lease: same for lease in self.holders if (same := self._find_same_process(number, lease))}
        if not found:  # a standby whose reads of the Lease are not logged
            found = {lease: set() for lease in self.holders if self._is_replica(self.actors[number], lease)}
        return tuple([self._build_role(lease, same) for lease, same in found.items()])

    def _build_role(self, lease: str, same: set[int]) -> Role:
        identities = frozenset(identity for identity, actors in self.holders[lease].items() if actors & same)
        is_ambiguous = any(not same <= self._find_same_process(candidate, lease) for candidate in same)
        return Role(lease, identities, is_ambiguous, bool(self._candidates(lease) - same))

    def _find_candidates(self, lease: str) -> set[int]:
        """Return the electors of a Lease, and those of its readers whose names differ from an elector's only in digits."""
        electors = {actor for actor in self._seen[lease] if (lease, actor) in self._electors}
        kinds = {_classify_actor(self.actors[elector]) for elector in electors}
        return {actor for actor in self._seen[lease] if _classify_actor(self.actors[actor]) in kinds}

    def _is_replica(self, actor: Actor, lease: str) -> bool:
        others = [self.actors[candidate] for candidate in self._candidates(lease)]
        return actor.product in COMPONENTS and any(_is_same_component(actor, other) for other in others)

    def _find_same_process(self, number: int, lease: str) -> set[int]:
        """Return the candidates for a Lease that may be the same process as an actor."""
        actor = self.actors[number]
        spans = self._seen[lease]
        same = {candidate for candidate in self._candidates(lease) if _may_be_same_process(actor, self.actors[candidate])}
        on_same_server = [candidate for candidate in same if self.actors[candidate].server == actor.server]
        if not all(len({self.actors[candidate].server for candidate in actors}) == 1 for actors in self.holders[lease].values()):
            return same  # a holder has used several servers

        def is_elsewhere(other: int) -> bool:
            # Behind a load balancer, the clients of service accounts have other connections than the elector, to any server.
            is_tied = actor.address.startswith(LOOPBACK) or actor.user == self.actors[other].user
            # Logs that follow each other in time may be rotated files of one server.
            overlaps = any(
                spans[candidate][0] <= spans[other][1] and spans[other][0] <= spans[candidate][1] for candidate in on_same_server
            )
            return other not in on_same_server and is_tied and overlaps

        return {candidate for candidate in same if not is_elsewhere(candidate)}


def _classify_actor(actor: Actor) -> tuple[str, str]:
    return re.sub(r"\d+", "", actor.user), actor.product


def _is_same_component(actor: Actor, candidate: Actor) -> bool:
    if actor.user == candidate.user:  # a program may give its clients longer names
        return actor.product.startswith(candidate.product) or candidate.product.startswith(actor.product)
    is_controller = actor.user.startswith(CONTROLLER_ACCOUNTS) and not actor.credential
    return is_controller and actor.product == candidate.product != "" and "scheduler" not in actor.product


def _may_be_same_process(actor: Actor, candidate: Actor) -> bool:
    if actor.user == candidate.user and actor.credential and candidate.credential and actor.credential != candidate.credential:
        return False
    return actor.address == candidate.address and _is_same_component(actor, candidate)
