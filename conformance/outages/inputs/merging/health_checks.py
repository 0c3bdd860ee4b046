"""Decides which anonymous requests each API server accepts, and notes the health checks that therefore always fail."""

import re
from collections.abc import Iterator, Sequence

from kubeproof.conformance.outages.inputs.anonymous import ANONYMOUS, READYZ, UNKNOWN, explain_refusal, find_refusal
from kubeproof.conformance.outages.inputs.flags import AUTHENTICATION_FILE, FALSE, TRUE, Flags
from kubeproof.conformance.outages.inputs.merging.machines import ASSUMED
from kubeproof.conformance.outages.inputs.readers.facts import Facts, HealthRequest, Tree, Value, strip_sources
from kubeproof.conformance.outages.inputs.readers.texts import has_variable, is_encrypted, reject
from kubeproof.conformance.outages.inputs.records import ENDPOINT, Setting
from kubeproof.impl.control_plane.cluster import API_SERVER

PATHS = re.compile(r"/[\w/.-]*(,/[\w/.-]*)*")
PUBLIC = ("/healthz", "/livez", READYZ, "/version", "/version/")
"""The ClusterRole system:public-info-viewer opens these to anonymous requests."""
OF_K3S = ("/ping", "/cacerts")
"""An agent of k3s reaches these without credentials (k3s-io/k3s#2427, and "TLS Bootstrapping" in the manual of `k3s token`)."""
ADVICE = (
    "give it a client certificate or a token, which is `credentials: true` in a `check`; or open its path under `anonymous` of "
    "an AuthenticationConfiguration, and add that file"
)


def decide_anonymous(facts: Facts, own: Flags, default: Setting | None) -> Setting | None:
    """Return the flag `anonymous-auth` of a server with these flags of its own, unless nothing sets it. Raises InvalidInput."""
    if ANONYMOUS in own:
        return _normalize(own[ANONYMOUS])
    has_flags = any(flag_set.component == API_SERVER for flag_set in facts.flag_sets)
    # The file has no effect without the flag that names it.
    if (AUTHENTICATION_FILE in own or not has_flags) and (settings := [*filter(None, facts.authentication)]):
        is_agreed = len({setting.text for setting in settings}) == 1
        return settings[0] if is_agreed else settings[0]._replace(text=UNKNOWN)
    if AUTHENTICATION_FILE in own and not facts.authentication:
        return own[AUTHENTICATION_FILE]._replace(text=UNKNOWN)
    # If no file has the flags, a check that expects 401 is the only sign of them.
    signs = [Setting("false", request.source) for request in facts.health_requests if 401 in request.statuses and not has_flags]
    return default or next(iter(signs), None)


def _normalize(flag: Setting) -> Setting:
    if flag.text.lower() in (*TRUE, *FALSE):
        return flag._replace(text="true" if flag.text.lower() in TRUE else "false")
    if flag.text == UNKNOWN or has_variable(flag.text) or is_encrypted(flag.text):
        return flag._replace(text=UNKNOWN)
    if not PATHS.fullmatch(flag.text):
        raise reject(flag.source, f"{ANONYMOUS} of {API_SERVER}: expected true, false, or paths such as {READYZ}")
    return flag


def note_failing_checks(facts: Facts, tree: Tree, stated: Tree, servers: Sequence[Flags], distribution: str) -> None:
    """Add a gap for each check that a healthy API server fails. `stated` has the keys of the description."""
    settings = [flags[ANONYMOUS] for flags in servers if ANONYMOUS in flags]
    is_overridden = not {"path", "credentials"}.isdisjoint(_get_check(stated.get(ENDPOINT)))
    for request in (*([] if is_overridden else facts.health_requests), *_list_requests(tree)):
        status, reason = _predict_response(request, settings, distribution)
        if status not in request.statuses:
            facts.add_gap(ANONYMOUS, f"the health check at {request.source}, which {reason}")


def _predict_response(request: HealthRequest, settings: Sequence[Setting], distribution: str) -> tuple[int, str]:
    """Return the status with which a healthy server responds, and what is wrong with a check that expects another."""
    if not request.has_credentials and not (distribution == "k3s" and request.path in OF_K3S):
        if refusal := find_refusal(settings, request.path):
            return 401, f"has no credentials, although {explain_refusal(refusal)} ({ADVICE})"
        if request.path not in PUBLIC:
            return 403, f"gets 403, since RBAC does not open its path to anonymous requests (request {READYZ})"
    return 200, f"expects a refusal, although {API_SERVER} accepts it (expect 200)"


def choose_default_checks(facts: Facts, tree: Tree, servers: Sequence[Flags]) -> None:
    """Let each balancer without a path check only the port, if it cannot request /readyz as it does by default."""
    refusal = find_refusal([flags[ANONYMOUS] for flags in servers if ANONYMOUS in flags], READYZ)
    if refusal is None:
        return
    for endpoint in _list_endpoints(tree):
        check = _get_check(endpoint)
        is_balancer = strip_sources(endpoint).get("kind", "balancer") == "balancer"
        if is_balancer and "path" not in check and not strip_sources(check).get("credentials"):
            endpoint["check"] = {"path": Value("tcp", ASSUMED)} | check
            facts.assumptions.append(f"a balancer without a `path` checks only the port, since {explain_refusal(refusal)}")


def _get_check(endpoint: Tree | Value | None) -> Tree:
    return endpoint.get("check", {}) if isinstance(endpoint, dict) else {}


def _list_endpoints(tree: Tree) -> list[Tree]:
    endpoints = (tree[ENDPOINT], tree.get("node-endpoint"), *tree.get("clients", {}).values())
    return [endpoint for endpoint in endpoints if isinstance(endpoint, dict)]


def _list_requests(tree: Tree) -> Iterator[HealthRequest]:
    for check in map(_get_check, _list_endpoints(tree)):
        if "path" in check and str(check["path"].content).startswith("/"):
            path, source = check["path"]
            yield HealthRequest(path, source, has_credentials=bool(strip_sources(check).get("credentials")))
