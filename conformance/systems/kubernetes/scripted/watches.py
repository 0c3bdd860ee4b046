"""Fault injection for watches: a proxy between the API server's watch and a component's informer.

execution.py wraps each watch of a script in a `Connection`. While that has a fault, it holds new events back, so the informer's
cache goes stale. The kind of fault decides what happens on recovery.
"""

from collections.abc import Callable
from itertools import takewhile

from kubeproof.conformance.systems.kubernetes.objects.fields import uid
from kubeproof.impl.apiserver.watch import Event, Watch

DELAY = "delay"
"""The held events arrive."""
EXPIRE = "expire"
"""The watch ends with 410 Gone, so the informer must list again."""
DISCONNECT = "disconnect"
"""The watch ends without an error."""
GONE = Event("ERROR", {"kind": "Status", "code": 410, "reason": "Expired"})


class Connection:
    """A watch as an informer gets it. `choose` is called before events are delivered, and returns a fault or ""."""

    def __init__(self, watch: Watch, kind: str, choose: Callable[[Connection], str]) -> None:
        self.notify: Callable[[], None] = lambda: None
        self.has_ended = False
        self.kind = kind
        self.fault = ""
        self._watch = watch
        self._choose = choose
        self._pending: list[Event] = []
        self._held_from = 0
        """The first revision whose events a fault holds back."""
        watch.notify = lambda: self.notify()

    def take(self, now: str) -> list[Event]:
        """Return the events that arrive now."""
        if not self.has_ended:
            self._pending += self._watch.take(now)
            if not self.fault and any(event.type != "BOOKMARK" for event in self._pending):
                self.fault = self._choose(self)
        if self.fault:
            earlier = [*takewhile(self._precedes_fault, self._pending)]
            del self._pending[: len(earlier)]
            return earlier
        events = self._pending
        self._pending = []
        self.has_ended |= self._watch.has_ended
        return events

    def delay_from(self, revision: int) -> None:
        """Deliver the events before this revision, and delay all others."""
        self.fault = DELAY
        self._held_from = revision

    def release_oldest(self) -> None:
        """Let the oldest of the delayed changes arrive, with the bookmarks before the next one."""
        changes = [event for event in self._pending if event.type not in ("BOOKMARK", "ERROR")]
        self._held_from = int(changes[1].object["metadata"]["resourceVersion"]) if len(changes) > 1 else self._find_end()
        self.notify()

    def _find_end(self) -> int:
        """Return the revision that follows those of all pending events."""
        revisions = [int(event.object["metadata"]["resourceVersion"]) for event in self._pending if event.type != "ERROR"]
        return max(revisions, default=0) + 1

    def _precedes_fault(self, event: Event) -> bool:
        return event.type != "ERROR" and int(event.object["metadata"]["resourceVersion"]) < self._held_from

    def list_lost_objects(self) -> set[str]:
        """Return the uids of the objects of which the informer will get no event, since it lists again after their deletion."""
        added, deleted = ({uid(event.object) for event in self._pending if event.type == type_} for type_ in ("ADDED", "DELETED"))
        return added & deleted if self.fault == EXPIRE else set()

    def recover(self) -> None:
        """End the fault."""
        if self.fault != DELAY:
            self.close()
            self._pending = [GONE] if self.fault == EXPIRE else []
            self.has_ended = True
        self.fault = ""
        self._held_from = 0
        self.notify()

    def close(self) -> None:
        """End the watch."""
        self._watch.close()
