"""Runs controllers with shared informers against an API server (kube-controller-manager).

All state here is in memory, so a new leader starts with a new ControllerManager.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from functools import partial
from math import inf

from kubeproof.impl.client.bugs import NO_BUGS, Bugs
from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.informer import Informer, Unavailable
from kubeproof.impl.client.process import Handle, Requests, answered, sender
from kubeproof.impl.client.requests import DEFINITIONS, Resource
from kubeproof.impl.client.workers import PATIENCE, Patience, Workers
from kubeproof.impl.release import DEFAULT_RELEASE, Release

RESYNC_S = 12 * 60 * 60
"""The time after which controllers reconcile all objects again (--min-resync-period)."""
DISCOVERY_S = 30
"""A custom resource that could not be watched is tried again after this time."""


class ControllerManager:
    """Takes the events of all watches before its controllers work, and waits for each response."""

    def __init__(
        self,
        controllers: Iterable[Controller],
        handle: Handle,
        notify: Callable[[], None],
        user_agent: str = "kube-controller-manager",
        bugs: Bugs = NO_BUGS,
        patience: Patience = PATIENCE,
        release: Release = DEFAULT_RELEASE,
    ) -> None:
        self.user_agent = user_agent
        controllers = tuple(controllers)
        self.workers = Workers(controllers, bugs, patience, release)
        self.view = self.workers.view
        self._handle, self._notify, self._bugs = handle, notify, bugs
        self._resync_at = self._discover_at = inf
        self._informers: dict[Resource, Informer] = {}
        self._custom: dict[Resource, Informer] = {}
        """The informers of custom resources. Controllers do not wait for them, since one of them may never sync."""
        self._changed: dict[Resource, None] = {}
        """An ordered set of the collections whose informers have events."""
        for resource, _, selector in [each for controller in controllers for each in controller.watches]:
            if resource not in self._informers:
                self._informers[resource] = self._informer(resource, selector)
                self._changed[resource] = None

    def update(self, now: float, late: Collection[Resource] = ()) -> bool:
        """Take the events of all watches except the `late` ones. Return whether a key is due."""
        changed, self._changed = self._changed, {each: None for each in self._changed if each in late}
        for resource in changed:
            if resource in self._informers and resource not in late:
                self.workers.observe(resource, self._informers[resource].take(), now)
        if changed or now >= self._discover_at:
            self._update_custom([each for each in changed if each not in late], now)
        self._resync_at = min(self._resync_at, now + RESYNC_S)
        if now >= self._resync_at:
            self.workers.resync(now)
            self._resync_at = inf
        return self.has_begun and self.workers.has_due(now)

    def work(self, now: float) -> Requests:
        """Work on each key that is due."""
        return self.workers.work(now, self.user_agent)

    def sync(self, now: float) -> Iterator[None]:
        """Reconcile each key that is due, with an API server that responds immediately. It yields after each request."""
        return answered(self.work(now), self._handle)

    def next_time(self) -> float | None:
        """Return the time at which a key is due although nothing changes, or None."""
        return self.workers.next_time() if self.has_begun else None

    @property
    def has_begun(self) -> bool:
        """Return whether all informers have synced. Before that, an object that is not cached yet would count as missing."""
        return all(each.has_begun for each in self._informers.values())

    def _update_custom(self, changed: Collection[Resource], now: float) -> None:
        """Watch the kinds that are defined now, and take their events."""
        due = [each for each in changed if each in self._custom]
        if DEFINITIONS in changed or now >= self._discover_at:
            wanted, self._discover_at = self.workers.follow_definitions(now), inf
            for resource in [each for each in self._custom if each not in wanted]:
                self._custom.pop(resource).close()
            due = [each for each in wanted if each in due or each not in self._custom]
        for resource in due:
            try:
                if resource not in self._custom:
                    self._custom[resource] = self._informer(resource)
                self.workers.observe(resource, self._custom[resource].take(), now)
            except Unavailable:
                self._custom.pop(resource, None)
                self._discover_at = min(self._discover_at, now + DISCOVERY_S)

    def _informer(self, resource: Resource, selector: str = "") -> Informer:
        path = resource.everywhere + (f"?{selector}" if selector else "")
        return Informer(path, sender(self._handle, self.user_agent), partial(self._note, resource), self._bugs)

    def _note(self, resource: Resource) -> None:
        self._changed[resource] = None
        self._notify()
