"""Lets `kubeproof manifests` ask the reference API server about defaults, admission, quotas and evictions.

The search keeps no API server in its states, which would be far too slow. But it must know, for example, which requests a
LimitRange adds to a pod, or whether a quota rejects it. Instead of reimplementing these rules, `Api` loads the user's policies
into one in-process server and sends it dry-run requests. The responses depend only on the arguments, so callers can memoize
them.
"""

import json
import re
from collections.abc import Generator, Iterable, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from random import Random
from typing import Any

from kubeproof.conformance.manifests.model.state import LONG_AGO, NOW, BudgetStatus, Memo
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal_rejection
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.webhook_calls import Webhooks
from kubeproof.impl.client.requests import (
    NAMESPACES,
    POD_DISRUPTION_BUDGETS,
    PODS,
    SERVICE_ACCOUNTS,
    Resource,
    create,
    get,
    merge,
    replace,
)
from kubeproof.impl.client.view import View, key_of
from kubeproof.impl.controllers.kinds import BY_NAME
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.resource_quota import resource_quota
from kubeproof.impl.release import DEFAULT_RELEASE, Release

RESOURCES = {kind: stored.resource for (_, kind), stored in BY_NAME.items()}
"""The built-in kinds by their names."""
STORED = (
    "Namespace",
    "PriorityClass",
    "RuntimeClass",
    "StorageClass",
    "ServiceAccount",
    "LimitRange",
    "ResourceQuota",
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionPolicyBinding",
    "MutatingAdmissionPolicy",
    "MutatingAdmissionPolicyBinding",
)
"""The kinds that admission reads, in the order in which they are created."""
CREATED = 201
CONFLICT = 409
SUBJECT = "evicted"
STAND_IN_BUDGET = "stand-in-"
CHECK_EVERY = 100


@dataclass(slots=True)
class _Responses:
    """What a server has made of some objects, by their texts."""

    defaulted: dict[str, Json] = field(default_factory=dict)
    admitted: dict[str, Json | str] = field(default_factory=dict)


Admissions = dict[str, _Responses]
"""The responses of servers, by all that they depend on. The test of a fix changes few objects, and so repeats few requests."""


class Api:
    """A server with the objects that admission reads. Queries leave it as it was, and may raise LimitReached."""

    def __init__(
        self,
        objects: Sequence[Json],
        limits: Limits | None = None,
        release: Release = DEFAULT_RELEASE,
        minor: int | None = None,
        admissions: Admissions | None = None,
    ) -> None:
        self._limits = limits or Limits()
        self._requests = 0
        self.release = release
        self._server = Alone(lambda: LONG_AGO, Random(0), libraries=LIBRARIES, settings=Settings(release=release, minor=minor))
        self._prepared: set[tuple[str, str]] = set()
        self._responses = _Responses()
        if admissions is not None:
            key = repr([release, minor, [given for given in objects if given["kind"] in STORED]])
            self._responses = admissions.setdefault(key, self._responses)
        self.namespaces = Memo(self._read_namespace)
        """The Namespaces as the server stores them, by their names."""
        self.quotas: dict[str, list[Json]] = {}
        for kind in STORED:
            for value in [given for given in objects if given["kind"] == kind]:
                stored = self._create(value, is_dry_run=False)
                if kind == "ResourceQuota":
                    self.quotas.setdefault(stored["metadata"]["namespace"], []).append(stored)

    def handle(self, request: Request, *, is_dry_run: bool = False, webhooks: Webhooks = Webhooks.SKIPPED) -> Response:
        """Send a request to the server."""
        self._requests += 1
        if self._requests % CHECK_EVERY == 0:
            self._limits.check()
        return self._server.handle(request._replace(query={"dryRun": "All"}) if is_dry_run else request, webhooks)

    def _read_namespace(self, name: str) -> Json:
        self._prepare(name, "default")
        namespace: Json = self.handle(get(NAMESPACES.path("", name))).body
        return namespace

    def apply_defaults(self, value: Json) -> Json:
        """Return an object as the server would store it. Raises InvalidInput."""
        if value["kind"] == "Job":  # Its selector has a UID, which is only unique on one server.
            return self._create(value, is_dry_run=True)
        if namespace := value["metadata"].get("namespace"):
            self._prepare(namespace, "default")
        text = repr(value)
        defaulted = self._responses.defaulted
        if text not in defaulted:
            defaulted[text] = self._create(value, is_dry_run=True)
        return defaulted[text]

    def require_update(self, old: Json, new: Json) -> None:
        """Raise InvalidInput unless the server lets one version of an object replace another."""
        path = RESOURCES[old["kind"]].path(*key_of(old))
        self._create(old, is_dry_run=False)
        response = self.handle(replace(path, strip_server_fields(new)), is_dry_run=True)
        self.handle(Request("DELETE", path, query={"propagationPolicy": "Background"}))
        if response.code >= 400:
            raise InvalidInput(str(make_ref(new)), None, f"cannot replace the deployed version: {_explain(response)}")

    def admit(self, namespace: str, pod: Json) -> Json | str:
        """Return a pod after admission, or the reason why it is rejected. Quotas are not checked here."""
        text = json.dumps([namespace, pod])
        self._prepare(namespace, pod["spec"].get("serviceAccountName") or "default")
        admitted = self._responses.admitted
        if text not in admitted:
            response = self.handle(create(PODS.path(namespace), _fix_name(pod)), is_dry_run=True)
            admitted[text] = _normalize(response.body) if response.code == CREATED else _explain(response)
        return admitted[text]

    def find_quota_rejection(self, resource: Resource, namespace: str, value: Json, present: Iterable[Json]) -> str:
        """Return why quotas reject an object in addition to those that are `present`, or "" if they admit it."""
        if namespace not in self.quotas:
            return ""
        statuses = self._compute_quota_statuses(namespace, present)
        for path, status in statuses.items():
            self.handle(merge(path, {"status": status}))
        response = self.handle(create(resource.path(namespace), _fix_name(value)), is_dry_run=True)
        # A quota without a status is not enforced, so this switches them off again for other requests.
        for path in statuses:
            self.handle(merge(path, {"status": {"hard": None, "used": None}}))
        return "" if response.code == CREATED else _explain(response)

    def list_exceeded(self, namespace: str, copies: Iterable[tuple[Json, int]]) -> list[str]:
        """Return the resources of which so many copies of each object use more than a quota of their namespace allows."""
        empty = self._compute_quota_statuses(namespace, ())
        before = _read_amounts(empty, "used")
        used = dict(before)
        for value, count in copies:
            for key, amount in _read_amounts(self._compute_quota_statuses(namespace, [value]), "used").items():
                used[key] += count * (amount - before[key])
        hard = _read_amounts(empty, "hard")
        return sorted({name.removeprefix("requests.") for (path, name), amount in used.items() if amount > hard[path, name]})

    def _compute_quota_statuses(self, namespace: str, present: Iterable[Json]) -> dict[str, Json]:
        """Return the statuses that the quota controller would write if these objects existed, by their request paths."""
        view = build_view([*self.quotas[namespace], *present], DEFAULT_RELEASE)
        statuses = {}
        for quota in self.quotas[namespace]:
            for request in resource_quota(DEFAULT).reconcile(view, None, key_of(quota), NOW):
                assert isinstance(request, Request)
                status = json.loads(request.body)["status"]
                # The controller omits the usage of kinds that it does not know, and this view has no definitions of custom kinds.
                statuses[request.path] = status | {"used": dict.fromkeys(status["hard"], "0") | status["used"]}
                break
        return statuses

    def _create(self, value: Json, *, is_dry_run: bool) -> Json:
        namespace = value["metadata"].get("namespace", "")
        resource = find_resource(value)
        if namespace:
            self._prepare(namespace, "default")
        response = self.handle(create(resource.path(namespace), strip_server_fields(value)), is_dry_run=is_dry_run)
        if response.code == CONFLICT and value["kind"] == "Namespace":
            # A server starts with `default` and `kube-system`, and admission reads the labels that the user gives them.
            patch = {"metadata": {"labels": value["metadata"].get("labels") or {}}}
            response = self.handle(merge(resource.path(*key_of(value)), patch), is_dry_run=is_dry_run)
        elif response.code == CONFLICT:
            response = self.handle(get(resource.path(*key_of(value))))
        if response.code >= 400:
            raise InvalidInput(str(make_ref(value)), None, f"is rejected by the API server: {_explain(response)}")
        return _normalize(response.body)

    def _prepare(self, namespace: str, account: str) -> None:
        if (namespace, account) not in self._prepared:
            self._prepared.add((namespace, account))
            self.handle(create(NAMESPACES.everywhere, {"metadata": {"name": namespace}}))
            self.handle(create(SERVICE_ACCOUNTS.path(namespace), {"metadata": {"name": account}}))


def try_eviction(
    pod: Json, budgets: Sequence[tuple[Json, BudgetStatus]], release: Release
) -> tuple[str, tuple[BudgetStatus, ...]]:
    """Return why the eviction of a pod is rejected, or "", and the statuses of its budgets afterwards."""
    # The request has no names or labels, so that similar workloads share its response.
    labels = pod["metadata"].get("labels") or {}
    specs = []
    for budget, _ in budgets:
        is_selected = selector_of(budget["spec"].get("selector")).matches(labels)
        specs.append(budget["spec"] | {"selector": {} if is_selected else None})
    # An eviction reads no more of a status. With a `qosClass`, the server would reject that of a stand-in without resources.
    ready = [{"type": "Ready", "status": each["status"]} for each in pod["status"]["conditions"] if each["type"] == "Ready"]
    status = {"phase": pod["status"]["phase"], "conditions": ready}
    rejection, after = _evict_stand_in(json.dumps([status, specs]), tuple([before for _, before in budgets]), release)
    return re.sub(rf"{STAND_IN_BUDGET}(\d+)", lambda match: budgets[int(match[1])][0]["metadata"]["name"], rejection), after


@lru_cache(1024)
def _evict_stand_in(
    objects_as_json: str, statuses: tuple[BudgetStatus, ...], release: Release
) -> tuple[str, tuple[BudgetStatus, ...]]:
    """A server of its own has no admission that could reject the stand-in, but takes as long to start as a hundred steps."""
    pod_status, specs = json.loads(objects_as_json)
    namespace = "default"
    names = [f"{STAND_IN_BUDGET}{number}" for number in range(len(specs))]
    api = Api((), release=release)
    paths = [POD_DISRUPTION_BUDGETS.path(namespace, name) for name in names]
    body = {"metadata": {"name": SUBJECT}, "spec": {"containers": [{"name": "main", "image": "any"}]}}
    api.admit(namespace, body)
    api.handle(create(PODS.path(namespace), body))
    api.handle(merge(f"{PODS.path(namespace, SUBJECT)}/status", {"status": pod_status}))
    for name, path, spec, status in zip(names, paths, specs, statuses, strict=True):
        api.handle(create(POD_DISRUPTION_BUDGETS.path(namespace), {"metadata": {"name": name}, "spec": spec}))
        api.handle(merge(f"{path}/status", {"status": encode_budget_status(status)}))
    request = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": SUBJECT}}
    response = api.handle(create(f"{PODS.path(namespace, SUBJECT)}/eviction", request))
    causes = (response.body.get("details") or {}).get("causes") or [response.body]
    after = tuple([parse_budget_status(api.handle(get(path)).body["status"]) for path in paths])
    return "" if response.code == CREATED else causes[0]["message"], after


STATUS_FIELDS = ("disruptionsAllowed", "currentHealthy", "desiredHealthy", "observedGeneration")


def parse_budget_status(status: Json) -> BudgetStatus:
    """Return the fields of a budget's status that the search keeps."""
    return BudgetStatus(*[status.get(name, 0) for name in STATUS_FIELDS])


def encode_budget_status(status: BudgetStatus) -> Json:
    """Return the status of a budget in the form of the API."""
    return dict(zip(STATUS_FIELDS, status, strict=True))


def find_resource(value: Json) -> Resource:
    """Return the collection of a built-in object, in the API version in which it is written."""
    version = value.get("apiVersion")
    resource = RESOURCES[value["kind"]]
    return resource._replace(group_version=f"/apis/{version}") if version and "/" in version else resource


def build_view(objects: Iterable[Json], release: Release = DEFAULT_RELEASE) -> View:
    """Return an informer cache with these built-in objects, for a controller to read."""
    view = View(release)
    for value in objects:
        view.put(RESOURCES[value["kind"]], key_of(value), value)
    return view


def resume(step: Generator[Any, Any, Any], response: Response | None) -> Request | None:
    """Give a step of a controller its response, and return its next request, or None at its end."""
    try:
        request: Request = step.send(response)
    except StopIteration:
        return None
    return request


def run_until_write(step: Generator[Any, Any, Any], api: Api) -> Json:
    """Run a step of a controller up to its write, and return that request's body. The server serves the reads before it."""
    request = next(step)
    while request.method == "GET":
        request = step.send(api.handle(request))
    body: Json = json.loads(request.body)
    return body


def strip_server_fields(value: Json) -> Json:
    """Remove the status and the metadata that a server has added, so that another server accepts the object."""
    metadata = {
        name: content for name, content in value["metadata"].items() if name in ("name", "namespace", "labels", "annotations")
    }
    return {name: content for name, content in value.items() if name != "status"} | {"metadata": metadata}


def _fix_name(value: Json) -> Json:
    """Give an object with a generateName a fixed name, so that messages about it are always the same."""
    metadata = value["metadata"]
    return value if "name" in metadata else value | {"metadata": metadata | {"name": f"{metadata['generateName'][:58]}xxxxx"}}


def _normalize(value: Json) -> Json:
    """Replace the metadata that depends on earlier requests by fixed values."""
    metadata = {name: content for name, content in value["metadata"].items() if name != "managedFields"}
    uid = "/".join([value["kind"], metadata.get("namespace", ""), metadata["name"]])
    return value | {"metadata": metadata | {"uid": uid, "resourceVersion": "1"}}


def _read_amounts(statuses: dict[str, Json], field: str) -> dict[tuple[str, str], int]:
    """Return what quotas have in a field of their status, by the quota and the resource."""
    return {(path, name): parse(text).nanos for path, status in statuses.items() for name, text in status[field].items()}


def _explain(response: Response) -> str:
    return conceal_rejection(response.body["message"])
