"""The tables of the forms of a get, a list and a watch (Kubernetes, "API concepts: resource versions").

A form is one meaning of resourceVersion together with one scope. The survey and the probes of a fault vary the meaning,
selectors.py gives each scope to the meanings that a server treats differently, and the load combines them at random.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.conform.apiserver.client import Address, Client, Request, Response
from kubeproof.conformance.conform.apiserver.resources import Resource
from kubeproof.conformance.conform.apiserver.writes import BLUE, COLOUR, HOME, RED
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import read_field
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.client.requests import Object

PAGES_MAX = 100
"""No list of the test has so many objects."""
_ANY = {"resourceVersion": "0"}
_GIVEN = {"resourceVersion": "{version}"}
_NOT_OLDER = {"resourceVersionMatch": "NotOlderThan"}
_EXACT = _GIVEN | {"resourceVersionMatch": "Exact"}
_PAGES = {"limit": "2"}
_BOOKMARKS = {"allowWatchBookmarks": "true"}
_STREAMING = _NOT_OLDER | _BOOKMARKS | {"sendInitialEvents": "true"}
_WITHOUT_WATCH_LIST = (400, 422)


class Scope(NamedTuple):
    """Which objects a list or a watch selects."""

    name: str = ""
    query: Mapping[str, str] = {}
    is_everywhere: bool = False


BY_NAME = Scope("by name", {"fieldSelector": "metadata.name={name}"})
SCOPES = (
    Scope("by a label", {"labelSelector": f"{COLOUR}={RED}"}),
    Scope("by a set of labels", {"labelSelector": f"{HOME},{COLOUR} notin ({BLUE})"}),
    BY_NAME,
    Scope("by another name", {"fieldSelector": "metadata.name!={name}"}),
    Scope("of all namespaces", {"labelSelector": f"{HOME}={{namespace}}"}, is_everywhere=True),
    Scope("by namespace", {"fieldSelector": "metadata.namespace={namespace}"}, is_everywhere=True),
)


def list_scopes(resource: Resource, objects: Sequence[Object]) -> list[Scope]:
    """Return the scopes of any resource, and two for each value that these objects have in a selectable field."""
    selectors = []
    for path in resource.selectable_fields:
        for text in dict.fromkeys(read_field(value, path) for value in objects):
            if text is not None and re.fullmatch(r"[\w./:-]*", text):  # The rules read no escapes.
                selectors += [f"{path}={text}", f"{path}!={text}"]
    return [*SCOPES, *(Scope(f"by {selector}", {"fieldSelector": selector}) for selector in selectors)]


class Read(NamedTuple):
    """A form of get, list or watch."""

    title: str
    verb: str
    query: Mapping[str, str] = {}
    declined_with: tuple[int, ...] = ()
    """The statuses with which a correct server may say that it does not offer this form."""
    scope: Scope = Scope()
    has_name_in_path: bool = False

    @property
    def name(self) -> str:
        return f"{self.title}, {self.scope.name}" if self.scope.name else self.title

    @property
    def takes_version(self) -> bool:
        return _GIVEN.items() <= self.query.items()

    def build(self, address: Address, version: int) -> Request:
        """Return the request for an object, or for a collection around it."""
        values = {"namespace": address.namespace, "name": address.name, "version": version}
        query = {key: text.format_map(values) for key, text in {**self.query, **self.scope.query}.items()}
        if self.scope.is_everywhere:
            return Request(self.verb, Address(address.resource), query)
        return Request(self.verb, address if self.has_name_in_path else address.collection, query)


PAGED_LIST = Read("list in pages", "list", _PAGES)
SELECTING_LISTS = (
    Read("list", "list"),
    Read("list of any version", "list", _ANY),
    Read("list at an exact version", "list", _EXACT),
    PAGED_LIST,
)
READS = (
    Read("get", "get", has_name_in_path=True),
    Read("get of any version", "get", _ANY, has_name_in_path=True),
    Read("get not older than a version", "get", _GIVEN, has_name_in_path=True),
    *SELECTING_LISTS,
    Read("list with a version", "list", _GIVEN),
    Read("list not older than a version", "list", _GIVEN | _NOT_OLDER),
    Read("list in pages of any version", "list", _PAGES | _ANY),
    Read("list in pages with a version", "list", _PAGES | _GIVEN),
    Read("list in pages not older than a version", "list", _PAGES | _GIVEN | _NOT_OLDER),
    Read("list in pages at an exact version", "list", _PAGES | _EXACT),
)
RESUMED_WATCH = Read("watch from a version with bookmarks", "watch", _GIVEN | _BOOKMARKS)
WATCH_BY_PATH = Read("watch by the deprecated path", "watch", _GIVEN, (403, 404, 405), has_name_in_path=True)
SELECTING_WATCHES = (
    RESUMED_WATCH,
    Read("watch from any version", "watch", _ANY),
    Read("streaming list", "watch", _STREAMING, _WITHOUT_WATCH_LIST),
)
WATCHES = (
    Read("watch", "watch"),
    Read("watch with bookmarks", "watch", _BOOKMARKS),
    Read("watch from any version with bookmarks", "watch", _ANY | _BOOKMARKS),
    Read("watch from a version", "watch", _GIVEN),
    *SELECTING_WATCHES,
    Read("streaming list of any version", "watch", _STREAMING | _ANY, _WITHOUT_WATCH_LIST),
    Read("streaming list not older than a version", "watch", _STREAMING | _GIVEN, _WITHOUT_WATCH_LIST),
    Read("watch without initial events", "watch", _NOT_OLDER | {"sendInitialEvents": "false"}, _WITHOUT_WATCH_LIST),
    WATCH_BY_PATH,
)
WATCHES_OF_NAMESPACE = (RESUMED_WATCH._replace(scope=BY_NAME), WATCH_BY_PATH)
"""The path of a Namespace looks like that of the objects in it, which has silenced its watches (kubernetes#125133)."""


def iter_pages(client: Client, request: Request, choose_server: Callable[[], str]) -> Iterator[Response]:
    """Yield the response to a read, and its further pages. Behind a load balancer, each may come from another server."""
    options = {key: value for key, value in request.query.items() if not key.startswith("resourceVersion")}
    for _ in range(PAGES_MAX):
        response = client.send(choose_server(), request)
        yield response
        token = at(response.body, "metadata", "continue")
        if not (response.is_success and token):
            return
        request = request._replace(query=options | {"continue": token})
