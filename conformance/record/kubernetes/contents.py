"""Lists all that some namespaces contain, as the namespace controller would before it lets one go."""

from collections.abc import Callable, Collection, Iterator
from typing import NamedTuple

from kubeproof.conformance.record.kubernetes.ownership import DERIVED
from kubeproof.conformance.run.results.features import NOT_IMPLEMENTED
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.client.requests import CORE, Resource, get

UNSERVED = (400, 404, *NOT_IMPLEMENTED)
"""With these statuses of a list, a server says that it has no such resource."""
ONLY_METADATA = {"Accept": "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io, application/json"}
FEW_NAMESPACES = 8
"""For more than these, one list of all namespaces replaces a list of each."""
ALIASES = ("/apis/events.k8s.io/",)
"""These have the same objects as the core group."""

Send = Callable[[Request], Response]


class Content(NamedTuple):
    """The objects of a namespace by their paths, the owners first, and the paths that could not be read."""

    objects: dict[str, Object]
    unread: list[str]


def read_contents(send: Send, namespaces: Collection[str]) -> dict[str, Content]:
    """Return the content of each namespace."""
    resources, unread = _discover(send)
    contents = {namespace: Content({}, [*unread]) for namespace in namespaces}
    for resource in sorted(resources, key=lambda each: DERIVED.index(each.plural) if each.plural in DERIVED else -1):
        everywhere = _list(send, resource.everywhere) if len(namespaces) > FEW_NAMESPACES else None
        for namespace, content in contents.items():
            found = _list(send, resource.path(namespace)) if everywhere is None else everywhere
            if found is None:
                content.unread.append(resource.path(namespace))
            for value in found or ():
                if at(value, "metadata", "namespace") == namespace:
                    content.objects[resource.path(namespace, at(value, "metadata", "name"))] = value
    return contents


def _list(send: Send, path: str) -> list[Object] | None:
    response = send(get(path)._replace(headers=ONLY_METADATA))
    if response.code in UNSERVED:
        return []
    if response.code != 200 or "items" not in response.body:
        return None
    return [value for value in items(response.body, "items") if at(value, "metadata", "name")]


def _discover(send: Send) -> tuple[list[Resource], list[str]]:
    """Return the namespaced resources, and the documents that could not be read. A partial server may have no discovery."""
    built_in = {f"/apis/{kind.api_version}" if kind.group else CORE for kind in KINDS if kind.version == "v1"}
    response = send(get("/apis"))
    unread = [] if response.code in (200, *UNSERVED) else ["/apis"]
    groups = [
        [f"/apis/{at(each, 'groupVersion')}" for each in items(group, "versions")] for group in items(response.body, "groups")
    ]
    if response.code != 200:
        groups = [[root] for root in sorted(built_in - {CORE})]
    resources = []
    for roots in ([CORE], *groups):
        plurals: dict[str, str] = {}
        for root in [root for root in roots if not root.startswith(ALIASES)]:  # The preferred version comes first.
            response = send(get(root))
            if response.code not in (200, *UNSERVED):
                unread.append(root)
            plurals = dict.fromkeys(_list_plurals(root, response), root) | plurals
        resources += [Resource(root, plural) for plural, root in plurals.items()]
    return resources, unread


def _list_plurals(root: str, response: Response) -> Iterator[str]:
    if response.code in UNSERVED or (response.code == 200 and "resources" not in response.body):
        yield from (
            kind.plural for kind in KINDS if kind.namespaced and root in (f"/api/{kind.api_version}", f"/apis/{kind.api_version}")
        )
    for entry in items(response.body, "resources"):
        # What cannot be deleted, such as the metrics of a pod, is not stored.
        if at(entry, "namespaced") and "/" not in str(at(entry, "name")) and {"list", "delete"} <= {*items(entry, "verbs")}:
            yield entry["name"]
