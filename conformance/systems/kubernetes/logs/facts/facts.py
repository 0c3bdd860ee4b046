"""The records that readers extract from log lines, and that the rest of the log checker works on.

Audit logs, watches, etcd's events and clients' logs all reduce to three kinds of fact:

- A `Sighting` is one observation of one version of an object, such as the response to an update, or a watch event.
- A `Listing` is the response to a list, with the names and versions of its items.
- An `Outcome` is a response without a resourceVersion, such as a 404 or an accepted binding.

The first two are checked in the order of their resourceVersion, `at`, which is the only order that all servers share. `place`
is a line number, counted over all files. Times are seconds since the epoch, on the clock with the number `clock` (clocks.py).
"""

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Lease

# The types of change that a sighting leaves possible, as bits. Sightings of one version must have a type in common.
ADDED = 1
MODIFIED = 2
DELETED = 4
PRESENT = ADDED | MODIFIED
LEFT = MODIFIED | DELETED
"""The object has left a watch: it was deleted, or the selector no longer matches it."""

# The sources of sightings.
WRITE = "write"
GET = "get"
LIST = "list"
WATCH = "watch"
ETCD = "etcd"

PARTIAL = "partial"
"""The form of a PartialObjectMetadata."""
REDUCED = "reduced"
"""The form of an object that has only the fields of reduction.py."""
NO_STREAM = -1
NO_ACTOR = 0


class Admission(Struct, array_like=True, gc=False):
    """The body of a request that a webhook has changed, and the annotations of its audit event, which say how."""

    sent: bytes
    annotations: bytes


class Request(Struct, array_like=True, gc=False):
    """A request with its start and end times.

    `at` is the resourceVersion in its response, and `expected` the one that it has sent as a precondition; 0 if there is none.
    `is_new` means that it has certainly created version `at`. A patch or a second deletion may change nothing, and return an
    old one.
    """

    at: int
    place: int
    began: float
    ended: float
    clock: int
    verb: str
    actor: int = NO_ACTOR
    expected: int = 0
    expected_uid: str = ""
    is_new: bool = False
    sender: str = ""
    """The controller, component or user, if an audit log has the request."""
    subresource: str = ""
    replicas: int | None = None
    """The replicas in the response of the subresource `scale`."""
    admission: Admission | None = None
    options: bytes = b""
    """The body of an accepted deletion or eviction, if the audit policy logs it."""
    brings_version: bool = False
    """Whether it creates an object whose body has a resourceVersion."""
    names_node: bool = False
    """Whether it is an update or a patch of a pod itself whose body has a nodeName."""


class Sighting(Struct, array_like=True, gc=False, tag=0):
    """One observation of a version of the object `name`, which is NAMESPACE/NAME.

    `content` is its JSON, if the line has it, and `form` the apiVersion of that, or PARTIAL or REDUCED. `request` is a write,
    a read of the latest state, or the arrival of an event in a test.
    The version was still the latest at the revision `until`. If a `stream` that may have a
    selector has delivered it, `leg` numbers the uninterrupted part of that stream (streams.py).
    """

    at: int
    place: int
    source: str
    change: int
    resource: str
    name: str
    uid: str = ""
    content: bytes = b""
    form: str = ""
    request: Request | None = None
    until: int = 0
    stream: int = NO_STREAM
    leg: int | None = None
    spec: int | None = None
    """A checksum of its spec, if it has a generation. It spares most comparisons of two versions."""
    loss: tuple[str, ...] | None = None
    """A field that its write has sent, with that value and the one in the response. Empty if there is none; None if unknown."""
    sent: bytes = b""
    """The body of a patch that is compared only if it may have changed nothing."""
    heartbeat: Lease | None = None
    """The Lease of a node after an update that has met its preconditions and lost no field, and is not being deleted."""
    patch: bytes = b""
    """The body of a patch of the object itself, unless a webhook has changed its result."""


class Scope(Struct, array_like=True, gc=False, frozen=True):
    """The namespace, label selector and field selector of a list."""

    namespace: str = ""
    labels: str = ""
    fields: str = ""


class Page(Struct, array_like=True, gc=False, frozen=True):
    """A part of a list: the `token` that was sent, and the `next_token` and the number of `remaining` items in the response."""

    began: float
    limit: int
    token: str
    next_token: str
    remaining: int | None


class Start(Struct, array_like=True, gc=False):
    """The start of a watch that first delivers the existing objects. `items` has the name, version and place of each.

    It has requested the latest state, or one from `oldest` on. It `is_streaming` if a bookmark must follow the objects, and
    `is_complete` once any other event has followed them. `first_change` is the version of that event, unless it is a bookmark.
    """

    request: Request
    wants_latest: bool
    oldest: int
    is_streaming: bool
    items: list[tuple[str, int, int]] = []
    is_complete: bool = False
    first_change: int = 0


class Listing(Struct, array_like=True, gc=False, tag=1):
    """A list at a revision, with the name and version of each item; None if the line does not have them.

    `request` is given if it requested the latest state. Otherwise it may have requested revisions from `oldest` to `newest`.
    """

    at: int
    place: int
    resource: str
    items: list[tuple[str, int]] | None
    scope: Scope = Scope()
    request: Request | None = None
    oldest: int = 0
    newest: int = 0
    count: int | None = None
    """The number of items, where the line has only that."""
    stream: int = NO_STREAM
    """The stream that starts with it, and has its namespace."""
    page: Page | None = None
    start: Start | None = None
    """The first events of a watch, if it stands for these."""


# The results of requests whose responses have no version.
BOUND = "bound"
DELETING = "deleting"
REMOVED = "removed"
EMPTIED = "emptied"
"""All objects of a resource in a namespace were deleted, and the log does not list them."""
ACCEPTED = "accepted"
NOT_FOUND = "not found"
EXISTS = "exists"
CONFLICT = "conflict"
REJECTED = "rejected"
FOUND = "found"
UNKNOWN = "unknown"
# The results of reads that have failed at the version `Request.expected`.
NOT_FOUND_SINCE = "not found since"
EXPIRED = "expired"
TOO_LARGE = "too large"
FUTURE_REVISION = "future revision"
"""The server has passed on etcd's error as an internal one (kubernetes#132374)."""
SUCCESSES = frozenset({BOUND, DELETING, REMOVED, EMPTIED, ACCEPTED})


class Outcome(Struct, array_like=True, gc=False, tag=2):
    """A response without a resourceVersion. Only its timestamps locate it in the history.

    `node` is the target of a binding, and `sent` the body of a write.
    """

    ended: float
    request: Request
    result: str
    resource: str
    name: str
    uid: str = ""
    node: str = ""
    subresource: str = ""
    sent: bytes = b""


class Exchange(Struct, array_like=True, gc=False, tag=3):
    """An audited request with both its bodies, which the reference is to explain or to read (explanations.py).

    `agent` and `user` are empty unless a controller manager or the scheduler has sent it.
    """

    ended: float
    request: Request
    group_version: str
    plural: str
    namespace: str
    name: str
    code: int
    sent: bytes
    content: bytes
    agent: str
    user: bytes
    cloud_controller: str = ""
    is_mutated: bool = False


Fact = Sighting | Listing | Outcome


class Malformed(Exception):
    """A line has something that no server writes."""

    def __init__(self, place: int, problem: str) -> None:
        super().__init__(problem)
        self.place = place
