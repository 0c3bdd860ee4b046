"""Reads the request of the `option httpchk` of a backend of HAProxy. If that takes no server out, it tells what repairs it."""

import re

from kubeproof.conformance.outages.inputs.readers.facts import HealthRequest
from kubeproof.conformance.outages.inputs.readers.haproxy_sections import Options, Section, Server
from kubeproof.conformance.outages.inputs.records import Setting

CHECKS = ("option httpchk", "option ssl-hello-chk", "option tcp-check", "option external-check")
"""The kinds of check. Of several, the last one counts."""


def checks_without_tls(backend: Section, options: Options) -> bool:
    """Whether `option httpchk` sends plain HTTP to the port of the API server, which refuses it."""
    return "port" not in options and not _uses_tls(backend, options)


def _uses_tls(backend: Section, options: Options) -> bool:
    connects = backend.list_values("http-check connect")
    return bool(options.keys() & {"check-ssl", "ssl"}) or any("ssl" in connect.text.split() for connect in connects)


def has_credentials(backend: Section, servers: list[Server]) -> bool:
    """Whether the checks of all servers have a client certificate or a token, or leave these to a proxy."""
    requests = [*backend.list_values("option httpchk")[-1:], *backend.list_values("http-check send")]
    has_token = any("authorization" in request.text.lower() for request in requests)
    # An API server has only HTTPS, so plain HTTP on another port goes to a proxy.
    has_proxy = all("port" in server.options and not _uses_tls(backend, server.options) for server in servers)
    return has_token or has_proxy or all("crt" in server.options for server in servers)


def find_request_line(backend: Section) -> Setting | None:
    """Return the line with the path that the check requests, if it is a request. Of several kinds, the last one counts."""
    last = backend.get(*CHECKS)
    if last is None or last != backend.get("option httpchk"):
        return None
    return next((send for send in backend.list_values("http-check send") if "uri " in send.text), last)


def read_request(backend: Section, servers: list[Server], line: Setting) -> HealthRequest:
    """Return the request on that line."""
    path = re.search(r"(?:^| )(/[^\s?]*)", line.text)
    expected = " ".join(rule.text for rule in backend.list_values("http-check expect"))
    statuses = {*map(int, re.findall("40[13]", expected))}
    if not re.fullmatch(r"r?status \W*40[13](\W+40[13])*\W*", expected):
        statuses.add(200)
    return HealthRequest(path[1] if path else "/", line.source, has_credentials(backend, servers), frozenset(statuses))


def find_check_repair(backend: Section, servers: list[Server]) -> str:
    """Return what gives `option httpchk` its effect, if the backend has that option in vain."""
    request = backend.get("option httpchk")
    if request is None:
        return ""
    repairs = []
    if any("check" not in server.options for server in servers):
        repairs.append("add `check` to each server, since `option httpchk` has no effect without it")
    if (last := backend.get(*CHECKS)) and last != request:
        repairs.append(f"remove the option at {last.source}, since it replaces the `option httpchk` before it")
    for expected in backend.list_values("http-check expect"):
        if re.search("40[13]", expected.text):
            repairs.append(f"expect only 200 at {expected.source}, since a server also refuses requests while it is not ready")
    if repairs and any(checks_without_tls(backend, server.options) for server in servers):
        repairs.append("add `check-ssl verify none` to each server, since an API server refuses plain HTTP")
    if repairs and not any("/readyz" in line.text for line in backend.lines):
        repairs.append("let the check request /readyz")
    return "; also, ".join(repairs)
