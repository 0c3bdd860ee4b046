"""Representations of objects: whole, only metadata, or as a table (apiserver, pkg/endpoints/handlers/response.go)."""

from collections.abc import Mapping
from functools import lru_cache
from typing import NamedTuple

from kubeproof.impl.apiserver.errors import ApiError, bad_request
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.apiserver.tables import INCLUDED, table
from kubeproof.impl.apiserver.watch import Event

MEDIA_TYPES = ("application/json", "application/yaml", "application/vnd.kubernetes.protobuf")
MEDIA_TYPE = ";"
"""The key of the media type itself among its parameters, none of which can have this name."""
META_VERSIONS = ("v1", "v1beta1")
WHOLE, METADATA, TABLE = "", "PartialObjectMetadata", "Table"


class Representation(NamedTuple):
    """A form, and what tables need besides: the kind of the objects, the time, and what each row includes."""

    form: str
    kind: Kind
    now: str
    include: str
    api_version: str
    """That of tables and of partial objects."""
    wants_protobuf: bool
    minor: int | None = None
    """The minor version of the server, on which the columns of a table depend."""


@lru_cache(maxsize=100)
def accepted(accept: str) -> tuple[Mapping[str, str], ...]:
    """The parameters of each media type in an Accept header that the server can write, in order. Clients have few headers."""
    clauses = [[part.strip() for part in clause.split(";")] for clause in (accept.split(",") if accept.strip() else ("*/*",))]
    return tuple(
        dict(parameter.partition("=")[::2] for parameter in parameters) | {MEDIA_TYPE: media_type}
        for media_type, *parameters in clauses
        if media_type in ("*/*", "application/*", *MEDIA_TYPES)
    )


def wanted(request: Request, kind: Kind, now: str, verb: str = "", minor: int | None = None) -> Representation:
    """The representation that a request wants most. Raises ApiError if it accepts none that there is."""
    for given in accepted(request.headers.get("accept", "")):
        form = given.get("as", WHOLE).removesuffix("List")
        if form == WHOLE or (form in (METADATA, TABLE) and given.get("g") == "meta.k8s.io" and given.get("v") in META_VERSIONS):
            if form == METADATA and verb in ("get", "list") and (given["as"] == METADATA) != (verb == "get"):
                raise ApiError(406, "NotAcceptable", f"you requested {given['as']}, which does not fit a {verb} request")
            include = request.query.get("includeObject") or "Metadata"
            if form == TABLE and include not in INCLUDED:
                raise bad_request(f"unrecognized includeObject value: {include!r}")
            return Representation(
                form, kind, now, include, f"meta.k8s.io/{given.get('v', 'v1')}", given[MEDIA_TYPE].endswith("protobuf"), minor
            )
    raise _not_acceptable()


def require_no_table(request: Request) -> None:
    """Raise ApiError if a request accepts only tables, for kinds that have none."""
    if all(given.get("as") == TABLE for given in accepted(request.headers.get("accept", ""))):
        raise _not_acceptable()


def _not_acceptable() -> ApiError:
    return ApiError(406, "NotAcceptable", f"only the following media types are accepted: {', '.join(MEDIA_TYPES)}")


def shown(value: Object, wanted: Representation, *, has_columns: bool = True) -> Object:
    """An object as the client wants to see it. A Status is always shown whole."""
    if value.get("kind") == "Status" and value["apiVersion"] == "v1":
        return value
    if wanted.form == WHOLE:
        return wanted.kind.strategy.served(value)
    if wanted.form == TABLE:
        version = {"resourceVersion": value["metadata"].get("resourceVersion", "")}
        return table(
            wanted.kind,
            [value],
            version,
            wanted.now,
            wanted.include,
            has_columns=has_columns,
            api_version=wanted.api_version,
            minor=wanted.minor,
        )
    return {"kind": METADATA, "apiVersion": wanted.api_version, "metadata": value["metadata"]}


def shown_list(kind: Kind, items: tuple[Object, ...], metadata: Object, wanted: Representation) -> Object:
    """A list as the client wants to see it. Items of built-in kinds have no kind of their own."""
    if wanted.form == TABLE:
        return table(kind, items, metadata, wanted.now, wanted.include, api_version=wanted.api_version, minor=wanted.minor)
    if wanted.form == METADATA:
        # In protobuf the items would lose their kind, and client-go's caches compare them with objects that have none.
        partial = [{"metadata": item["metadata"]} if wanted.wants_protobuf else shown(item, wanted) for item in items]
        return {"kind": f"{METADATA}List", "apiVersion": wanted.api_version, "metadata": metadata, "items": partial or None}
    plain = [kind.strategy.served(item) for item in items]
    if kind.strategy.is_custom:
        metadata = {"continue": "", **metadata}
    else:
        plain = [{name: field for name, field in item.items() if name not in ("kind", "apiVersion")} for item in plain]
    return {"kind": kind.list_name, "apiVersion": kind.api_version, "metadata": metadata, "items": plain}


class ShownEvents:
    """Shows the events of a watch at the time when they are sent. Only the first table has columns."""

    def __init__(self, wanted: Representation) -> None:
        self._wanted, self._has_columns = wanted, True

    def __call__(self, event: Event, now: str) -> Event:
        value = shown(event.object, self._wanted._replace(now=now), has_columns=self._has_columns)
        self._has_columns = False
        return Event(event.type, value)
