"""Turns the events of a Kubernetes audit log into facts (https://kubernetes.io/docs/tasks/debug/debug-cluster/audit/).

Each line is an audit.k8s.io/v1 Event. Only completed requests for stored objects matter. A response with an object becomes a
`Sighting` of that version, a list becomes a `Listing`, and a response without a resourceVersion (an error, a binding, or a body
that the audit policy omits) becomes an `Outcome`. On the way, the reader notes who takes part in leader elections, and compares
each write with its response.

sources.py calls `AuditReader` for each line, so this is the hot path of the log checker: it decodes as little as it can.

Times are in UTC with microseconds. `objectRef.resourceVersion` is the version that the client has sent, and that of
`responseObject` is the new one. `requestObject` has the preconditions of patches and deletions, and the node of a binding
(`target.name`). An event without bodies still says that its object existed, or did not, and who has written it.
"""

import re
from collections.abc import Callable, Sequence
from datetime import datetime
from zlib import crc32

import msgspec
from msgspec import Raw, field

from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.bodies import (
    NO_BODY,
    NOTHING_SENT,
    Body,
    Sent,
    has_finalizers_in_spec,
    parse_body,
    read_deleted_uid,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.effects import find_loss, is_mutated
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Admission, Exchange, Fact, Outcome, Page, Request, Sighting
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import (
    EVENTS,
    KINDS,
    NODE_LEASES,
    Document,
    Fields,
    decode_lease,
    list_encoded_parts,
    parse_resource_version,
    qualify_resource,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import (
    STORED_SUBRESOURCES,
    Context,
    ServerError,
    attach_items,
    classify_failure,
    decode_field,
    get_form,
    is_dry_run,
    make_listing,
    parse_query_options,
    read_failure_at_version,
    read_list_items,
    read_rows,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.cloud_senders import identify_cloud_controller
from kubeproof.conformance.systems.kubernetes.logs.readers.dependencies import name_dependency
from kubeproof.conformance.systems.kubernetes.logs.readers.heartbeats import read_heartbeat
from kubeproof.conformance.systems.kubernetes.logs.readers.servers import Servers
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

IRRELEVANT = re.compile(
    rb'\{"kind":"Event","apiVersion":"audit.k8s.io/v1","level":"Metadata","auditID":"[^"]*+","stage":"[^"]*+","requestURI":"'
    rb'(?!/(?:api|apis/[^/"]*+)/\w++/\w++(?:\?limit=500)?")'  # The lists of a snapshot show which kinds the policy logs.
    rb'(?:[^"]*+","verb":"(?:watch|list)"|/(?:api/v1|apis/events.k8s.io/v1)/namespaces/[^/"]*+/events[/?"])'
)
"""Matches the start of the many events that say nothing about any version, so that they need not be decoded."""
NO_TIMES = "expected requestReceivedTimestamp and stageTimestamp: export whole events, as API servers have logged since 1.9"
VERBS = frozenset({"get", "list", "create", "update", "patch", "delete", "deletecollection"})
NOT_STORED = frozenset({"authentication.k8s.io", "authorization.k8s.io"})
GRACEFUL = frozenset({"pods", "customresourcedefinitions"})
"""A deletion only marks these, even without a finalizer."""
COMPARED_SUBRESOURCES = frozenset({"", "status", "scale"})
"""Others write only some fields of what they are sent."""
MAX_CACHED_READS = 200
"""The decoded responses to the latest gets of this many objects are cached."""
BUILT_IN = frozenset({CONTROLLER_MANAGER, SCHEDULER})
DEFAULT_POLICIES = {"jobs": "Orphan", "replicationcontrollers": "Orphan"}


class _Reference(Fields, frozen=True):
    resource: str = ""
    namespace: str = ""
    name: str = ""
    uid: str = ""
    api_group: str = ""
    api_version: str = ""
    resource_version: str = ""
    subresource: str = ""


class _Status(Fields, frozen=True):
    message: str = ""
    reason: str = ""
    code: int = 0


class _Annotations(Fields, frozen=True):
    token: str = field(default="", name="authentication.kubernetes.io/issued-credential-id")


class _ScaleSpec(Fields, frozen=True):
    replicas: int = 0


class _Scale(Fields, frozen=True):
    spec: _ScaleSpec = _ScaleSpec()


class AuditEvent(Fields, frozen=True):
    """The fields that are read, in the order in which Kubernetes writes them, which is the fastest to decode."""

    stage: str
    verb: str
    uri: str = field(default="", name="requestURI")
    user: Raw = NO_BODY
    addresses: Raw = field(default=NO_BODY, name="sourceIPs")
    user_agent: str = ""
    object_ref: _Reference | None = None
    response_status: _Status | None = None
    request_object: Raw = NO_BODY
    response_object: Raw = NO_BODY
    request_received_timestamp: datetime | None = None
    stage_timestamp: datetime | None = None
    annotations: Raw = NO_BODY


_decode_scale = msgspec.json.Decoder(_Scale).decode
_NO_DOCUMENT = Document()
_decode_annotations = msgspec.json.Decoder(_Annotations | None).decode


class AuditReader:
    """Reads the log of one API server, or those of several, one after the other or mixed."""

    type = AuditEvent
    signature = Signature(("auditID", "stage"), ("requestURI", "verb", "stage"))
    decode = msgspec.json.Decoder(AuditEvent).decode
    is_skipped = IRRELEVANT.match

    def __init__(self, context: Context, servers: Servers | None = None) -> None:
        self._processes = context.processes
        self._renewals = context.renewals
        self._audited = context.audited
        self._exchanges = context.exchanges
        self.servers = servers or Servers(context.clocks, context.processes)
        self._reads: dict[str, tuple[bytes, Document]] = {}

    def read_facts(self, place: int, event: AuditEvent) -> Sequence[Fact]:
        """Return the facts in one audit event."""
        reference = event.object_ref
        status = event.response_status
        verb = event.verb
        if reference is None or status is None or verb not in VERBS or reference.resource == EVENTS:
            self.note_routine()
            return ()
        if verb in ("get", "list"):
            self._audited.has_reads = self._audited.has_routine = True
        elif status.code >= 300 or reference.resource == "leases" or reference.subresource == "token":
            self._audited.has_routine = True
        if not reference.api_group and event.uri.startswith("/apis/"):  # An absent group need not be the core one.
            reference = msgspec.structs.replace(reference, api_group=event.uri.split("/")[2])
        if event.stage != "ResponseComplete" or reference.api_group in NOT_STORED:
            self.note_routine()
            return ()
        if event.request_received_timestamp is None or event.stage_timestamp is None:
            raise facts.Malformed(place, NO_TIMES)

        ended = event.stage_timestamp.timestamp()
        servers = self.servers
        servers.pass_time(ended)
        sender = bytes(event.user), bytes(event.addresses), event.user_agent
        actor, name = servers.actors.get(sender) or servers.add_actor(sender)
        if reference.subresource not in STORED_SUBRESOURCES:
            if reference.subresource == "token" and event.annotations and (noted := _decode_annotations(event.annotations)):
                self._processes.note_token(noted.token, actor)
            return ()
        began = event.request_received_timestamp.timestamp()
        if began > ended:  # the clock was set back
            began, ended = ended, began
        request = Request(0, place, began, ended, servers.number, verb, actor, 0, "", False, name, reference.subresource)
        resource = qualify_resource(reference.resource, reference.api_group)
        if not reference.subresource:
            self._audited.requested.add(reference.resource)
        is_election = resource == "leases" and reference.namespace != NODE_LEASES
        if is_election and verb == "get":
            self._note_lease(event, reference, request)
        if verb == "get" and status.code == 200 and not event.response_object:  # polls.py repeats what this does.
            return _read_existence(event, reference, request, resource)
        if verb != "list" and (resource != "leases" or verb == "delete"):
            self._keep_exchange(event, reference, request, status.code)

        is_write = verb not in ("get", "list")
        manner = _find_manner(event, reference)
        target = "update" if verb == "patch" else verb, resource, reference.subresource, reference.namespace, manner
        if not 200 <= status.code < 300:
            if status.code >= 500 and (dependency := name_dependency(status.message)):
                self._audited.note_refusal(dependency, target, ServerError(ended, place, status.message))
            elif status.code >= 500 and (is_election or (is_write and "webhook" not in status.message)):
                self._audited.note_server_error(ServerError(ended, place, status.message))
            if verb == "list" and status.code == 404:
                self._audited.unserved.add((reference.resource, reference.api_version))
            return _read_failure(event, reference, status, request, resource)
        if verb != "get":  # Another object may need neither a conversion nor another key.
            self._audited.note_accepted(target, ended)
        may_be_heartbeat = resource == "leases" and not is_election and verb == "update" and status.code == 200
        if resource == "leases" and not is_election and verb in ("update", "patch"):
            self._audited.live_nodes.add(reference.name)
        if may_be_heartbeat and (heartbeat := _try_heartbeat(event, reference, request)):
            self._audited.with_bodies.add(resource)
            return (heartbeat,)
        content, response = self._decode_read(event, place) if verb == "get" else _decode_response(event, place)
        is_trimmed = response.lacks("spec") or (reference.subresource == "status" and response.lacks("status"))
        if is_trimmed and not self._audited.is_test:
            event = _drop_objects(event)
            content, response = _decode_response(event, place)
        request.at = parse_resource_version(response.metadata.resource_version)
        if reference.subresource == "scale" and content:
            request.replicas = _decode_scale(content).spec.replicas
        if verb == "get":
            return _read_get(event, reference, request, resource, response, content)
        if verb == "list":
            if self._processes.actors[actor].is_client:
                self._audited.note_client_list(reference.resource, ended)
            return _read_list(event, reference, request, resource, response)

        # The request is an accepted write. The body of a plain create is an object, like that of an update.
        is_plain = verb == "create" and not reference.subresource and resource != "bindings"
        body = parse_body(event.request_object, "update" if is_plain else verb)
        if verb != "patch" and type(body.sent) is Sent and body.sent.kind and not body.sent.spec:
            self._audited.has_trimmed_requests |= "spec" in list_encoded_parts(response.api_version, response.kind)
        if body.dry_run or ("dryRun=" in event.uri and is_dry_run(event.uri)):
            return (_read_dry_run(event, reference, request, resource, response, body),)
        if verb == "deletecollection":
            return _read_delete_collection(event, reference, request, resource, response, body)
        if verb == "delete" or reference.subresource == "eviction":
            request.options = bytes(event.request_object)
        if resource == "pods" and verb in ("update", "patch") and not reference.subresource:
            request.names_node = b'nodeName"' in bytes(event.request_object)
        if is_mutated(annotations := bytes(event.annotations)):
            request.admission = Admission(bytes(event.request_object), annotations)
        may_be_early = verb == "delete" and reference.resource in self._audited.trials.early_deletions
        if may_be_early and _classify_deletion(response) == facts.DELETED:
            request.at = 0
        found = _read_write(reference, request, resource, response, content, body, status.code)
        if body.sent is not None and reference.subresource in COMPARED_SUBRESOURCES:
            _compare(event, found[0], body, response)
        if content and content != b"null":
            self._audited.with_bodies.add(resource)
        else:
            self._audited.without_bodies.add(resource)
        if is_election and verb != "delete":
            self._note_renewal(event, reference, request, content, response.metadata.name or reference.name)
        return found

    def note_routine(self) -> None:
        """Record a line that says nothing about any version, such as a watch or a write of an Event."""
        self._audited.has_routine = True

    def _keep_exchange(self, event: AuditEvent, reference: _Reference, request: Request, code: int) -> None:
        """Keep a write of a built-in controller, or a request that shows what such a controller may have seen."""
        actor = self._processes.actors[request.actor]
        cloud_controller = identify_cloud_controller(actor.user, event.user_agent)
        is_built_in = actor.product in BUILT_IN or bool(cloud_controller)
        if request.verb == "get":
            # Kubelets read their nodes all the time from the API server's cache, which may be stale.
            is_current = reference.resource in KINDS and "resourceVersion=" not in event.uri
            if code != 200 or not event.response_object or not (is_built_in or is_current or reference.resource == "pods"):
                return
        elif is_built_in:
            self._audited.has_controllers = True
        elif 300 <= code < 500:
            return
        elif reference.subresource == "status":
            self._audited.reported.add(reference.resource)
        sent = bytes(event.request_object)
        has_options = request.verb.startswith("delete") or reference.subresource == "eviction"
        if is_dry_run(event.uri) or (has_options and b'"dryRun"' in sent):
            return
        was_mutated = request.verb != "get" and is_mutated(bytes(event.annotations))
        if was_mutated and not event.response_object:
            sent = b""  # It does not tell what was stored.
        version = reference.api_version or "v1"
        exchange = Exchange(
            request.ended,
            request,
            f"/apis/{reference.api_group}/{version}" if reference.api_group else f"/api/{version}",
            reference.resource,
            reference.namespace,
            reference.name,
            code,
            sent,
            bytes(event.response_object),
            event.user_agent if is_built_in else "",
            bytes(event.user) if is_built_in else b"",
            cloud_controller,
            was_mutated,
        )
        self._exchanges.add((exchange,))
        if is_built_in and request.verb != "get":
            self._audited.controller_writes += 1

    def _decode_read(self, event: AuditEvent, place: int) -> tuple[bytes, Document]:
        """Decode the response to a get, with a cache: kubelets and standbys get the same version again and again."""
        known = self._reads.get(event.uri)
        if known is None or Raw(known[0]) != event.response_object:
            if len(self._reads) > MAX_CACHED_READS:
                self._reads.clear()
            known = self._reads[event.uri] = _decode_response(event, place)
        return known

    def _note_renewal(self, event: AuditEvent, reference: _Reference, request: Request, content: bytes, name: str) -> None:
        """Record a write to the Lease of an election: who claims to hold it, and when it was renewed."""
        if request.at:
            spec = decode_lease(content).spec
            is_counted = spec.lease_transitions is not None and request.verb != "patch"
            if spec.holder_identity and (is_counted or _is_elector(event)):
                self._note_lease(event, reference, request, spec.holder_identity, name)
        if _is_elector(event) and name:
            lease = f"{reference.namespace}/{name}"
            self._renewals.add((Outcome(request.ended, request, facts.ACCEPTED, "leases", lease),))
            if not request.at:
                self._processes.without_bodies.add(lease)
                self._note_lease(event, reference, request, self._processes.make_identity(request.actor))

    def _note_lease(self, event: AuditEvent, reference: _Reference, request: Request, holder: str = "", name: str = "") -> None:
        lease = f"{reference.namespace}/{name or reference.name}"
        self._processes.note_lease(lease, request.actor, request.ended, is_elector=_is_elector(event), holder=holder)


Observer = Callable[[int, AuditEvent], None]


class ObservedAuditReader(AuditReader):
    """Skips no event, and also passes each to an observer, with its place."""

    is_skipped = re.compile(rb"(?!)").match

    def __init__(self, context: Context, observe: Observer) -> None:
        super().__init__(context)
        self._observe = observe

    def read_facts(self, place: int, event: AuditEvent) -> Sequence[Fact]:
        found = super().read_facts(place, event)
        self._observe(place, event)
        return found


def _decode_response(event: AuditEvent, place: int) -> tuple[bytes, Document]:
    content = bytes(event.response_object)
    return content, decode_field("responseObject", content, place) if content and content != b"null" else _NO_DOCUMENT


def _drop_objects(event: AuditEvent) -> AuditEvent:
    """Return an event as at the level Metadata. What has trimmed its response may have trimmed a sent object or patch, too."""
    options = event.request_object if event.verb == "delete" else NO_BODY
    return msgspec.structs.replace(event, request_object=options, response_object=NO_BODY)


def _try_heartbeat(event: AuditEvent, reference: _Reference, request: Request) -> Sighting | None:
    if reference.subresource or "dryRun=" in event.uri:
        return None
    return read_heartbeat(request, reference.name, reference.resource_version, event.request_object, event.response_object)


def _is_elector(event: AuditEvent) -> bool:
    """Whether a request is from the elector of client-go or controller-runtime, which say so in their user agent."""
    return "leader-election" in event.user_agent


def _format_name(reference: _Reference, resource: str) -> str:
    """Return NAMESPACE/NAME. Audit events give a Namespace its own name as its namespace, which is dropped."""
    return f"{'' if resource == 'namespaces' else reference.namespace}/{reference.name}"


def _read_failure(event: AuditEvent, reference: _Reference, status: _Status, request: Request, resource: str) -> Sequence[Fact]:
    """Return the Outcome of a failed request, if it says something about one object."""
    verb = request.verb
    subresource = reference.subresource
    result = classify_failure(
        "post" if subresource and verb == "create" else verb, status.code, status.reason, status.message, reference.name
    )
    if verb == "deletecollection" and status.code == 409:  # It may have deleted other objects before the conflict.
        result = facts.UNKNOWN
    if result == facts.UNKNOWN and not reference.name and verb in ("create", "deletecollection"):
        return (Outcome(request.ended, request, result, resource, _format_name(reference, resource)),)
    if (
        result == facts.NOT_FOUND
        and reference.api_group
        and not status.reason
        and b"NotFound" not in bytes(event.response_object)
    ):
        return ()  # an API version that is not served gets a 404 without a Status
    name = _format_name(reference, resource)
    if verb in ("get", "list") and (version := parse_query_options(event.uri).get("resourceVersion")):
        return read_failure_at_version(request, resource, name, version, status.code, status.message)
    if not reference.name or verb in ("list", "deletecollection"):
        return ()
    if verb == "get":
        return (Outcome(request.ended, request, result, resource, name),) if result == facts.NOT_FOUND else ()
    try:
        body = parse_body(event.request_object, verb)
    except msgspec.ValidationError:  # which may be why it was rejected
        return ()
    if body.dry_run or is_dry_run(event.uri):
        return ()
    _note_preconditions(request, reference, body)
    sent = bytes(event.request_object)
    return (Outcome(request.ended, request, result, resource, name, "", body.target, subresource, sent),)


def _note_preconditions(request: Request, reference: _Reference, body: Body) -> None:
    request.expected = parse_resource_version(body.version)
    request.expected_uid = body.uid
    if request.verb == "update" and reference.resource_version != body.version:
        # The reference repeats the metadata that was sent, at every level of the policy.
        request.expected = min(filter(None, (request.expected, parse_resource_version(reference.resource_version))), default=0)


def _make_sighting(source: str, change: int, request: Request, resource: str, response: Document, content: bytes) -> Sighting:
    metadata = response.metadata
    kind = response.kind
    name = f"{metadata.namespace}/{metadata.name}"
    form = facts.PARTIAL if kind == "PartialObjectMetadata" else response.api_version
    sighting = Sighting(request.at, request.place, source, change, resource, name, metadata.uid, content, form, request)
    if metadata.generation:
        sighting.spec = crc32(response.spec)
    if kind == "Scale":
        sighting.content = b""
        sighting.loss = ()
    return sighting


def _add_requested_object(sighting: Sighting, reference: _Reference) -> Sequence[Sighting]:
    """Return a sighting, and if it is of another object than the requested one, a second that gives that the same version."""
    if sighting.name == f"{reference.namespace}/{reference.name}" or not reference.name:
        return (sighting,)
    if (name := _format_name(reference, sighting.resource)) == sighting.name:
        return (sighting,)
    return sighting, Sighting(sighting.at, sighting.place, facts.GET, facts.PRESENT, sighting.resource, name)


def _read_existence(event: AuditEvent, reference: _Reference, request: Request, resource: str) -> Sequence[Fact]:
    """Return what a successful get says without a version: that the object exists, unless the read may be stale."""
    if not reference.name or ("?" in event.uri and "resourceVersion" in parse_query_options(event.uri)):
        return ()
    return (Outcome(request.ended, request, facts.FOUND, resource, _format_name(reference, resource)),)


def _read_get(
    event: AuditEvent, reference: _Reference, request: Request, resource: str, response: Document, content: bytes
) -> Sequence[Fact]:
    if not request.at:
        return _read_existence(event, reference, request, resource)
    sighting = _make_sighting(facts.GET, facts.PRESENT, request, resource, response, content)
    if response.kind == "Table":
        sighting.name = _format_name(reference, resource)
        sighting.content = b""
        rows, _ = read_rows(response, resource, request.place)
        if rows:
            sighting = msgspec.structs.replace(rows[0], source=facts.GET, request=request)
    if "resourceVersion=" in event.uri and (wanted := parse_query_options(event.uri).get("resourceVersion")):
        # Such a read may be stale. It proves only that the version was the latest at the requested revision.
        sighting.request = None
        sighting.until = parse_resource_version(wanted)
    return _add_requested_object(sighting, reference)


def _read_list(event: AuditEvent, reference: _Reference, request: Request, resource: str, response: Document) -> Sequence[Fact]:
    if not request.at:
        return ()
    options = parse_query_options(event.uri)
    listing = make_listing(request, resource, "" if resource == "namespaces" else reference.namespace, options)
    metadata = response.metadata
    if "continue" in options or metadata.continue_ or metadata.remaining_item_count:
        limit = parse_resource_version(options.get("limit", ""))
        token = options.get("continue", "")
        listing.page = Page(request.began, limit, token, metadata.continue_, metadata.remaining_item_count)
    if response.items:
        return attach_items(listing, read_list_items(response.items, resource, request.place, get_form(response)))
    if response.rows:
        items, count = read_rows(response, resource, request.place)
        if len(items) == count:
            return attach_items(listing, items)
        listing.count = None if listing.page else count
    return (listing,)


def _read_delete_collection(
    event: AuditEvent, reference: _Reference, request: Request, resource: str, response: Document, body: Body
) -> Sequence[Fact]:
    """Return the facts of a deletecollection, whose response has the objects as they were before their deletion."""
    items = read_list_items(response.items, resource, request.place, get_form(response))
    policy = (
        body.propagation
        or parse_query_options(event.uri).get("propagationPolicy")
        or DEFAULT_POLICIES.get(resource, "Background")
    )
    found: list[Fact] = [*items]
    request.at = 0
    if response.kind in ("", "Status") and not items:  # The audit policy omits the objects, or the server does.
        is_total = policy == "Background" and body is not NOTHING_SENT and not re.search("Selector=|limit=", event.uri)
        return (
            Outcome(request.ended, request, facts.EMPTIED if is_total else facts.UNKNOWN, resource, f"{reference.namespace}/"),
        )
    for item in items:
        has_finalizers = policy != "Background" or decode_field("items", item.content, item.place).metadata.finalizers
        result = facts.DELETING if has_finalizers or resource in GRACEFUL else facts.REMOVED
        found.append(Outcome(request.ended, request, result, resource, item.name, item.uid))
    return found


_PARTS_OF_LIST = ("labelSelector=", "fieldSelector=", "limit=")


def _find_manner(event: AuditEvent, reference: _Reference) -> str:
    """Return the last part of a Target. The version of a read decides about its conversion, and a cache decrypts nothing."""
    if event.verb in ("get", "list"):
        # A part of a list may lack the objects that cannot be read.
        parts = [word for word in event.uri.partition("?")[2].split("&") if word.startswith(_PARTS_OF_LIST)]
        return " ".join(["cached" if "resourceVersion=" in event.uri else "latest", reference.api_version, *sorted(parts)])
    return "dry run" if _may_be_dry_run(event, reference) else ""


def _may_be_dry_run(event: AuditEvent, reference: _Reference) -> bool:
    """Whether a write may have stored nothing. Only a deletion or an eviction has its options in the body."""
    has_options = event.verb.startswith("delete") or reference.subresource == "eviction"
    return is_dry_run(event.uri) or (has_options and b'"dryRun"' in bytes(event.request_object))


def _read_dry_run(
    event: AuditEvent, reference: _Reference, request: Request, resource: str, response: Document, body: Body
) -> Outcome:
    """Return a dry run as a rejected write, since it must change as little. That of a create has a UID which no object gets."""
    request.at = 0
    metadata = response.metadata
    if request.verb == "create" and not reference.subresource and metadata.name:
        name = f"{metadata.namespace}/{metadata.name}"
        uid = metadata.uid
    else:
        name = _format_name(reference, resource)
        uid = ""
    sent = bytes(event.request_object)
    return Outcome(request.ended, request, facts.REJECTED, resource, name, uid, body.target, reference.subresource, sent)


def _read_write(
    reference: _Reference, request: Request, resource: str, response: Document, content: bytes, body: Body, code: int
) -> Sequence[Fact]:
    """Return the facts of an accepted write: a Sighting if its response has a stored version, and otherwise an Outcome."""
    verb = request.verb
    metadata = response.metadata
    if verb == "create" and (reference.subresource or resource == "bindings"):
        if body.target:
            result = facts.BOUND
        elif body.is_eviction:
            result = facts.DELETING
        else:
            result = facts.ACCEPTED
        name = f"{reference.namespace}/{reference.name}"
        uid = body.uid or reference.uid
        request.at = 0
        request.expected = parse_resource_version(body.version)
        return (Outcome(request.ended, request, result, "pods", name, uid, body.target, reference.subresource or "binding"),)
    if verb == "create" or (code == 201 and request.at):
        change = facts.ADDED
        request.is_new = True
        request.brings_version = verb == "create" and parse_resource_version(body.version) > 0
    else:
        if body is not NOTHING_SENT or reference.resource_version:
            _note_preconditions(request, reference, body)
        if verb == "delete":
            change = _classify_deletion(response)
        elif metadata.deletion_timestamp and metadata.is_final and not has_finalizers_in_spec(resource, content):
            # The last finalizer is removed. The response has the old version with new content, which was never stored.
            request.at = 0
            return (Outcome(request.ended, request, facts.REMOVED, resource, _format_name(reference, resource), metadata.uid),)
        else:
            # A write has certainly changed something only if it has sent one resourceVersion, and got another.
            request.is_new = 0 != request.expected != request.at
            change = facts.MODIFIED if request.is_new else facts.PRESENT
    if not request.at:
        is_removed = verb == "delete" and bool(content) and change == facts.DELETED
        uid = metadata.uid or (read_deleted_uid(response.details) if is_removed else "")
        result = facts.REMOVED if is_removed else facts.ACCEPTED
        if verb == "delete" and not is_removed and body is not NOTHING_SENT:  # only the body tells that it is no dry run
            result = facts.DELETING
        return (Outcome(request.ended, request, result, resource, _format_name(reference, resource), uid),)
    sighting = _make_sighting(facts.WRITE, change, request, resource, response, content)
    return (sighting,) if verb == "create" else _add_requested_object(sighting, reference)


def _compare(event: AuditEvent, fact: Fact, body: Body, response: Document) -> None:
    """Note a sent value that the response lacks. Where that is not decided here, keep the body for the rules to compare later."""
    if type(fact) is Sighting and fact.request and response.kind != "Table":
        fact.loss = ()
        if event.verb == "patch" and not fact.request.subresource and not fact.request.admission:
            fact.patch = bytes(event.request_object)
        if event.verb != "patch" or fact.request.subresource != "status":  # kubelets' patches are many and large
            # A PartialObjectMetadata lacks even the fields that its resource always stores.
            resource = "" if fact.form == facts.PARTIAL else fact.resource
            loss = find_loss(body, response, resource, fact.request, event.annotations)
            if loss is None:
                return
            if loss.first is not None or not isinstance(loss.second, list):  # admission may add to an emptied list
                fact.loss = loss.texts
                return
        fact.sent = b"" if fact.request.admission else bytes(event.request_object)
    elif type(fact) is Outcome and not event.response_object and not fact.request.admission:
        fact.sent = bytes(event.request_object)


def _classify_deletion(response: Document) -> int:
    """Return whether the response to a deletion shows a removed object, one that is only marked, or possibly either."""
    metadata = response.metadata
    if metadata.deletion_timestamp is None:
        return facts.DELETED
    if not metadata.is_final:
        return facts.MODIFIED
    # Namespaces have no grace period, and further finalizers in their spec.
    return facts.DELETED if metadata.deletion_grace_period_seconds == 0 else facts.LEFT
