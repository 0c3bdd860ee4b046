"""Treats equal pods as a class in a reduced search, where `states/symmetry.py` would try their permutations.

Two pods are in one class if swapping their names changes no object. If the delays also mention them in the same places, the swap
changes nothing in the state. A controller that deletes some pods of such a class then needs to delete only the first ones, since
any other choice leads to the same state under other names. And delays get their canonical names by sorting each class.
"""

from collections import defaultdict
from collections.abc import Hashable
from functools import cache

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import batches
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import TOKEN, Renaming, intern_value
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import Delays, list_copies, permute_delays
from kubeproof.conformance.systems.kubernetes.failover_model.states.symmetry import Classes, EqualPods

Place = tuple[int, ...]


@cache
def sort_delays(delays: Delays, classes: Classes) -> tuple[Delays, Renaming | None]:
    """Return the delays after the pods of each class are renamed in the order of their mentions, and that renaming."""
    mentions = _find_mentions(delays)
    moved = {
        old: new
        for pods in classes.pods
        for old, new in zip(sorted(pods, key=lambda pod: mentions.get(pod, ())), pods, strict=True)
        if old != new
    }
    if not moved:
        return delays, None
    return permute_delays(delays, Renaming.intern(tuple([(token, moved.get(token, token)) for token in classes.tokens])))


@cache
def split_classes(classes: Classes | None, delays: Delays) -> EqualPods:
    """Return the classes of pods that the delays do not tell apart either."""
    mentions = _find_mentions(delays)
    parts = defaultdict[Hashable, list[str]](list)
    for pods in classes.pods if classes else ():
        for pod in pods:
            parts[pods, mentions.get(pod)].append(pod)
    return intern_value(tuple([tuple(part) for part in parts.values() if len(part) > 1]))


@cache
def _find_mentions(delays: Delays) -> dict[str, tuple[Place, ...]]:
    """Return the places in which the delays mention each token. The requests of one batch have no order."""
    places = defaultdict[str, list[Place]](list)
    for number, delay in enumerate(delays):
        for token in TOKEN.findall(delay.task.name):
            places[token].append((number,))
        groups = [*map(batches.list_unmarked, batches.split_batches(delay.items))] if delay.is_in_flight else list_copies(delay)
        for group, items in enumerate(groups):
            for item in items:
                for position, token in enumerate(item.tokens):
                    places[token].append((number, group, item.shape, position))
    return {token: tuple(sorted(own)) for token, own in places.items()}
