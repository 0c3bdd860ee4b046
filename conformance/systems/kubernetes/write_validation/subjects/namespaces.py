"""Explains the writes of the controllers that furnish, limit and empty namespaces, and of the one that aggregates roles."""

import json
from base64 import b64decode
from collections.abc import Hashable, Iterable
from itertools import takewhile

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.rules.ownership import TOKEN_BACKLOG_S
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.steering import FORWARD, intercept
from kubeproof.conformance.systems.kubernetes.write_validation.versions import OPAQUE
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.requests import (
    ENDPOINTS,
    LEASES,
    NAMESPACES,
    PODS,
    RESOURCE_QUOTAS,
    SECRETS,
    SERVICE_ACCOUNTS,
    Object,
    Resource,
)
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.kinds import STORED, custom_kinds
from kubeproof.impl.controllers.legacy_tokens import CLEANER, clean_token
from kubeproof.impl.controllers.namespace import UNSUPPORTED, namespace
from kubeproof.impl.controllers.pods import has_ended
from kubeproof.impl.controllers.resource_quota import resource_quota
from kubeproof.impl.controllers.role_aggregation import ROLE_AGGREGATION
from kubeproof.impl.controllers.root_certificates import root_certificates
from kubeproof.impl.controllers.service_account import SERVICE_ACCOUNT
from kubeproof.impl.controllers.tokens import NAME, UID, Token, tokens

NAMESPACE = namespace(AS_RELEASED)
API_SERVICES = Resource("/apis/apiregistration.k8s.io/v1", "apiservices")
QUOTA = resource_quota(DEFAULT)
COUNTS = frozenset(f"count/{kind.name}" for kind in STORED if kind.resource != LEASES)
"""The counts that follow from the calls. These have no Leases, and a custom kind counts only once it has been discovered."""


def _find_namespace(call: Call, _store: Store) -> Iterable[Hashable]:
    return [Key("", call.key.namespace or call.key.name)]


def _start_deleter(attempt: Attempt) -> Steps:
    """Run a pass up to one logged write. The release empties the collections in the order of a map, so each stands alone."""
    if not attempt.calls:
        return _start_first_pass(attempt)
    call = attempt.calls[0]
    view = attempt.view
    resources = [call.resource]
    failures = _find_failed_deletions(attempt)
    if call.resource == NAMESPACES:
        resources = [kind.resource for kind in (*STORED, *custom_kinds(view)) if kind.is_namespaced]
        resources.remove(ENDPOINTS)  # The API server deletes them with their Service, without a request.
        if call.subresource == "status" and not view.store.settings.is_complete:
            own_pass = takewhile(lambda earlier: earlier.resource not in (PODS, NAMESPACES), reversed(attempt.earlier))
            if any(earlier.began < view.since for earlier in own_pass):
                view.note_lack("the logs lack what a slow pass has listed")
            # Logs lack the finalizers of these, so the conditions are believed if they name none as remaining.
            conditions = json.dumps(at(call.body, "status"))
            resources = [resource for resource in resources if resource not in OPAQUE or resource.plural in conditions]
    elif call.key.name and call.resource not in [kind.resource for kind in STORED]:
        view.note_lack("the logs lack the verbs of aggregated APIs")
        failures[call.resource] = 405

    if call.resource == NAMESPACES:
        resources += [resource for resource in failures if resource not in resources]
    codes = {resource.path(attempt.key.name): code for resource, code in failures.items()}
    down = _list_unavailable(view) if has_condition(call.body or {}, "NamespaceDeletionDiscoveryFailure") else []
    resources += [Resource(path, "") for path in down]

    def respond(request: Request) -> object:
        if call.subresource == "finalize" and request.path.endswith("/status") and request.method == "PUT":
            # The reference words its conditions differently, so it would rewrite those that the release leaves as they are.
            return Response(200, json.loads(request.body))
        if request.method != "GET":
            is_other_collection = request.method == "DELETE" and request.path != call.path
            return Response(codes.get(request.path, 200), {}) if is_other_collection else FORWARD
        if request.path in down:
            return Response(503, {})
        if "/namespaces/" not in request.path:
            return _discover(request.path, resources)
        return FORWARD

    return intercept(attempt.reconcile(NAMESPACE, attempt.now), respond)


def _list_unavailable(view: View) -> list[str]:
    """Return the paths of the aggregated APIs that are down."""
    specs = [value["spec"] for value in view.all(API_SERVICES) if not has_condition(value, "Available")]
    return [f"/apis/{spec['group']}/{spec['version']}" for spec in specs if spec.get("service")]


def _find_failed_deletions(attempt: Attempt) -> dict[Resource, int]:
    """Return the collections whose latest deletion has failed, with its status code."""
    calls = attempt.view.store.collection_deletions.get(attempt.key.name, ())
    codes = {call.resource: call.code for call in calls if call.sender == NAMESPACE.name and call.began < attempt.calls[0].began}
    return {resource: code for resource, code in codes.items() if code >= 400 and code not in UNSUPPORTED}


def _start_first_pass(attempt: Attempt) -> Steps:
    """Empty a namespace that has no conditions yet. Later passes are never overdue, since they back off."""
    resources = [kind.resource for kind in STORED if kind.is_namespaced]

    def respond(request: Request) -> object:
        return FORWARD if "/namespaces/" in request.path else _discover(request.path, resources)

    if not at(attempt.view.get(NAMESPACES, attempt.key), "status", "conditions"):
        yield from intercept(attempt.reconcile(NAMESPACE, attempt.now), respond)


def _discover(path: str, resources: Iterable[Resource]) -> Response:
    """Respond to discovery as an API server with these resources does."""
    if path == "/apis":
        versions = dict.fromkeys(resource.group_version.partition("/apis/")[2] for resource in resources)
        return Response(200, {"groups": [{"preferredVersion": {"groupVersion": version}} for version in versions if version]})
    names = [resource.plural for resource in resources if resource.group_version == path]
    return Response(200, {"resources": [{"name": name, "namespaced": True, "verbs": ["list", "delete"]} for name in names]})


def _state_deleter_doubt(call: Call) -> str:
    return "the conditions depend on discovery and on failed reads" if call.subresource == "status" else ""


def _start_quota(attempt: Attempt) -> Steps:
    for name in at(attempt.view.get(RESOURCE_QUOTAS, attempt.key), "spec", "hard") or ():
        if name.startswith("count/") and name not in COUNTS:
            attempt.view.note_lack(f"the logs do not show what the controller has cached for {name}")
    return attempt.reconcile(QUOTA)


def _digest_usage(pod: Object) -> object:
    sizes = [status["resources"] for status in items(pod, "status", "containerStatuses") if status.get("resources")]
    return pod["spec"] | {"nodeName": ""}, sizes, has_ended(pod), pod["metadata"].get("deletionTimestamp")


def _start_publisher(attempt: Attempt) -> Steps:
    """The certificates are a file of the controller manager, so they are taken from the write."""
    root_ca = at(attempt.calls[0].body, "data", "ca.crt") or ""
    return attempt.reconcile(root_certificates(DEFAULT._replace(root_ca=root_ca)))


def _start_tokens(attempt: Attempt) -> Steps:
    """The release signs a token itself, where the reference requests one. So that request gets the logged token."""
    if attempt.calls[0].method == "DELETE" and _follows_former_account(attempt):
        attempt.view.note_lack("the removal of an earlier ServiceAccount of that name may still have been queued")
    data = at(attempt.calls[0].body, "data") or {}
    options = DEFAULT._replace(root_ca=b64decode(data.get("ca.crt") or "").decode(errors="replace"))
    issued = Response(201, {"status": {"token": b64decode(data.get("token") or "").decode(errors="replace")}})
    steps = attempt.reconcile(tokens(options, AS_RELEASED))
    return intercept(steps, lambda request: issued if request.method == "POST" else FORWARD)


def _follows_former_account(attempt: Attempt) -> bool:
    """Whether the release may take a Secret for that of a removed account (findings/token-of-successor-deleted.md)."""
    token = attempt.key
    versions = attempt.view.store.list_versions(SERVICE_ACCOUNTS, Key(token.secret.namespace, token.account))
    removals = [version for version in versions if version.value is None and version.call.method != "GET"]
    if not any(0 <= attempt.now - removal.began <= TOKEN_BACKLOG_S for removal in removals):
        return False
    secret = attempt.view.get(SECRETS, token.secret)
    return secret is not None and not at(secret, "metadata", "annotations", UID)


def _start_cleaner(attempt: Attempt) -> Steps:
    """The period is a flag. Whatever a longer one allows, the shortest allows too."""
    return clean_token(attempt.view, attempt.key, 0, attempt.now)


def _find_tokens(call: Call, store: Store) -> Iterable[Hashable]:
    values = [version.value for version in store.list_versions(call.resource, call.key)]
    if call.resource == SERVICE_ACCOUNTS:
        names = {secret.get("name", "") for value in values for secret in at(value, "secrets") or ()}
        return [Token(Key(call.key.namespace, name), call.key.name) for name in sorted(names)]
    if call.resource != SECRETS:
        return []
    accounts = {at(value, "metadata", "annotations", NAME) for value in values} - {None}
    return [Token(call.key, account) for account in sorted(accounts)]


OF_NAMESPACES = (
    Subject(NAMESPACE.name, _start_deleter, _find_namespace, doubt=_state_deleter_doubt, watcher=NAMESPACE, is_namespaced=False),
    Subject(SERVICE_ACCOUNT.name, lambda attempt: attempt.reconcile(SERVICE_ACCOUNT), _find_namespace, watcher=SERVICE_ACCOUNT),
    Subject(
        "root-ca-cert-publisher",
        _start_publisher,
        _find_namespace,
        ignored=frozenset({"kubernetes.io/description"}),
        creates_opaquely=True,
    ),
    Subject("tokens-controller", _start_tokens, _find_tokens, claims=lambda call: not call.subresource),
    Subject(
        CLEANER,
        _start_cleaner,
        digests={PODS: lambda pod: pod["spec"]},
        doubt=lambda _call: "its pass may have read the cache long before",
    ),
    Subject(QUOTA.name, _start_quota, digests={PODS: _digest_usage}, watcher=QUOTA),
    Subject(ROLE_AGGREGATION.name, lambda attempt: attempt.reconcile(ROLE_AGGREGATION), watcher=ROLE_AGGREGATION),
)
