"""Chooses each step of a generated plan from the present state of its cluster.

A move of the grammar, such as `delete Pod $bound`, names its object by a *placeholder*. `MoveChooser` draws moves until one has
such an object, and until a dry run shows that the API server accepts it and that it changes something. So no step of a plan's
first run is rejected, and none is wasted.
"""

from collections.abc import Callable, Sequence
from itertools import count
from random import Random
from typing import Any, NamedTuple, cast

from kubeproof.conformance.conform.generated.drawing import draw, make_entropy
from kubeproof.conformance.conform.generated.grammar import Family, build_strategy, merge_fields
from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.server import strip_bookkeeping
from kubeproof.conformance.operators.harness.control_plane.steps import NotPossible, list_by_age, list_requests
from kubeproof.conformance.operators.harness.inputs import Selection, Step, Verb
from kubeproof.conformance.operators.harness.timing.points import make_stable_name
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    finalizers,
    has,
    has_ended,
    is_active,
    is_deleted,
    is_healthy,
    items,
    name,
    node_of,
    uid,
)
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.registry.kinds import KINDS

DRAWS_MAX = 200
"""A plan ends early if so many moves in a row do not apply."""
HASTE = 0.1
"""The share of the steps that the next one follows before the component has reacted."""
API_VERSIONS = {kind.name: kind.api_version for kind in sorted(KINDS, key=lambda kind: kind.version)}
PREFIXES = {"PersistentVolume": "volume", "PersistentVolumeClaim": "claim", "ResourceClaim": "claim"}
"""The new objects of other kinds are named after their kinds, such as pod-1."""
BUILT_IN = ("kubernetes", "kube-root-ca.crt")
"""The objects that a cluster has by itself in the default namespace."""
CONDITIONS: dict[str, Callable[[Object], object]] = {
    "$any": lambda _: True,
    "$active": is_active,
    "$bound": lambda pod: is_active(pod) and node_of(pod),
    "$unbound": lambda pod: is_active(pod) and not node_of(pod),
    "$running": lambda pod: at(pod, "status", "phase") == "Running",
    "$terminating": lambda pod: is_deleted(pod) and not has_ended(pod),
    "$held": lambda value: is_deleted(value) and finalizers(value) == ["example.com/hold"],
    "$ready": is_healthy,
    "$unready": lambda pod: is_active(pod) and node_of(pod) and not is_healthy(pod),
    "$unfinished": lambda job: not (has(job, "Complete") or has(job, "Failed")),
    "$released": lambda volume: at(volume, "status", "phase") == "Released",
    "$unallocated": lambda claim: not at(claim, "status", "allocation"),
}
"""The placeholders that depend on one object alone. `_list_candidates` has the others."""


class Move(NamedTuple):
    """The `value` that a `seed` has drawn from a part of the grammar. `target` is what its placeholder stands for."""

    name: str
    seed: int
    value: Object
    target: str | Selection = ""
    rests: bool = True


class MoveChooser:
    """Draws so many `moves` of a family, one for each step."""

    def __init__(self, family: Family, seed: int, steps: int, is_supported: Callable[[Step], bool]) -> None:
        self.moves: list[Move] = []
        self._family = family
        self._random = Random(seed)
        self._steps = steps
        self._is_supported = is_supported

    def choose_step(self, cluster: Cluster) -> Step | None:
        """Return the next step, or None at the end. After a violation, further steps would only wait for its repair."""
        if len(self.moves) == self._steps or cluster.rules.findings:
            return None
        for _ in range(DRAWS_MAX):
            if step := self.try_move(self._choose_part(), cluster):
                return step
        return None

    def try_move(self, part: str, cluster: Cluster) -> Step | None:
        """Draw the move with a name once, and return its step if it applies."""
        if not self._may_apply(part, cluster):
            return None
        seed = self._random.getrandbits(48)
        move = Move(part, seed, draw(build_strategy(self._family, part), make_entropy(seed)))
        move = move._replace(rests=self._random.random() >= HASTE)
        if "wait" not in move.value:
            _, kind, placeholder = _split_head(move.value, self._family)
            if placeholder.startswith("$"):
                targets = _list_targets(kind, placeholder, cluster)
                if not targets:
                    return None
                move = move._replace(target=self._random.choice(targets))
        step = make_step(move, self._family)
        if not (self._is_supported(step) and _has_effect(step, cluster)):
            return None
        self.moves.append(move)
        return step

    def _choose_part(self) -> str:
        family = self._family
        if len(self.moves) < len(family.first):
            return family.first[len(self.moves)]
        return self._random.choices([*family.moves], [*family.moves.values()])[0]

    def _may_apply(self, part: str, cluster: Cluster) -> bool:
        """Rule out most moves by their heads, which costs less than to draw them."""
        move = self._family.parts[part]
        if not isinstance(move, dict) or "wait" in move:
            return True
        verb, kind, given = _split_head(move, self._family)
        if given.startswith("$"):
            return bool(_list_targets(kind, given, cluster))
        return verb != "create" or given not in map(name, _list_objects(kind, cluster))


def make_step(move: Move, family: Family) -> Step:
    """Return the step for which a move stands."""
    if "wait" in move.value:
        return Step("wait", {"seconds": move.value["wait"]})
    [body] = move.value.values()
    verb, kind, given = _split_head(move.value, family)
    selection = move.target if isinstance(move.target, Selection) else None
    metadata = {} if selection else {"name": move.target or given}
    value = merge_fields({"apiVersion": API_VERSIONS[kind], "kind": kind, "metadata": metadata}, body)
    if verb in ("create", "apply"):
        value = _complete(value, name(value))
    return Step(cast(Verb, verb), value, selection, rests=move.rests)


def _split_head(move: Object, family: Family) -> list[str]:
    """Return the verb, the kind, and the name or placeholder of a move."""
    [head] = move
    return head.replace("$kind", family.kind).split()


def _complete(value: Any, its_name: str) -> Any:
    """Return a part of a whole object: with its name for `$name`, and without the nulls that only a patch needs."""
    if isinstance(value, dict):
        return {key: _complete(child, its_name) for key, child in value.items() if child is not None}
    if isinstance(value, list):
        return [_complete(item, its_name) for item in value]
    return its_name if value == "$name" else value


def _list_objects(kind: str, cluster: Cluster) -> list[Object]:
    return [value for value in list_by_age(cluster, kind, "default", {}) if name(value) not in BUILT_IN]


def _list_targets(kind: str, placeholder: str, cluster: Cluster) -> Sequence[str | Selection]:
    """Return how a step can name each object that a placeholder stands for."""
    present = _list_objects(kind, cluster)
    match placeholder:
        case "$only":
            names = [] if present else ["web"]
        case "$unless-pending" if any(map(CONDITIONS["$unbound"], present)):
            names = []
        case "$new" | "$unless-pending":
            # The lowest free number also makes namesakes of deleted objects.
            taken = {*map(name, present), *(machine.name for machine in cluster.machines)}
            numbered = (f"{PREFIXES.get(kind, kind.lower())}-{number}" for number in count(1))
            names = [next(free for free in numbered if free not in taken)]
        case "$lost":
            names = [machine.name for machine in cluster.machines if machine.is_cut_off]
        case "$spare":
            registered = set(map(name, _list_objects("Node", cluster)))
            alive = [machine.name for machine in cluster.machines if machine.name in registered and not machine.is_cut_off]
            names = alive if len(alive) > 1 else []
        case "$unselected":
            names = [name(service) for service in _list_objects("Service", cluster) if not service["spec"].get("selector")]
        case "$unused":
            users = {uid(pod) for pod in _list_objects("Pod", cluster) if not has_ended(pod)}
            names = [
                name(claim)
                for claim in present
                if users.isdisjoint(user["uid"] for user in items(claim, "status", "reservedFor"))
            ]
        case _:
            return [_identify(value, cluster) for value in present if CONDITIONS[placeholder](value)]
    return names


def _identify(value: Object, cluster: Cluster) -> str | Selection:
    """Return the name of an object, or its position by age if the name would differ in another run."""
    if "*" not in make_stable_name(value["metadata"]):
        return name(value)
    return Selection({}, list_by_age(cluster, value["kind"], "default", {}).index(value))


def _has_effect(step: Step, cluster: Cluster) -> bool:
    """Whether the API server would accept a step, and change an object. The other verbs only need their target."""
    if step.verb not in ("create", "patch", "apply", "delete"):
        return True
    try:
        requests = list_requests(step, cluster)
    except NotPossible:
        return False
    stored = Response(404) if step.verb == "create" else cluster.read(Request("GET", requests[0].path))
    if step.verb == "delete":
        return stored.code == 200 and not is_deleted(stored.body)
    responses = [cluster.read(request._replace(query={**request.query, "dryRun": "All"})) for request in requests]
    if any(response.code >= 300 for response in responses):
        return False
    return stored.code != 200 or any(strip_bookkeeping(response.body) != strip_bookkeeping(stored.body) for response in responses)
