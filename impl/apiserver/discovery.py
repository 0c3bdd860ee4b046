"""Discovery: documents that say which groups, kinds and subresources there are (apiserver, pkg/endpoints/discovery).

Old clients read a document for each version of each group; newer ones read everything at once ("aggregated").
"""

import json
import re
from base64 import b64encode
from collections.abc import Iterable, Iterator
from functools import cached_property
from hashlib import sha256
from typing import Any, NamedTuple

from kubeproof.impl.apiserver import openapi
from kubeproof.impl.apiserver.errors import method_not_allowed
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.representation import accepted
from kubeproof.impl.apiserver.routes import require_valid_timeout
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.release import DEFAULT_RELEASE, Release

OPENAPI_PROTOBUF = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
HEALTH = frozenset(f"/{probe}{check}" for probe in ("healthz", "livez", "readyz") for check in ("", "/etcd", "/log", "/ping"))
ORDER = (
    *(
        "",
        "apiregistration.k8s.io",
        "apps",
        "events.k8s.io",
        "authentication.k8s.io",
        "authorization.k8s.io",
        "autoscaling",
        "batch",
    ),
    *("certificates.k8s.io", "networking.k8s.io", "policy", "rbac.authorization.k8s.io", "storage.k8s.io"),
    *("admissionregistration.k8s.io", "apiextensions.k8s.io", "scheduling.k8s.io", "coordination.k8s.io", "node.k8s.io"),
    *("discovery.k8s.io", "resource.k8s.io", "flowcontrol.apiserver.k8s.io"),
)
"""The groups by their priority (kube-apiserver, pkg/controlplane/apiserver/aggregator.go)."""
AGGREGATED = {"g": "apidiscovery.k8s.io", "v": "v2", "as": "APIGroupDiscoveryList"}
READ_WRITE = ("get", "patch", "update")
VERSION_NAME = re.compile(r"v([1-9]\d*)(?:(alpha|beta)([1-9]\d*))?")
STAGES = (None, "beta", "alpha")


class Subresource(NamedTuple):
    """Kind that a subresource reads and writes, where it is not the object itself. A core kind has neither group nor version."""

    verbs: tuple[str, ...]
    kind: str = ""
    group: str = ""
    version: str = ""


SUBRESOURCES = {
    "attach": Subresource(("create", "get"), "PodAttachOptions"),
    "binding": Subresource(("create",), "Binding"),
    "eviction": Subresource(("create",), "Eviction", "policy", "v1"),
    "exec": Subresource(("create", "get"), "PodExecOptions"),
    "finalize": Subresource(("update",)),
    "log": Subresource(("get",)),
    "portforward": Subresource(("create", "get"), "PodPortForwardOptions"),
    "scale": Subresource(READ_WRITE, "Scale", "autoscaling", "v1"),
    "token": Subresource(("create",), "TokenRequest", "authentication.k8s.io", "v1"),
}
"""The others are parts of the object."""


class Discovery:
    """Answers requests that are not about objects. The documents are made from the registry."""

    def __init__(self, kinds: Iterable[Kind], release: Release = DEFAULT_RELEASE) -> None:
        self._kinds = tuple(kinds)
        self._release = release
        self._described: dict[tuple[str, str], list[Object]] = {}

    @cached_property
    def _groups(self) -> dict[str, dict[str, list[Kind]]]:
        """The kinds by group and version. A search starts thousands of servers that nobody asks for them."""
        rank = {group: number for number, group in enumerate(ORDER)}
        groups: dict[str, dict[str, list[Kind]]] = {}
        for kind in sorted(self._kinds, key=lambda kind: (rank.get(kind.group, len(rank)), _age(kind.version), kind.plural)):
            groups.setdefault(kind.group, {}).setdefault(kind.version, []).append(kind)
        return groups

    @cached_property
    def _openapi(self) -> openapi.Documents:
        return openapi.Documents(self._groups, self._release)

    def answer(self, request: Request) -> Response | None:
        """The response to a request, or None if it is about objects. Raises ApiError."""
        path = request.path.rstrip("/")
        if path.count("/") > 3 and not path.startswith("/openapi/"):
            return None
        if path in HEALTH:
            return Response(200, "ok")
        elements = path.split("/")[1:]
        found = self._document(elements, request)
        takes_any_method = elements[:1] == ["apis"] and len(elements) <= 2  # the aggregator serves these, not the router
        if found and request.method != "GET" and not takes_any_method:
            raise method_not_allowed()
        if found:
            require_valid_timeout(request)
        return found

    def _document(self, elements: list[str], request: Request) -> Response | None:
        match elements:
            case ["api" | "apis" as root] if _wants_everything(request):
                document = self._aggregated([group for group in self._groups if bool(group) == (root == "apis")])
                return _tagged(document, request, ";".join(["application/json", *map("=".join, AGGREGATED.items())]))
            case ["api"]:
                address = {"clientCIDR": "0.0.0.0/0", "serverAddress": request.headers.get("host", "")}
                return Response(
                    200, {"kind": "APIVersions", "versions": [*self._groups.get("", ())], "serverAddressByClientCIDRs": [address]}
                )
            case ["apis"]:
                groups = [self._group(group) for group in self._groups if group]
                return Response(200, {"kind": "APIGroupList", "apiVersion": "v1", "groups": groups})
            case ["apis", group] if group in self._groups:
                return Response(200, {"kind": "APIGroup", "apiVersion": "v1"} | self._group(group))
            case ["api", version] if version in self._groups.get("", ()):
                return Response(200, self._resources("", version))
            case ["apis", group, version] if version in self._groups.get(group, ()):
                return Response(200, self._resources(group, version))
            case ["version"]:
                return Response(200, _describe_version(self._release))
            case ["openapi", "v2"] if OPENAPI_PROTOBUF in request.headers.get("accept", "").replace("@", "."):
                return _tagged(self._openapi.v2_protobuf, request, OPENAPI_PROTOBUF)
            case ["openapi", "v2"]:
                return _tagged(self._openapi.v2_json, request)
            case ["openapi", "v3", *rest]:
                described = self._openapi.at("/".join(rest))
                return _tagged(described, request) if described else None
        return None

    def _group(self, group: str) -> Object:
        versions = [{"groupVersion": f"{group}/{version}", "version": version} for version in self._groups[group]]
        return {"name": group, "versions": versions, "preferredVersion": versions[0]}

    def _resources(self, group: str, version: str) -> Object:
        if (group, version) not in self._described:
            self._described[group, version] = [each for kind in self._groups[group][version] for each in _described(kind)]
        names = {"apiVersion": "v1", "groupVersion": f"{group}/{version}"} if group else {"groupVersion": version}
        return {"kind": "APIResourceList", **names, "resources": self._described[group, version]}

    def _aggregated(self, groups: Iterable[str]) -> Object:
        items = []
        for group in groups:
            versions = [
                {"version": version, "resources": [*map(_aggregated, kinds)], "freshness": "Current"}
                for version, kinds in self._groups[group].items()
            ]
            items.append({"metadata": {"name": group} if group else {}, "versions": versions})
        return {"kind": "APIGroupDiscoveryList", "apiVersion": "apidiscovery.k8s.io/v2", "metadata": {}, "items": items}


def _describe_version(release: Release) -> Object:
    """Return the document at /version. Generated clients require the fields about the build, too."""
    major, minor = release.split(".")
    return {
        "major": major,
        "minor": minor,
        "emulationMajor": major,
        "emulationMinor": minor,
        "minCompatibilityMajor": major,
        "minCompatibilityMinor": str(int(minor) - 1),
        "gitVersion": release.git_version,
        "gitCommit": "",
        "gitTreeState": "",
        "buildDate": "1970-01-01T00:00:00Z",
        "goVersion": "",
        "compiler": "kubeproof",
        "platform": "linux/amd64",
    }


def _wants_everything(request: Request) -> bool:
    return any(AGGREGATED.items() <= each.items() for each in accepted(request.headers.get("accept", "")))


def _age(version: str) -> tuple[int, int, int, str]:
    """Orders versions of a group, the preferred one first: v2, v1, v2beta1, v1alpha2, others (apimachinery, pkg/version)."""
    found = VERSION_NAME.fullmatch(version)
    if found is None:
        return len(STAGES), 0, 0, version
    major, stage, minor = found.groups()
    return STAGES.index(stage), -int(major), -int(minor or 0), version


def _tagged(body: Object | bytes, request: Request, media_type: str = "application/json") -> Response:
    """A response that a client need not read again: it sends back the tag of what it has."""
    data = body if isinstance(body, bytes) else json.dumps(body, sort_keys=True).encode()
    tag = f'"{sha256(data).hexdigest().upper()}"'
    headers = {"ETag": tag, "Vary": "Accept"}
    if request.headers.get("if-none-match") == tag:
        return Response(304, None, headers=headers)
    return Response(200, body, headers=headers | {"Content-Type": media_type})


def _verbs(kind: Kind) -> list[str]:
    """Verbs for objects of a kind. Some kinds are only sent, and not stored."""
    if "" in kind.strategy.actions:
        return ["create"]
    deletes = ("delete", "deletecollection") if kind.strategy.deletes_collections else ("delete",)
    return ["create", *deletes, "get", "list", "patch", "update", "watch"]


def _names(kind: Kind) -> dict[str, Any]:
    fields = {"shortNames": [*kind.short_names], "categories": [*kind.categories]}
    return {name: value for name, value in fields.items() if value}


def _subresources(kind: Kind) -> Iterator[tuple[str, Subresource]]:
    for name in sorted({*kind.strategy.subresources, *kind.strategy.actions} - {""}):
        yield name, SUBRESOURCES.get(name, Subresource(READ_WRITE))


def _stored_as(kind: Kind) -> str:
    """Tells clients whether the version has changed in which a kind is stored."""
    group_version = "/v1" if kind.name == "Event" else kind.strategy.storage_version or f"{kind.group}/{kind.version}"
    return b64encode(sha256(f"{group_version}/{kind.name}".encode()).digest()[:8]).decode()


def _described(kind: Kind) -> Iterator[Object]:
    """A kind and its subresources, as the document of their version has them."""
    shared = {"namespaced": kind.namespaced}
    hashed = {} if "" in kind.strategy.actions else {"storageVersionHash": _stored_as(kind)}
    names = {"name": kind.plural, "singularName": kind.singular, "kind": kind.name}
    yield names | shared | {"verbs": _verbs(kind)} | _names(kind) | hashed
    for name, each in _subresources(kind):
        origin = {"group": each.group, "version": each.version} if each.group else {}
        names = {"name": f"{kind.plural}/{name}", "singularName": "", "kind": each.kind or kind.name}
        yield names | shared | origin | {"verbs": [*each.verbs]}


def _aggregated(kind: Kind) -> Object:
    """A kind with its subresources, as the aggregated document has them."""
    group, version = (kind.group, kind.version) if kind.strategy.is_custom else ("", "")
    response_kind = {"group": group, "version": version, "kind": kind.name}
    subresources = [
        {
            "subresource": name,
            "responseKind": {"group": each.group, "version": each.version, "kind": each.kind} if each.kind else response_kind,
            "verbs": [*each.verbs],
        }
        for name, each in _subresources(kind)
    ]
    return {
        "resource": kind.plural,
        "responseKind": response_kind,
        "scope": "Namespaced" if kind.namespaced else "Cluster",
        "singularResource": kind.singular,
        "verbs": _verbs(kind),
        **_names(kind),
        **({"subresources": subresources} if subresources else {}),
    }
