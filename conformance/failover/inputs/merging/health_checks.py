"""Decides which anonymous requests each API server accepts, and notes the health checks that therefore always fail."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from kubeproof.conformance.failover.inputs.anonymous import ANONYMOUS, READYZ, UNKNOWN, explain_refusal, find_refusal
from kubeproof.conformance.failover.inputs.flags import AUTHENTICATION_FILE, FALSE, TRUE, Flags
from kubeproof.conformance.failover.inputs.readers.facts import Facts, HealthRequest, Tree, Value, strip_sources
from kubeproof.conformance.failover.inputs.readers.texts import has_variable, is_encrypted, reject
from kubeproof.conformance.failover.inputs.records import ENDPOINT, Setting
from kubeproof.impl.control_plane.cluster import API_SERVER

PATHS = re.compile(r"/[\w/.-]*(,/[\w/.-]*)*")
OF_SUPERVISOR = ("/ping", "/cacerts")
"""k3s serves these itself, on the port of the API server."""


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
    signs = [Setting("false", request.source) for request in facts.health_requests if request.accepts_refusal and not has_flags]
    return default or next(iter(signs), None)


def _normalize(flag: Setting) -> Setting:
    if flag.text.lower() in (*TRUE, *FALSE):
        return flag._replace(text="true" if flag.text.lower() in TRUE else "false")
    if flag.text == UNKNOWN or has_variable(flag.text) or is_encrypted(flag.text):
        return flag._replace(text=UNKNOWN)
    if not PATHS.fullmatch(flag.text):
        raise reject(flag.source, f"{ANONYMOUS} of {API_SERVER}: expected true, false, or paths such as {READYZ}")
    return flag


def note_failing_checks(facts: Facts, tree: Tree, stated: Tree, servers: Sequence[Flags]) -> None:
    """Add a gap for each check that a healthy API server fails. `stated` has the keys of the description."""
    settings = [flags[ANONYMOUS] for flags in servers if ANONYMOUS in flags]
    is_overridden = not {"path", "credentials"}.isdisjoint(_get_check(stated.get(ENDPOINT)))
    for request in (*([] if is_overridden else facts.health_requests), *_list_requests(tree)):
        refusal = None if request.has_credentials or request.path in OF_SUPERVISOR else find_refusal(settings, request.path)
        check = f"the health check at {request.source}"
        if refusal and not request.accepts_refusal:
            advice = "give it a client certificate or a token, which is `credentials: true` in a `check`; or open its path"
            advice += " under `anonymous` of an AuthenticationConfiguration, and add that file"
            facts.add_gap(ANONYMOUS, f"{check}, which has no credentials, although {explain_refusal(refusal)} ({advice})")
        elif not refusal and not request.accepts_success:
            facts.add_gap(ANONYMOUS, f"{check}, which expects a refusal, although {API_SERVER} accepts it (expect 200)")
    is_default = strip_sources(tree[ENDPOINT]).get("kind", "balancer") == "balancer" and "path" not in _get_check(tree[ENDPOINT])
    if is_default and not is_overridden and (refusal := find_refusal(settings, READYZ)):
        facts.assumptions.append(f"the load balancer checks {READYZ} with credentials, since {explain_refusal(refusal)}")


def _get_check(endpoint: Tree | Value | None) -> Tree:
    return endpoint.get("check", {}) if isinstance(endpoint, dict) else {}


def _list_requests(tree: Tree) -> Iterator[HealthRequest]:
    for endpoint in (tree[ENDPOINT], tree.get("node-endpoint"), *tree.get("clients", {}).values()):
        check = _get_check(endpoint)
        if "path" in check and str(check["path"].content).startswith("/"):
            yield HealthRequest(*check["path"], has_credentials=bool(strip_sources(check).get("credentials")))
