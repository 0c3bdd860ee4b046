"""What the audit logs say about each object, with which baseline.py tells how far a snapshot agrees with them."""

from collections import defaultdict, deque
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from math import inf

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.partial import Field
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call, read_revision
from kubeproof.conformance.systems.kubernetes.write_validation.changes import list_changed
from kubeproof.conformance.systems.kubernetes.write_validation.effects import PARTS, is_deletion
from kubeproof.conformance.systems.kubernetes.write_validation.knowledge import SELF_WRITTEN, is_creation, shows_object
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
    earliest: list[Call] = field(default_factory=list)
    """The calls that began before the first whole response had ended, if the object is older than the logs."""
    shown_at: float = inf
    first_write: Call | None = None
    reported: set[Field] = field(default_factory=set)
    """The fields that the writes of a status among them may change."""

    def keep_early(self, call: Call) -> None:
        """Add a call to the earliest, unless it only repeats one, as a heartbeat without a response does."""
        if self.is_created:
            return
        if call.method != "GET":
            self.first_write = self.first_write or call
        if call.began > self.shown_at:
            return
        if shows_object(call):
            self.shown_at = min(self.shown_at, call.ended)
        elif self.earliest and (call.method == "GET" or call.subresource == "status"):
            changed = list_changed(call)
            if changed <= self.reported:
                return
            self.reported |= changed
        self.earliest.append(call)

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
        self._failures: dict[tuple[Resource, Key], float] = {}
        """When the first write of an object began that may have been stored although it has failed."""
        self.unnamed: set[tuple[Resource, str]] = set()
        self._purges: dict[tuple[Resource, str], int] = {}
        """A revision from before the first deletion of each collection."""
        self._reached: deque[tuple[float, int]] = deque(maxlen=CONCURRENT)
        """The ends and the revisions of the last responses."""
        for call in calls:
            if call.is_accepted:
                self._take(call)
            elif call.code >= 500:
                self._failures.setdefault((call.resource, call.key), call.began)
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

    def has_all_earliest(self, resource: Resource, key: Key) -> bool:
        """Whether no request but its `earliest` can have changed an object before its first whole response."""
        shown_at = self.objects[resource][key].shown_at
        if min(self._find_indirect_deletion(resource, key), self._failures.get((resource, key), inf)) < shown_at:
            return False
        other_versions = [other for other in self.objects if other.plural == resource.plural and other != resource]
        return not any(key in self.objects[other] and (other, key.namespace) in self.written for other in other_versions)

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
        mention.keep_early(call)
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
        named = at(call.body, "metadata", "uid") or at(call.body, "preconditions", "uid")
        if named and not is_creation(call):  # A restored object may be sent with its uid from another cluster.
            self.uids.add(str(named))
        if isinstance(owners := metadata.get("ownerReferences"), list):
            self.uids.update(str(at(owner, "uid")) for owner in owners)
        if node := at(response, "spec", "nodeName") or at(call.body, "target", "name"):
            self.nodes.add(str(node))
