"""The state and the helpers that the readers of all log formats share.

An audit log and a client's log have different syntax, but a list response or an error status means the same in both. These
functions turn such parts of the Kubernetes API into facts (facts.py). `Context` holds what readers accumulate across files,
such as clocks and watch streams, and `SortedFacts` receives their facts.
"""

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from heapq import merge
from itertools import chain
from operator import attrgetter
from typing import NamedTuple
from urllib.parse import parse_qsl

import msgspec
from msgspec import Raw

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import (
    FOUND,
    Exchange,
    Fact,
    Listing,
    Malformed,
    Outcome,
    Request,
    Scope,
    Sighting,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Document, Fields, decode_document, parse_resource_version
from kubeproof.conformance.systems.kubernetes.logs.facts.order import ExternalSorter
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes
from kubeproof.conformance.systems.kubernetes.logs.facts.providers import UNLOGGED_UPDATES
from kubeproof.conformance.systems.kubernetes.logs.facts.streams import Streams
from kubeproof.conformance.systems.kubernetes.logs.facts.trials import Trials

STORED_SUBRESOURCES = frozenset(
    {"", "status", "scale", "binding", "eviction", "finalize", "resize", "ephemeralcontainers", "approval"}
)
"""Requests to these read or write the object itself. Others, such as log and proxy, pass on the responses of other servers."""
OPAQUE = frozenset({"configmaps", "secrets"})
"""Audit policies omit the bodies of these resources, which are confidential."""


Target = tuple[str, str, str, str, str]
"""The verb, resource, subresource and namespace of a request, by which a webhook selects it, and its manner.

That is empty for a write that is stored. Other requests may need fewer webhooks, or no KMS plugin.
"""


class ServerError(NamedTuple):
    """A response with a status of 500 or more."""

    time: float
    place: int
    message: str


def _append_thinned(lines: list[ServerError], line: ServerError) -> None:
    if not lines or abs(line.time - lines[-1].time) >= 1:
        lines.append(line)


@dataclass(slots=True)
class Audited:
    """The resources of which audit logs have writes with and without bodies, and whether a simulation has written them."""

    with_bodies: set[str] = field(default_factory=set)
    without_bodies: set[str] = field(default_factory=set)
    requested: set[str] = field(default_factory=set)
    """The resources with any request, which the policy therefore does not omit."""
    reported: set[str] = field(default_factory=set)
    """The resources whose status is written by others than the built-in controllers, such as kubelets."""
    client_lists: dict[str, float] = field(default_factory=dict)
    """By resource, when a client has last listed it, as for a snapshot."""
    has_reads: bool = False
    has_listed_policies: bool | None = None
    """Whether a snapshot has a MutatingAdmissionPolicy, or None if none lists them."""
    unserved: set[tuple[str, str]] = field(default_factory=set)
    """The resources and API versions of which a list has got NotFound."""
    has_full_recording: bool = False
    """Whether a recorded watch beside the logs has all fields."""
    is_simulated: bool = False
    provider: str = ""
    """The provider of the managed cluster whose export the logs are."""
    has_controllers: bool = False
    """Whether they have a write of the controller manager or the scheduler."""
    controller_writes: int = 0
    """How many such writes are kept for the comparison with the reference."""
    has_routine: bool = False
    """Whether they have any of a cluster's constant traffic: reads, rejections, tokens, reviews, Leases or Events."""
    has_trimmed_requests: bool = False
    """Whether a sent object lacks its spec. Patches may then lack theirs, too, which they do not show."""
    live_nodes: set[str] = field(default_factory=set)
    """The nodes that have renewed their Leases."""
    listed_at: dict[str, int] = field(default_factory=dict)
    """By uid, the last revision at which a snapshot has an object."""
    unchanged: dict[str, float] = field(default_factory=dict)
    """As in `Filter`."""
    is_test: bool = False
    """Whether the clients of a test have written them: with one clock, and with every write to the objects that they create."""
    trials: Trials = field(default_factory=Trials)
    last_accepted: dict[Target, float] = field(default_factory=dict)
    """When the last accepted write, dry run or list of each kind has ended."""
    refusals: dict[tuple[str, Target], list[ServerError]] = field(default_factory=dict)
    """The requests that have failed for the lack of a webhook or a KMS plugin, by its name. At most one is kept in a second."""
    server_errors: list[ServerError] = field(default_factory=list)
    """Writes and reads of Leases that have got a status of 500 or more, at most one in a second."""

    def note_server_error(self, line: ServerError) -> None:
        """Record that a server has failed to answer a request."""
        _append_thinned(self.server_errors, line)

    def note_refusal(self, dependency: str, target: Target, line: ServerError) -> None:
        """Record that a server has refused a request, because it cannot call a dependency."""
        _append_thinned(self.refusals.setdefault((dependency, target), []), line)

    def note_accepted(self, target: Target, time: float) -> None:
        """Record that a server has accepted a request."""
        self.last_accepted[target] = max(time, self.last_accepted.get(target, time))

    def note_client_list(self, plural: str, time: float) -> None:
        """Record that a client has listed a resource."""
        self.client_lists[plural] = max(time, self.client_lists.get(plural, time))

    @property
    def unlogged_updates(self) -> frozenset[tuple[str, str]]:
        """As in `Filter`."""
        return UNLOGGED_UPDATES if self.provider else frozenset()

    @property
    def has_all_kinds(self) -> bool:
        """Whether a kind without logged writes has had none. Providers omit no kind, and a filter would drop Leases first."""
        return bool(self.provider) and "leases" in self.requested


class Context(NamedTuple):
    """The state that readers add to, in addition to the facts that they return."""

    clocks: Clocks
    streams: Streams
    processes: Processes
    renewals: ExternalSorter[Outcome]
    """The accepted updates of Leases by electors."""
    audited: Audited
    exchanges: ExternalSorter[Exchange]


class SortedFacts(NamedTuple):
    """The facts of all logs: those with versions, the responses without one, and the renewals of the Context.

    The successful gets of OPAQUE resources are kept apart in `opaque_reads`. They can be most of a log, and can contradict only a
    version, a list or a watch. Whether there is one is known only when all files are read.
    """

    versioned: ExternalSorter[Sighting | Listing]
    timed: ExternalSorter[Outcome]
    renewals: ExternalSorter[Outcome]
    opaque_reads: ExternalSorter[Outcome]
    versioned_resources: set[str]

    def add(self, found: Sequence[Fact]) -> None:
        """Add the facts that a reader has returned."""
        versioned = []
        timed = []
        opaque_reads = []
        for fact in found:
            if not isinstance(fact, Outcome):
                versioned.append(fact)
                self.versioned_resources.add(fact.resource)
            elif fact.result == FOUND and fact.resource in OPAQUE:
                opaque_reads.append(fact)
            else:
                timed.append(fact)
        self.versioned.add(versioned)
        self.timed.add(timed)
        self.opaque_reads.add(opaque_reads)

    def take_outcomes(self, *, has_watches: bool) -> Iterable[Outcome]:
        """Return the responses without a version that could matter, in the order of their ends, and then of their lines."""
        timed = chain.from_iterable(self.timed)
        if not has_watches and OPAQUE.isdisjoint(self.versioned_resources):
            return timed
        return merge(timed, chain.from_iterable(self.opaque_reads), key=attrgetter("ended", "request.place"))


def decode_field(where: str, content: bytes, place: int) -> Document:
    """Decode the field `where` of a line as a Document. Raise Malformed, with the path of the wrong value."""
    try:
        return decode_document(content)
    except msgspec.ValidationError as error:
        problem, _, path = str(error).partition(" - at `$")
        raise Malformed(place, f"{where}{path.removesuffix('`')}: {problem[0].lower()}{problem[1:]}") from None


def get_form(document: Document) -> str:
    """Return the form of an object, or of the items of a list: PARTIAL, or else its apiVersion."""
    return facts.PARTIAL if document.kind.startswith("PartialObjectMetadata") or document.lacks("spec") else document.api_version


def parse_query_options(uri: str) -> dict[str, str]:
    """Return the query parameters of a request."""
    return dict(parse_qsl(uri.partition("?")[2])) if "?" in uri else {}


def is_dry_run(uri: str) -> bool:
    """Whether a request asks that nothing is stored."""
    return "dryRun=" in uri and "dryRun" in parse_query_options(uri)


class _Row(Fields, frozen=True):
    object: Raw = Raw(b"null")


_decode_items = msgspec.json.Decoder(list[Raw] | None).decode
_decode_rows = msgspec.json.Decoder(list[_Row] | None).decode


def read_list_items(raw: Raw, resource: str, place: int, form: str = "") -> list[Sighting]:
    """Return a sighting for each item of a list."""
    return _make_sightings((_decode_items(raw) if raw else None) or (), resource, place, form)


def read_rows(table: Document, resource: str, place: int) -> tuple[list[Sighting], int]:
    """Return the objects in a Table, and the number of its rows. With includeObject=None, rows have no objects."""
    rows = (_decode_rows(table.rows) if table.rows else None) or ()
    return _make_sightings([row.object for row in rows if bytes(row.object) != b"null"], resource, place, ""), len(rows)


def _make_sightings(items: Sequence[Raw], resource: str, place: int, form: str) -> list[Sighting]:
    sightings = []
    for index, item in enumerate(items):
        content = bytes(item)
        document = decode_field(f"items[{index}]", content, place)
        metadata = document.metadata
        at = parse_resource_version(metadata.resource_version)
        name = f"{metadata.namespace}/{metadata.name}"
        if at:
            sightings.append(
                Sighting(at, place, facts.LIST, facts.PRESENT, resource, name, metadata.uid, content, form or get_form(document))
            )
    return sightings


def attach_items(listing: Listing, items: Sequence[Sighting]) -> list[Listing | Sighting]:
    """Link a list with its items, each of which was still the latest version at the list's revision. Return all their facts."""
    listing.items = [(item.name, item.at) for item in items]
    for item in items:
        item.until = listing.at
        item.request = listing.request
    return [listing, *items]


def make_listing(request: Request, resource: str, namespace: str, options: dict[str, str]) -> Listing:
    """Return a Listing with the revisions that its options allow (Kubernetes, "API concepts: semantics for get and list")."""
    scope = Scope(namespace, options.get("labelSelector", ""), options.get("fieldSelector", ""))
    wanted = parse_resource_version(options.get("resourceVersion", ""))
    match = options.get("resourceVersionMatch")
    is_latest = "resourceVersion" not in options and "continue" not in options
    # The list of one name reads a single key, and ignores its limit (k8s.io/apiserver, storage.ValidateListOptions).
    is_paged = options.get("limit", "0") != "0" and not re.search(r"(^|,)metadata\.name=", scope.fields)
    is_exact = match == "Exact" or (match is None and is_paged)
    newest = wanted if is_exact else 0
    return Listing(request.at, request.place, resource, None, scope, request if is_latest else None, wanted, newest)


def classify_failure(verb: str, code: int, reason: str, message: str, name: str) -> str:
    """Return what an error response says about an object, as the result of an Outcome. `name` has no namespace."""
    if not 400 <= code < 500 or code in (408, 499):  # the write may have been committed after the timeout
        return facts.UNKNOWN
    # Errors about the namespace, a quota or a resource that is not served have the same codes, and other messages.
    is_about_it = not message or f'"{name}"' in message
    if code == 404 and is_about_it and verb != "create":
        return facts.NOT_FOUND
    if code == 409 and is_about_it and verb == "create" and reason in ("AlreadyExists", ""):
        return facts.EXISTS
    if code == 409 and is_about_it and (not message or "the object has been modified" in message):
        return facts.CONFLICT
    # A deletion that drops the last finalizer fails with an empty precondition, whichever version it has named (Store.Delete).
    if code == 409 and is_about_it and verb == "delete" and "precondition" in message and "precondition: ," not in message:
        return facts.CONFLICT
    return facts.REJECTED


def read_failure_at_version(request: Request, resource: str, name: str, version: str, code: int, message: str) -> list[Outcome]:
    """Return what the error of a get or a list with a resourceVersion says. With version 0, any old state may have caused it."""
    request.expected = parse_resource_version(version)
    short_name = name.partition("/")[2]
    if not request.expected:
        return []
    if "Too large resource version" in message:
        result = facts.TOO_LARGE
    elif code == 500 and "future revision" in message:
        result = facts.FUTURE_REVISION
    elif code == 410:
        result = facts.EXPIRED
    elif request.verb == "get" and classify_failure("get", code, "", message, short_name) == facts.NOT_FOUND:
        result = facts.NOT_FOUND_SINCE
    else:
        return []
    return [Outcome(request.ended, request, result, resource, name)]
