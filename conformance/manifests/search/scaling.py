"""Searches a rolling Deployment on numbers while its autoscaler acts, to find the fewest ready pods at each size.

A `Layout` is what the Deployment controller has written. Pods are not stored. Each ReplicaSet only has a *floor*: so many of its
pods are available and stay so, since it deletes the others first. The controller may read any higher number, which then becomes
the floor. That allows more than a cluster does, so this search only proves. `guided` follows its paths with real steps.

`sync` repeats the arithmetic of impl/controllers/deployment.py for two ReplicaSets, and a test compares them.
"""

from collections.abc import Iterable, Iterator
from functools import lru_cache
from heapq import heappop, heappush
from itertools import product
from typing import NamedTuple

from kubeproof.conformance.manifests.model.world.world import Scope
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.impl.controllers.rollout import Rollout

APPLY, SCALE_UP, SCALE_DOWN, CORRECT = "apply", "scale_up", "scale_down", "correct"
Available = tuple[int, int]
"""The available pods of the old and of the new ReplicaSet."""


class Target(NamedTuple):
    """The replicas of a Deployment, with the limits that its strategy gives them."""

    replicas: int
    most: int
    least_available: int


class ReplicaSet(NamedTuple):
    """The size of a ReplicaSet, and its annotations `desired-replicas` and `max-replicas`."""

    size: int
    desired: int
    most: int


EMPTY = ReplicaSet(0, 0, 0)
"""Nothing reads the annotations of an empty ReplicaSet."""
Sets = tuple[ReplicaSet, ReplicaSet | None]


class Layout(NamedTuple):
    """A Deployment with its ReplicaSets, and the parts of the event that have yet to happen."""

    target: Target
    agenda: frozenset[str]
    is_updated: bool
    old: ReplicaSet
    new: ReplicaSet | None = None


class Point(NamedTuple):
    """A state of the search."""

    layout: Layout
    old_floor: int
    new_floor: int
    new_peak: int
    """The largest size that the new ReplicaSet has had. It may still have so many pods."""

    @property
    def ready(self) -> int:
        """So many pods are certainly ready."""
        return self.old_floor + self.new_floor

    def covers(self, other: Point) -> bool:
        """Whether it allows all that another point with the same layout does."""
        return self.old_floor <= other.old_floor and self.new_floor <= other.new_floor and self.new_peak >= other.new_peak


class Waypoint(NamedTuple):
    """A step of a path."""

    layout: Layout
    read: Available | None
    """What the controller has read in order to get there. It is None for a step of the user or the autoscaler."""


def _resize(target: Target, size: int) -> ReplicaSet:
    return ReplicaSet(size, target.replicas, target.most) if size else EMPTY


def _is_scaled(layout: Layout) -> bool:
    wanted = (0, layout.target.replicas)
    return layout.old.desired not in wanted or (layout.new or EMPTY).desired not in wanted


def _grow(target: Target, old: int, new: int) -> int:
    return min(target.replicas, max(new, target.most - old))


def sync(layout: Layout, available: Available) -> Iterator[Sets]:
    """Yield the ReplicaSets after each write of one sync of the Deployment controller."""
    if not layout.is_updated or _is_scaled(layout):
        return _scale(layout, available[1])
    return _roll(layout, *available)


def _scale(layout: Layout, new_available: int) -> Iterator[Sets]:
    target, _, _, old, new = layout
    if new is None or not new.size:
        if old.size != target.replicas:
            yield _resize(target, target.replicas), new
    elif not old.size:
        if new.size != target.replicas:
            yield old, _resize(target, target.replicas)
    elif new.size == new.desired == new_available == target.replicas:
        yield EMPTY, new
    else:
        yield from _scale_in_proportion(target, old, new)


def _scale_in_proportion(target: Target, old: ReplicaSet, new: ReplicaSet) -> Iterator[Sets]:
    change = remaining = target.most - old.size - new.size
    is_new_first = new.size > old.size or (new.size == old.size and change > 0)
    sizes = []
    for each in (new, old) if is_new_first else (old, new):
        share = int(each.size * target.most / each.most + 0.5) - each.size if remaining else 0
        share = min(share, remaining) if change > 0 else max(share, remaining)
        sizes.append(each.size + share)
        remaining -= share
    first = _resize(target, max(0, sizes[0] + remaining))
    second = _resize(target, sizes[1])
    yield from [(old, first), (second, first)] if is_new_first else [(first, new), (first, second)]


def _roll(layout: Layout, old_available: int, new_available: int) -> Iterator[Sets]:
    target, _, _, old, new = layout
    if new is None:
        new = _resize(target, _grow(target, old.size, 0))
        yield old, new
    elif (wanted := _grow(target, old.size, new.size)) != new.size:
        yield old, _resize(target, wanted)
        return
    surplus = old.size + new_available - target.least_available
    if surplus <= 0 or old_available > old.size:
        return
    remaining = max(old.size - surplus, old_available)
    if remaining < old.size:
        yield _resize(target, remaining), new
    spare = min(old_available + new_available - target.least_available, remaining)
    if spare > 0:
        yield _resize(target, remaining - spare), new


def _list_readings(point: Point) -> Iterable[Available]:
    """Return the numbers of available pods that may make a difference to the next sync, the lowest first."""
    target, _, is_updated, old, new = point.layout
    floors = point.old_floor, point.new_floor
    if _is_scaled(point.layout):
        return [floors, (point.old_floor, new.size)] if new and new.size == target.replicas else [floors]
    if not is_updated or not old.size or (new and _grow(target, old.size, new.size) != new.size):
        return [floors]
    # An old ReplicaSet with more pods than its size stops a sync, which can then only have created the new one.
    old_most = old.size if new else old.size + 1
    return product(range(point.old_floor, old_most + 1), range(point.new_floor, point.new_peak + 1))


class ScalingSearch:
    """The search from one layout. If it `is_stepwise`, a sync may end after each write, as in the search of an invariant.

    The autoscaler chooses among the `targets`, which ascend. `written` is the one that the manifest sets, if it does.
    """

    def __init__(self, first: Layout, targets: tuple[Target, ...], written: Target | None = None, *, is_stepwise: bool) -> None:
        self._targets = targets
        self._written = written
        self._is_stepwise = is_stepwise
        self._uncovered: dict[Layout, list[Point]] = {}
        self._origins: dict[Point, tuple[Point | None, Available | None]] = {}
        self._queue: list[tuple[tuple[int, ...], Point]] = []
        self.worst: dict[int, Point] = {}
        """For each number of replicas, a point with the fewest ready pods."""
        self.stall: Point | None = None
        """A point at which the controller does nothing more, although its rollout is unfinished."""
        self._add(Point(first, first.old.size, 0, 0), None, None)

    def finish(self, effort: Effort) -> None:
        """Search the remaining points. Raises LimitReached and Exhausted, after which it can be resumed."""
        while self._queue:
            effort.spend(5)
            _, point = heappop(self._queue)
            if point in self._uncovered[point.layout]:
                self._judge(point)
                self._expand(point)

    def trace(self, point: Point) -> list[Waypoint]:
        """Return the path to a point."""
        path = []
        before, read = self._origins[point]
        while before:
            path.append(Waypoint(point.layout, read))
            point = before
            before, read = self._origins[point]
        return path[::-1]

    def _judge(self, point: Point) -> None:
        target, agenda, is_updated, old, new = point.layout
        if point.ready < self.worst.setdefault(target.replicas, point).ready:
            self.worst[target.replicas] = point
        sizes = old.size, (new or EMPTY).size
        if is_updated and not (agenda or self.stall) and sizes != (0, target.replicas) and not any(sync(point.layout, sizes)):
            self.stall = point

    def _expand(self, point: Point) -> None:
        layout = point.layout
        for after in self._generate_events(layout):
            self._add(point._replace(layout=after), point, None)
        floors: dict[Sets, Available] = {}
        for read in _list_readings(point):
            writes = [*sync(layout, read)]
            for sets in writes if self._is_stepwise else writes[-1:]:
                old, new = sets
                size = new.size if new else 0
                old_floor, new_floor = min(read[0], old.size), min(read[1], size)
                if sets in floors and floors[sets][1] <= new_floor:  # A lower reading has led to the same writes.
                    continue
                floors[sets] = old_floor, new_floor
                after = Layout(layout.target, layout.agenda, layout.is_updated, old, new)
                self._add(Point(after, old_floor, new_floor, max(point.new_peak, size)), point, read)

    def _generate_events(self, layout: Layout) -> Iterator[Layout]:
        """Yield what the user and the autoscaler can do, as in model/steps/disrupting.py."""
        if APPLY in layout.agenda:
            target = self._written or layout.target
            correction = {CORRECT} if target.replicas > self._targets[-1].replicas else set()
            yield layout._replace(target=target, agenda=layout.agenda - {APPLY} | correction, is_updated=True)
        rest = layout.agenda & {APPLY}
        if CORRECT in layout.agenda:
            yield layout._replace(target=self._targets[-1], agenda=rest)
        elif SCALE_UP in layout.agenda and layout.target != self._targets[-1]:
            yield from [layout._replace(target=self._targets[-1], agenda=agenda) for agenda in (rest, rest | {SCALE_DOWN})]
        elif rest != layout.agenda:
            yield from [layout._replace(target=target, agenda=rest) for target in self._targets[:-1]]

    def _add(self, point: Point, before: Point | None, read: Available | None) -> None:
        alike = self._uncovered.setdefault(point.layout, [])
        for other in alike:
            if other.covers(point):
                return
        alike[:] = [*[other for other in alike if not point.covers(other)], point]
        self._origins[point] = before, read
        # Points that cover many others come first, so that few are expanded in vain.
        heappush(self._queue, ((-len(point.layout.agenda), point.ready, -point.new_peak, len(self._origins)), point))


_start_search = lru_cache(4)(ScalingSearch)


def search_scaling(scope: Scope, effort: Effort, *, is_stepwise: bool) -> ScalingSearch:
    """Return the finished search of a scope that `is_plain_scaling` or `is_plain_correction`. It raises as `finish` does."""
    [workload] = scope.group.workloads
    assert workload.limits
    spec = workload.versions[0]["spec"]

    def make_target(replicas: int) -> Target:
        rollout = Rollout({"spec": spec | {"replicas": replicas}}, None, ())
        return Target(replicas, replicas + rollout.max_surge, replicas - rollout.max_unavailable)

    target = make_target(spec["replicas"])
    dues = {APPLY: workload.count_changes(scope.stages), SCALE_UP: "scale" in scope.stages[-1].events}
    agenda = frozenset([event for event, is_due in dues.items() if is_due])
    first = Layout(target, agenda, is_updated=False, old=_resize(target, target.replicas))
    least, most = workload.limits
    written = None
    if any(map(workload.overrides_autoscaler, scope.stages[-1].versions)):
        written = make_target(workload.reset or workload.versions[-1]["spec"]["replicas"])
    search = _start_search(first, tuple(map(make_target, range(least, most + 1))), written, is_stepwise=is_stepwise)
    search.finish(effort)
    return search
