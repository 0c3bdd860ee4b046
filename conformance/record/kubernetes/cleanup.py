"""Removes what a run has created on a Kubernetes API server, and nothing else. Every command that writes to one uses this.

The server may be the user's own cluster, it may be busy or restarting, and its controllers may be absent or wrong. So:

- An object is gone only if the server says so: with the status 404 or 410, or by showing another UID under its name. All others
  are tried again for as long as that makes progress, and are then returned as leftovers.
- Each deletion has a UID precondition, which spares another object of the same name.
- It removes the finalizers of the run's objects. If no controller removes a namespace, it finalizes that itself, but only once it
  has seen that the namespace is empty. The objects of others would stay hidden in the store forever.
"""

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Literal, NamedTuple

from kubeproof.conformance.record.kubernetes.contents import UNSERVED, Content, read_contents
from kubeproof.conformance.record.kubernetes.leftovers import Leftover, make_commands, name_resource
from kubeproof.conformance.record.kubernetes.ownership import Ownership
from kubeproof.conformance.record.kubernetes.progress import Progress, Stage
from kubeproof.conformance.record.kubernetes.retries import NO_RESPONSE, RETRY_S, TRANSIENT
from kubeproof.conformance.record.kubernetes.sender import Sender
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import collection_of, delete_by_name, get, merge, replace

JSON = {"Accept": "application/json", "Content-Type": "application/json"}
NAMESPACES = "/api/v1/namespaces"
EVENTS = f"{NAMESPACES}/default/events"
"""The Events about cluster-scoped objects."""
DEFAULT_ACCOUNT = f"{NAMESPACES}/default/serviceaccounts/default"
"""The controller manager creates this, so a server without it has no controllers."""
GONE = (404, 410)
PATIENCE_S = 60.0
"""How long the cleanup goes on without progress, unless a command has a setting for that."""
REFUSAL_S = 15.0
"""That time if the server refuses all that is left to do. One that has just restarted does so until it has read its roles."""
CONTROLLER_S = 8.0
"""How long a namespace is left to its controller, which starts 5 s after a deletion. Others get as long again to release it."""
DEFINITION_S = 20.0
"""How long the server may take to delete the objects of a CustomResourceDefinition."""
POLL_S = 0.2


class Found(NamedTuple):
    """An object of the run that may still exist, as it was last seen. `is_read` says whether the server has just shown it."""

    path: str
    value: Object
    is_read: bool = True

    @property
    def is_namespace(self) -> bool:
        return self.path.rpartition("/")[0] == NAMESPACES

    @property
    def is_terminating(self) -> bool:
        return bool(at(self.value, "metadata", "deletionTimestamp")) or at(self.value, "status", "phase") == "Terminating"

    @property
    def awaits_namespace_controller(self) -> bool:
        """Whether the server has just shown it as a terminating namespace. Only such a namespace may be forced."""
        return self.is_namespace and self.is_terminating and self.is_read

    @property
    def name(self) -> str:
        return self.path.rpartition("/")[2]


Find = Callable[[], Sequence[Found | Leftover]]
"""Returns the objects of a run in the order of their deletion, and a leftover for each place where it could not look."""


class Cleanup:
    """One thread's cleanup. It uses whichever responds of some servers of the same cluster."""

    def __init__(self, senders: Sequence[Sender], ownership: Ownership, patience_s: float | None = None) -> None:
        self._senders = [*senders]
        self._ownership = ownership
        self._patience_s = PATIENCE_S if patience_s is None else patience_s
        self._retry_s = RETRY_S
        self._lost_s = 0.0
        """The time that failed requests have taken since the last progress."""
        self._failures: dict[str, int] = {}
        """The status of each path for which a request of the present round has failed."""
        self._gone: set[str] = set()
        self._forced_steps: set[tuple[Literal["empty", "finalize"], str]] = set()
        """What it has tried in place of the namespace controller, with each namespace. A first attempt counts as progress."""

    # ---- finding

    def read(self, created: Mapping[str, Object]) -> list[Found]:
        """Return those of some objects that the server does not confirm to be gone. They are given by their paths."""
        found = []
        for path, known in created.items():
            if path in self._gone:
                continue
            response = self._send(get(path))
            uid = at(known, "metadata", "uid")
            if response.code == 200 and at(response.body, "metadata", "name"):
                if not uid or at(response.body, "metadata", "uid") in (uid, None):
                    found.append(Found(path, response.body))
            elif response.code not in GONE:
                found.append(Found(path, known, is_read=False))
            else:
                self._gone.add(path)
        return found

    def search(self, path: str, is_own: Callable[[Object], object], if_unread: Leftover) -> Sequence[Found | Leftover]:
        """Return the run's objects in a collection, or a leftover that stands for them."""
        response = self._send(get(path))
        if response.code in UNSERVED:
            return []
        if response.code != 200 or "items" not in response.body:
            self._failures[if_unread.path] = response.code
            return [if_unread._replace(reason=f"{if_unread.reason} ({_describe(response.code)})")]
        resource = collection_of(path)[0]
        own = [value for value in items(response.body, "items") if at(value, "metadata", "name") and is_own(value)]
        return [Found(resource.path(at(each, "metadata", "namespace") or "", each["metadata"]["name"]), each) for each in own]

    def find_events(self, prefix: str) -> Sequence[Found | Leftover]:
        """Return the Events about the cluster-scoped objects that have a run's prefix in their names."""
        if_unread = Leftover(EVENTS, f"those about {prefix}* cannot be listed, and expire by themselves", (), is_minor=True)
        return self.search(EVENTS, lambda event: prefix in str(at(event, "involvedObject", "name")), if_unread)

    def find_orphans(self, namespaces: Iterable[str]) -> list[Found | Leftover]:
        """Return the run's objects that have outlived some of its namespaces, because a request has finalized those."""
        gone = [name for name in namespaces if self._send(get(f"{NAMESPACES}/{name}")).code in GONE]
        contents = read_contents(self._send, gone).values() if gone else ()
        reason = "it cannot be read, so objects may have outlived their namespace"
        unread = [Leftover(path, reason, (), is_minor=True) for content in contents for path in content.unread]
        return [*(found for content in contents for found in self._split(content)[0]), *unread]

    def may_finalize(self, namespace: str) -> bool:
        """Return whether a namespace is known to contain nothing of others."""
        content = read_contents(self._send, [namespace])[namespace]
        return not (content.unread or self._split(content)[1])

    # ---- deleting

    def start(self, objects: Iterable[Found]) -> None:
        """Delete some objects without waiting for them. Only `finish` tells whether they are gone."""
        for found in objects:
            self._delete(found, may_cut_short=False)

    def finish(self, find: Find) -> list[Leftover]:
        """Remove all that a function finds, for as long as that makes progress. Return what remains.

        Each round finds the objects again, and deletes them. Force is used in two cases:

        - Namespaces are emptied and finalized if no controller runs, or once there was no progress for `CONTROLLER_S`.
        - A CustomResourceDefinition loses its finalizer while there has been no progress for `DEFINITION_S`.
        """
        self._retry_s = self._lost_s = 0  # Each round repeats what has failed.
        has_controllers = self._send(get(DEFAULT_ACCOUNT)).code not in GONE
        progress = Progress()
        while True:
            self._failures.clear()
            remaining = find()
            if not remaining:
                return []
            objects = [each for each in remaining if isinstance(each, Found)]
            unread = [each for each in remaining if isinstance(each, Leftover)]
            stage = Stage(failed_lists=len(unread), forced_steps=len(self._forced_steps))
            if progress.note_round(stage, len(objects), time.monotonic()):
                self._lost_s = 0

            may_force = not has_controllers or progress.longest_idle_s >= CONTROLLER_S
            left = self._remove(objects, may_force=may_force, may_cut_short=progress.idle_s >= DEFINITION_S)
            left += {leftover.path: leftover for leftover in unread}.values()

            has_forced_more = len(self._forced_steps) > stage.forced_steps  # Only the next round shows the effect.
            is_queued = has_controllers and any(map(_is_queued, objects))
            if not has_forced_more and progress.idle_s >= self._choose_patience_s(left, is_queued=is_queued):
                return left
            time.sleep(POLL_S + min(progress.idle_s / 10, 2))

    def _remove(self, objects: Sequence[Found], *, may_force: bool, may_cut_short: bool) -> list[Leftover]:
        """Try once to remove each object. Return what to tell the user about each, in case this was the last round."""
        for found in objects:
            self._delete(found, may_cut_short=may_cut_short)
        held: dict[str, Leftover | None] = {}
        namespaces = [found for found in objects if found.awaits_namespace_controller]
        if may_force and namespaces:
            contents = read_contents(self._send, [namespace.name for namespace in namespaces])
            held = {namespace.path: self._force(namespace, contents[namespace.name]) for namespace in namespaces}
        return [held.get(found.path) or self._explain(found) for found in objects]

    def _choose_patience_s(self, left: Sequence[Leftover], *, is_queued: bool) -> float:
        """`is_queued` says that the namespace controller may still be busy with other namespaces."""
        codes = [self._failures.get(leftover.path) for leftover in left if not leftover.is_minor]
        if not (codes or is_queued):
            return min(self._patience_s, 2 * CONTROLLER_S)
        is_refused = bool(codes) and all(code and code not in TRANSIENT for code in codes)
        return min(self._patience_s, REFUSAL_S) if is_refused else self._patience_s

    def _delete(self, found: Found, *, may_cut_short: bool) -> None:
        """Delete an object without a grace period, and remove its finalizers."""
        if found.is_namespace and found.is_terminating:
            return
        uid = at(found.value, "metadata", "uid")
        options = {"preconditions": {"uid": uid}} if uid else {}
        response = self._send(delete_by_name(found.path, gracePeriodSeconds=0, propagationPolicy="Background", **options))
        if response.code in GONE and not found.is_read:
            self._gone.add(found.path)
        # The finalizer of a definition deletes its objects, also those that were created in a version which is no longer served.
        is_waiting = found.is_namespace or ("/customresourcedefinitions/" in found.path and not may_cut_short)
        if response.code not in GONE and (response.code < 300 or found.is_terminating) and not is_waiting:
            self._release(found)

    def _release(self, found: Found) -> None:
        if at(found.value, "metadata", "finalizers"):
            uid = at(found.value, "metadata", "uid")
            self._send(merge(found.path, {"metadata": {"finalizers": None} | ({"uid": uid} if uid else {})}))

    def _force(self, namespace: Found, content: Content) -> Leftover | None:
        """Do the work of the namespace controller, as far as it concerns the run. Return a leftover if others may hold it."""
        own, foreign = self._split(content)
        for found in own:
            self._delete(found, may_cut_short=True)
            self._forced_steps.add(("empty", namespace.path))
        if foreign:
            names = join_names(f"{name_resource(found.path)}/{found.name}" for found in foreign)
            commands = [command for found in foreign for command in self._explain(found).commands]
            return Leftover(namespace.path, f"it waits for objects of others: {names}", commands, is_minor=True)
        if content.unread:
            reason = f"it may still have objects of others, since {join_names(content.unread)} cannot be read"
            return self._explain(namespace)._replace(reason=reason, is_minor=not own)
        if not own:  # So it is known to be empty.
            self._forced_steps.add(("finalize", namespace.path))
            self._send(replace(f"{namespace.path}/finalize", namespace.value | {"spec": {"finalizers": []}}))
            self._release(namespace)
        return None

    def _split(self, content: Content) -> tuple[list[Found], list[Found]]:
        """Return the run's objects in a namespace, and those of others."""
        own: list[Found] = []
        foreign: list[Found] = []
        for path, value in content.objects.items():
            (own if self._ownership.claims(collection_of(path)[0].plural, value) else foreign).append(Found(path, value))
        return own, foreign

    def _explain(self, found: Found) -> Leftover:
        code = self._failures.get(found.path)
        if not found.is_read:
            reason = "it cannot be read"
        elif code:
            reason = "it cannot be removed"
        else:
            reason = "the server still has it" if found.is_terminating else "its removal is not confirmed"
        has_finalizers = bool(at(found.value, "metadata", "finalizers")) and not found.is_namespace
        commands = make_commands(found.path, has_finalizers=has_finalizers)
        return Leftover(found.path, f"{reason} ({_describe(code)})" if code else reason, commands, found.path.startswith(EVENTS))

    def _send(self, request: Request) -> Response:
        """Send a request, unless failures have used up the patience. Each further one might take its whole timeout."""
        response = Response(NO_RESPONSE, {})
        if self._lost_s <= self._patience_s:
            started = time.monotonic()
            response = self._senders[0].send(request, self._retry_s)
            if response.code in TRANSIENT:
                self._lost_s += time.monotonic() - started
                self._senders.append(self._senders.pop(0))
        if response.code >= 300 and response.code not in GONE:
            self._failures.setdefault(request.path.removesuffix("/finalize"), response.code)
        return response


def _is_queued(found: Found) -> bool:
    """Whether it is a namespace that its controller has not synced since its deletion. That sync writes conditions."""
    return found.awaits_namespace_controller and not at(found.value, "status", "conditions")


def _describe(code: int) -> str:
    return "no response" if code == NO_RESPONSE else f"status {code}"
