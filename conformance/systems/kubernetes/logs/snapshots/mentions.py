"""What the audit logs say about each object, with which baseline.py tells how far a snapshot agrees with them."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable
from dataclasses import dataclass, replace
from math import inf

from kubeproof.conformance.systems.kubernetes.explain.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.explain.effects import PARTS, is_deletion
from kubeproof.conformance.systems.kubernetes.explain.store import SELF_WRITTEN
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.client.requests import ENDPOINTS, SERVICES, Resource
from kubeproof.impl.client.view import Key

CONCURRENT = 200
"""Rarely do more requests end during another one."""


@dataclass(slots=True)
class Mention:
    """The accepted calls about one name."""

    first: Call
    has_hidden_past: bool = False
    """Whether an earlier call may have changed or deleted it without naming it."""
    uid: str = ""
    """The first that a response has."""
    is_shown: bool = False
    """Whether a response has the whole object."""
    is_deleted: bool = False

    @property
    def is_created(self) -> bool:
        return self.first.code == 201 and not self.first.subresource


class Mentions:
    """The objects in some calls."""

    def __init__(self, calls: Iterable[Call]) -> None:
        self.objects: dict[Resource, dict[Key, Mention]] = defaultdict(dict)
        self.uids: set[str] = set()
        """Those of the objects and of their owners."""
        self.nodes: set[str] = set()
        """The names of the nodes that pods are bound to."""
        self.written: set[tuple[Resource, str]] = set()
        """The collections and namespaces with a write, which therefore neither the policy nor a filter omits."""
        self._deletions: dict[tuple[Resource, Key], float] = {}
        """When the first deletion of a Service or, without a name, of a collection began."""
        self.unnamed: set[tuple[Resource, str]] = set()
        self._purges: dict[tuple[Resource, str], int] = {}
        """A revision from before the first deletion of each collection."""
        self._reached: deque[tuple[float, int]] = deque(maxlen=CONCURRENT)
        """The ends and the revisions of the last responses."""
        for call in calls:
            if call.is_accepted:
                self._take(call)
        for resource, mentions in self.objects.items():
            for key, mention in mentions.items():
                is_hit = self._find_indirect_deletion(resource, key) < mention.first.ended
                mention.has_hidden_past = is_hit or resource in SELF_WRITTEN

    def list_existing(self, resource: Resource, revision: int) -> set[Key]:
        """Return the objects that have existed from a revision to the end of the logs."""
        return {
            key
            for key, mention in self.objects[resource].items()
            if not self._may_be_deleted(resource, key)
            and (resource, key.namespace) not in self.unnamed
            and (not mention.is_created or 0 < read_revision(mention.first.response) <= revision)
        }

    def has_purge(self, resource: Resource, namespace: str, revision: int) -> bool:
        """Whether objects of a namespace, or with "" of any, may have been deleted unnamed before a revision."""
        return self._purges.get((resource, namespace), inf) < revision

    def _find_indirect_deletion(self, resource: Resource, key: Key) -> float:
        """Return when the first request began that may have deleted an object without naming it."""
        collection = Key(key.namespace, "")
        targets = [(resource, collection)]
        if resource == ENDPOINTS:
            targets += [(SERVICES, key), (SERVICES, collection)]
        return min(self._deletions.get(target, inf) for target in targets)

    def _may_be_deleted(self, resource: Resource, key: Key) -> bool:
        mention = self.objects[resource].get(key)
        if (mention and mention.is_deleted) or self._find_indirect_deletion(resource, key) < inf:
            return True
        return resource == ENDPOINTS and self._may_be_deleted(SERVICES, key)  # The API server deletes both.

    def _take_purge(self, call: Call) -> None:
        before = max((revision for ended, revision in self._reached if ended < call.began), default=0)
        for scope in (call.key.namespace, ""):
            self._purges.setdefault((call.resource, scope), before)

    def _take(self, call: Call) -> None:
        if call.method != "GET":
            self.written.add((call.resource, call.key.namespace))
        if call.method == "DELETE" and (call.resource == SERVICES or not call.key.name):
            self._deletions.setdefault((call.resource, call.key), call.began)
        if not call.key.name:
            if call.method == "POST":
                self.unnamed.add((call.resource, call.key.namespace))
            elif call.method == "DELETE":
                self._take_purge(call)
            return
        if revision := read_revision(call.response):
            self._reached.append((call.ended, revision))
        mention = self.objects[call.resource].setdefault(call.key, Mention(call))
        if call.began < mention.first.began:  # A pod's binding may end before its creation does.
            mention.first = call
        response = call.response or {"metadata": {}}
        metadata = response["metadata"]
        if mention.first is call and mention.is_created:
            # Most objects of a long log are created in it, and their content would fill the memory.
            mention.first = replace(call, body=None, response={"metadata": {"resourceVersion": metadata.get("resourceVersion")}})
        mention.is_deleted |= is_deletion(call) or "deletionTimestamp" in metadata
        if uid := metadata.get("uid"):
            mention.uid = mention.uid or str(uid)
            mention.is_shown |= response.get("kind") not in PARTS
            self.uids.add(str(uid))
        if isinstance(owners := metadata.get("ownerReferences"), list):
            self.uids.update(str(at(owner, "uid")) for owner in owners)
        if node := at(response, "spec", "nodeName") or at(call.body, "target", "name"):
            self.nodes.add(str(node))
