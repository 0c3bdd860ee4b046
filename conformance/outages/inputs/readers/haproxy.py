"""Reads haproxy.cfg: the backend with the API servers, their health check, and what happens to connections.

Defaults and inheritance follow HAProxy's doc/configuration.txt.
"""

import re
from collections import defaultdict
from dataclasses import replace

from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST
from kubeproof.conformance.outages.inputs.readers.facts import ENDPOINT_TIMERS, MALFORMED, Facts, Provider, Tree, Value
from kubeproof.conformance.outages.inputs.readers.haproxy_checks import (
    CHECKS,
    checks_without_tls,
    find_check_repair,
    find_request_line,
    has_credentials,
    read_request,
)
from kubeproof.conformance.outages.inputs.readers.haproxy_sections import Section, Server, list_servers, parse_sections
from kubeproof.conformance.outages.inputs.readers.texts import LOOP, Text, reject
from kubeproof.conformance.outages.inputs.records import Setting, Source

PROXY = re.compile(r"^[ \t]*(frontend|backend|listen)[ \t]+[^\s=:](?![^#\n]*\s\{(?:\s|\}|$))[^;\n]*$", re.MULTILINE)
"""The heading of a proxy. One of Terraform or Varnish opens a brace, and a line of nginx ends with a semicolon."""
MANUAL = Source("doc/configuration.txt", default_of="HAProxy")
UNITS = {"us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}
API_PORT = "6443"
API_NAME = re.compile(r"api[-_]?server|kube|k8s|k3s|rke|master|control", re.IGNORECASE)
OTHER_PORTS = re.compile(r"22|80|2379|8132|9345|22623|5000[01]|3[012]\d\d\d")
"""SSH, HTTP, etcd, konnectivity, the supervisor of RKE2, the installers of OpenShift and Talos, and NodePorts."""
MAX_CHARACTERS = 4_000_000


def read(facts: Facts, text: Text) -> bool:
    """Read a text if it is such a file. Raises InvalidInput."""
    if not PROXY.search(text.content):
        return False
    if len(text.content) > MAX_CHARACTERS:
        raise reject(text.locate(), f"expected a haproxy.cfg of at most {MAX_CHARACTERS:,} characters")
    backends = _pair_backends(parse_sections(facts, text))
    ranks = [_rank(backend, frontends) for backend, frontends in backends]
    best = max(ranks, default=0)
    if not best and text.folder and all(server.port.isdecimal() for own, _ in backends for server in list_servers(own)):
        return False  # It balances an application.
    if not best:
        advice = "none has the port 6443 or a name such as kube-apiserver; write `endpoint`"
        facts.add_gap("haproxy", f"which backend of HAProxy at {text.locate()} has the API servers ({advice})")
        return True
    others = []
    used: dict[Source, Section] = {}  # Many backends may share a frontend.
    for (backend, frontends), rank in zip(backends, ranks, strict=True):
        if rank == best:
            facts.balancers.append(replace(_read_backend(facts, backend, frontends), is_guessed=rank == 1))
            used |= {section.source: section for section in (backend, *frontends)}
        else:
            others.append(backend.name)
    for source in dict.fromkeys(source for section in used.values() for source in section.malformed):
        facts.add_gap(MALFORMED, f"the line at {source}, which lacks a word, or has one that HAProxy does not expect there")
    if others:
        facts.assumptions.append(f"these backends of {text.file} have no API servers: {', '.join(others)}")
    return True


def _pair_backends(sections: list[Section]) -> list[tuple[Section, list[Section]]]:
    """Return each backend with the frontends that use it."""
    frontends: dict[str, list[Section]] = defaultdict(list)
    for section in sections:
        for name in {use.text.partition(" ")[0] for use in section.list_values("default_backend", "use_backend")}:
            frontends[name].append(section)
    backends = [section for section in sections if section.kind in ("backend", "listen")]
    return [(backend, [backend] if backend.kind == "listen" else frontends[backend.name]) for backend in backends]


def _rank(backend: Section, frontends: list[Section]) -> int:
    """Return how clearly a backend has the API servers: by a port, or only by its name or its check. 0 means not at all."""
    ports = {server.port for server in list_servers(backend)}
    if API_PORT in ports or any(API_PORT in frontend.ports for frontend in frontends):
        return 4 if frontends else 3
    names = " ".join(section.name for section in (backend, *frontends))
    if any(map(OTHER_PORTS.fullmatch, ports)) or re.search("ingress|stats|dashboard|worker|etcd", names):
        return 0
    if API_NAME.search(names):
        return 2 if "api" in names else 1
    return 1 if ports and any("/readyz" in line.text for line in backend.lines) else 0


def _list_active(servers: list[Server]) -> list[Server]:
    """Return the servers that can get a connection. A backup gets none unless checks can take all others out."""
    servers = [server for server in servers if "disabled" not in server.options]
    servers = [server for server in servers if "weight" not in server.options or server.options["weight"].text != "0"]
    primaries = [server for server in servers if "backup" not in server.options]
    return servers if all("check" in server.options for server in primaries) else primaries


def _read_backend(facts: Facts, backend: Section, frontends: list[Section]) -> Provider:
    servers = _list_active(list_servers(backend))
    binds = {bind for frontend in frontends for bind in frontend.binds}
    hosts = {host for host, _ in binds}
    is_local = hosts == {LOCALHOST} and any(server.machine.addresses != [LOCALHOST] for server in servers)
    provider = Provider(backend.source, {"kind": Value("local" if is_local else "balancer", backend.source)}, sorted(hosts))
    provider.can_share_machine = {port for _, port in binds}.isdisjoint(server.port for server in servers)
    for statement in backend.statements[:1]:
        facts.add_gap("template", f"what the template generates at {statement.source} (give the rendered file)")
    if not servers:
        facts.add_gap("haproxy", f"the backend at {backend.source}, which has no active server")
        return provider
    if template := backend.get("server-template"):
        facts.add_gap("backends", f"the servers that DNS gives to {template.source}")
    elif not any(LOOP.search(statement.text) for statement in backend.statements):
        provider.backends = [server.machine for server in servers]
    provider.keys["check"] = _read_check(facts, backend, servers)
    if has_credentials(backend, servers):
        provider.keys["check"]["credentials"] = Value(True, backend.source)
    provider.check_repair = find_check_repair(backend, servers)
    closing = [server.options["on-marked-down"] for server in servers if {"check", "on-marked-down"} <= server.options.keys()]
    provider.keys["closes-connections"] = Value(len(closing) == len(servers), closing[0].source if closing else MANUAL)
    if idle := _read_idle_timeout(facts, backend, frontends):
        provider.keys["idle-timeout"] = idle
    _note_unmodelled(facts, backend, servers)
    return provider


def _read_check(facts: Facts, backend: Section, servers: list[Server]) -> Tree:
    """Return the check. If the servers have different ones, each value is the slowest."""
    connect = _read_time(facts, "timeout connect", backend.get("timeout connect", "contimeout"), 0)
    if unchecked := [server for server in servers if "check" not in server.options]:
        retries = facts.read_number("retries", backend.get("retries"), Value(3, MANUAL))
        redispatch = backend.get("option redispatch")
        if not (redispatch and retries.content and connect.content):
            return {"path": Value("none", unchecked[0].machine.source)}
        facts.add_gap(ENDPOINT_TIMERS, f"the retries at {redispatch.source}, which replace a health check for each connection")
        once = Value(1, redispatch.source)
        return {"path": Value("tcp", redispatch.source), "every": once, "timeout": connect, "failures": once}
    every = _find_largest([_read_time(facts, "inter", server.options.get("inter"), 2) for server in servers])
    timeout = _read_time(facts, "timeout check", backend.get("timeout check"), 0)
    connecting = connect if 0 < connect.content < every.content else every
    check = {
        "path": _read_path(facts, backend, servers),
        "every": every,
        "sequential": Value(True, Source("measured on 2.6", default_of="HAProxy")),
        "timeout": _find_largest([timeout, connecting]) if timeout.content else every,
    }
    for key, name, default in (("failures", "fall", 3), ("successes", "rise", 2)):
        counts = [facts.read_number(name, server.options.get(name), Value(default, MANUAL), least=1) for server in servers]
        check[key] = _find_largest(counts)
    for server in servers:
        if _read_time(facts, "downinter", server.options.get("downinter"), 0).content > every.content:
            facts.add_gap(ENDPOINT_TIMERS, f"downinter of HAProxy at {server.options['downinter'].source}")
    return check


def _read_path(facts: Facts, backend: Section, servers: list[Server]) -> Value:
    """Return what a check notices."""
    options = servers[0].options
    last = backend.get(*CHECKS) or options["check"]
    line = find_request_line(backend)
    if line is None:
        return Value("tcp", last.source)
    if checks_without_tls(backend, options):
        facts.add_gap("haproxy", f"the check at {last.source}, which lacks check-ssl, so that every API server fails it")
    request = read_request(backend, servers, line)
    facts.health_requests.append(request)
    is_health = request.path in ("/readyz", "/healthz", "/livez") and "exclude=etcd" not in line.text
    return Value(request.path if is_health and not request.accepts_refusal else "tcp", line.source)


def _read_idle_timeout(facts: Facts, backend: Section, frontends: list[Section]) -> Value | None:
    settings = [frontend.client_timeout for frontend in frontends]
    settings.append(backend.get("timeout server", "srvtimeout"))
    if tunnel := backend.get("timeout tunnel"):
        settings = [tunnel]
    times = [_read_time(facts, "timeout", setting, 0) for setting in settings]
    return min((time for time in times if time.content), key=lambda time: time.content, default=None)


def _note_unmodelled(facts: Facts, backend: Section, servers: list[Server]) -> None:
    if (mode := backend.get("mode")) and mode.text == "http":
        facts.add_gap("haproxy", f"mode http at {mode.source}, in which HAProxy balances single requests")
    if program := backend.get("option external-check"):
        facts.add_gap("haproxy", f"the external check at {program.source}")
    for server in servers:
        for name, option in server.options.items():
            if name in ("track", "agent-check", "addr") or (name == "port" and option.text != server.port):
                facts.add_gap("haproxy", f"{name} of HAProxy at {option.source}, which checks something else than the server")
            elif name in ("fastinter", "observe"):
                facts.add_gap(ENDPOINT_TIMERS, f"{name} of HAProxy at {option.source}")


def _read_time(facts: Facts, name: str, setting: Setting | None, default_s: float) -> Value:
    """Read a time, whose unit is by default the millisecond. Raises InvalidInput."""
    if setting and (found := re.fullmatch(rf"(\d{{1,10}})({'|'.join(UNITS)})?( .*)?", setting.text)):
        return Value(round(int(found[1]) * UNITS[found[2] or "ms"], 3), setting.source)
    return facts.read_number(name, setting, Value(default_s, MANUAL))


def _find_largest(values: list[Value]) -> Value:
    return max(values, key=lambda value: value.content)
