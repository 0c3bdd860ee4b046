"""Reads haproxy.cfg: the backend with the API servers, their health check, and what happens to connections.

Defaults and inheritance follow HAProxy's doc/configuration.txt.
"""

from __future__ import annotations

import re
from collections import defaultdict
from dataclasses import dataclass, field, replace
from functools import cached_property
from itertools import pairwise

from kubeproof.conformance.failover.inputs.readers import keywords
from kubeproof.conformance.failover.inputs.readers.addresses import LOCALHOST, parse_host
from kubeproof.conformance.failover.inputs.readers.facts import ENDPOINT_TIMERS, MALFORMED, Facts, Machine, Provider, Tree, Value
from kubeproof.conformance.failover.inputs.readers.texts import LOOP, Text, has_variable, reject
from kubeproof.conformance.failover.inputs.records import Setting, Source
from kubeproof.conformance.run.names import is_misspelling

PROXY = re.compile(r"^[ \t]*(frontend|backend|listen)[ \t]+[^\s=:](?![^#\n]*\s\{(?:\s|\}|$))[^;\n]*$", re.MULTILINE)
"""The heading of a proxy. One of Terraform or Varnish opens a brace, and a line of nginx ends with a semicolon."""
MANUAL = Source("doc/configuration.txt", default_of="HAProxy")
UNITS = {"us": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600, "d": 86400}
API_PORT = "6443"
API_NAME = re.compile(r"api[-_]?server|kube|k8s|k3s|rke|master|control", re.IGNORECASE)
OTHER_PORTS = re.compile(r"22|80|2379|8132|9345|22623|5000[01]|3[012]\d\d\d")
"""SSH, HTTP, etcd, konnectivity, the supervisor of RKE2, the installers of OpenShift and Talos, and NodePorts."""
CHECKS = ("option httpchk", "option ssl-hello-chk", "option tcp-check", "option external-check")
MAX_CHARACTERS = 4_000_000
MAX_INHERITED = 500
"""The most settings that a section takes from its defaults, or a server from `default-server`. They are copied for each."""
WORDS_BEFORE_OPTIONS = {"default-server": 1, "server": 3, "server-template": 4}
Options = dict[str, Setting]


@dataclass
class _Section:
    """A section. Its lines start with those of its `defaults`."""

    kind: str
    name: str
    source: Source
    lines: list[Setting] = field(default_factory=list)
    statements: list[Setting] = field(default_factory=list)

    def list_values(self, *keywords: str) -> list[Setting]:
        """Return what follows some keywords, in the order of the lines."""
        values = []
        for text, source in self.lines:
            for keyword in keywords:
                if f"{text} ".startswith(f"{keyword} "):
                    values.append(Setting(text.removeprefix(keyword).strip(), source))
                elif text == f"no {keyword}":
                    values.clear()
        return values

    def get(self, *keywords: str) -> Setting | None:
        """Return the last value of some keywords."""
        return next(reversed(self.list_values(*keywords)), None)

    # A frontend may have thousands of backends, each of which needs the following.

    @cached_property
    def binds(self) -> set[tuple[str, str]]:
        """The hosts and ports on which it listens."""
        return {_split(address) for bind in self.list_values("bind") for address in bind.text.partition(" ")[0].split(",")}

    @cached_property
    def ports(self) -> set[str]:
        """The ports on which it listens."""
        return {port for _, port in self.binds}

    @cached_property
    def client_timeout(self) -> Setting | None:
        """How long a client may be idle."""
        return self.get("timeout client", "clitimeout")


@dataclass
class _Server:
    machine: Machine
    port: str
    options: Options


def read(facts: Facts, text: Text) -> bool:
    """Read a text if it is such a file. Raises InvalidInput."""
    if not PROXY.search(text.content):
        return False
    if len(text.content) > MAX_CHARACTERS:
        raise reject(text.locate(), f"expected a haproxy.cfg of at most {MAX_CHARACTERS:,} characters")
    backends = _pair_backends(_parse(facts, text))
    ranks = [_rank(backend, frontends) for backend, frontends in backends]
    best = max(ranks, default=0)
    if not best and text.folder and all(server.port.isdecimal() for own, _ in backends for server in _list_servers(own)):
        return False  # It balances an application.
    if not best:
        advice = "none has the port 6443 or a name such as kube-apiserver; write `endpoint`"
        facts.add_gap("haproxy", f"which backend of HAProxy at {text.locate()} has the API servers ({advice})")
        return True
    others = []
    used: dict[Source, _Section] = {}  # Many backends may share a frontend.
    for (backend, frontends), rank in zip(backends, ranks, strict=True):
        if rank == best:
            facts.balancers.append(replace(_read_backend(facts, backend, frontends), is_guessed=rank == 1))
            used |= {section.source: section for section in (backend, *frontends)}
        else:
            others.append(backend.name)
    for line in (line for section in used.values() for line in section.lines):
        if not _is_well_formed(line.text.split()):
            facts.add_gap(MALFORMED, f"the line at {line.source}, which lacks a word or has one that HAProxy does not know")
    if others:
        facts.assumptions.append(f"these backends of {text.file} have no API servers: {', '.join(others)}")
    return True


def _parse(facts: Facts, text: Text) -> list[_Section]:
    sections = [_Section("defaults", "", text.locate())]
    defaults: dict[str | None, _Section] = {None: sections[0]}  # The latest has the key None, too.
    statements = text.list_statements()
    for number, line in enumerate(text.mask().lines, 1):
        source = text.locate(number)
        words = re.sub(r"[\"']|(?<!\\)#.*", "", line).split() or [""]
        if number in statements or words[0] == ".if" or words[0].startswith("$"):
            sections[-1].statements.append(Setting(statements.get(number, ""), source))
        if not words[0]:
            continue
        if words[0] in keywords.TOP_LEVEL:  # The file of keepalived follows in the same text.
            sections.append(_Section("keepalived", "", source))
            continue
        if _is_misplaced(words, sections):
            facts.add_gap(MALFORMED, f"the line at {source}, which is no keyword that HAProxy has there")
        if words[0] not in keywords.SECTIONS:
            sections[-1].lines.append(Setting(" ".join(words), source))
            continue
        section = _Section(words[0], "".join(words[1:2]), source)
        inherited = defaults.get(words[-1] if "from" in words else None)
        if inherited and (section.kind != "defaults" or "from" in words):
            if max(len(inherited.lines), len(inherited.statements)) > MAX_INHERITED:
                raise reject(inherited.source, f"defaults: expected at most {MAX_INHERITED} settings")
            section.lines += inherited.lines
            section.statements += inherited.statements
        if section.kind == "defaults":
            defaults[None] = defaults[section.name] = section
        if len(words) == 3:  # Before 1.6, the address could follow the name.
            section.lines.append(Setting(f"bind {words[2]}", source))
        sections.append(section)
    return sections


def _is_misplaced(words: list[str], sections: list[_Section]) -> bool:
    """Whether a line does not belong to the last section. It may be a damaged heading, which changes all that follows."""
    keyword = words[1] if words[0] in ("no", "default") and len(words) > 1 else words[0]
    if keyword.startswith(("$", ".")):
        return False
    if words[0] in keywords.PROXY_SECTIONS:
        names = words[1:-2] if words[-2:-1] == ["from"] else words[1:]
        return len(names) > (2 if words[0] in ("listen", "frontend") else 1)
    if words[0] in keywords.SECTIONS:
        return False
    if len(sections) > 1 and sections[-1].kind in keywords.PROXY_SECTIONS:
        return keyword not in keywords.OF_PROXIES
    if sections[-1].kind == "global" and keyword in keywords.ONLY_OF_PROXIES:
        return True
    return any(is_misspelling(words[0], section) for section in keywords.PROXY_SECTIONS)


def _is_well_formed(words: list[str]) -> bool:
    """Whether a line of a proxy has known words where they can decide a time, and no parts of the next line."""
    if words[0] in ("no", "default"):
        words = words[1:]
    if not words or any(map(has_variable, words[:2])):
        return True
    keyword, *rest = words
    if keyword in keywords.SECOND_WORDS and "".join(rest[:1]).partition("(")[0] not in keywords.SECOND_WORDS[keyword]:
        return False
    if keyword in WORDS_BEFORE_OPTIONS:
        return len(words) >= WORDS_BEFORE_OPTIONS[keyword] and _are_options(words[WORDS_BEFORE_OPTIONS[keyword] :])
    return len(words) == keywords.WORDS_OF_LINES.get(keyword, len(words)) and not {"default-server", "http-check"} & {*rest}


def _are_options(words: list[str]) -> bool:
    rest = iter(words)
    for word in rest:
        if word.startswith("$") or word == "agent-send":  # A variable or a quoted text may be several words.
            return True
        if word.partition("(")[0] in keywords.SERVER_OPTIONS:
            next(rest, None)
        elif keywords.SERVER_SWITCHES.isdisjoint((word, word.removeprefix("no-"))):
            return False
    return True


def _pair_backends(sections: list[_Section]) -> list[tuple[_Section, list[_Section]]]:
    """Return each backend with the frontends that use it."""
    frontends: dict[str, list[_Section]] = defaultdict(list)
    for section in sections:
        for name in {use.text.partition(" ")[0] for use in section.list_values("default_backend", "use_backend")}:
            frontends[name].append(section)
    backends = [section for section in sections if section.kind in ("backend", "listen")]
    return [(backend, [backend] if backend.kind == "listen" else frontends[backend.name]) for backend in backends]


def _split(address: str) -> tuple[str, str]:
    """Return the host and the port. For HAProxy, the last colon starts the port also in IPv6 without brackets."""
    host, has_port, port = address.rpartition(":")
    return (parse_host(host), port) if has_port else (parse_host(address), "")


def _rank(backend: _Section, frontends: list[_Section]) -> int:
    """Return how clearly a backend has the API servers: by a port, or only by its name or its check. 0 means not at all."""
    ports = {server.port for server in _list_servers(backend)}
    if API_PORT in ports or any(API_PORT in frontend.ports for frontend in frontends):
        return 4 if frontends else 3
    names = " ".join(section.name for section in (backend, *frontends))
    if any(map(OTHER_PORTS.fullmatch, ports)) or re.search("ingress|stats|dashboard|worker|etcd", names):
        return 0
    if API_NAME.search(names):
        return 2 if "api" in names else 1
    return 1 if ports and any("/readyz" in line.text for line in backend.lines) else 0


def _list_servers(backend: _Section) -> list[_Server]:
    servers = []
    defaults: Options = {}
    for text, source in backend.lines:
        match text.split():
            case ["default-server", *words]:
                defaults = _read_options(words, source, defaults)
                if len(defaults) > MAX_INHERITED:
                    raise reject(source, f"default-server: expected at most {MAX_INHERITED} options and values")
            case ["server", name, address, *words] | ["server-template", name, _, address, *words]:
                host, port = _split(address)
                servers.append(_Server(Machine(name, source, addresses=[host]), port, _read_options(words, source, defaults)))
    return servers


def _read_options(words: list[str], source: Source, defaults: Options) -> Options:
    """Return each word with the one after it, which is its value if it takes one."""
    options = dict(defaults)
    for word, following in pairwise([*words, ""]):
        options.pop("disabled" if word == "enabled" else word.removeprefix("no-"), None)
        options[word] = Setting(following, source)
    return options


def _list_active(servers: list[_Server]) -> list[_Server]:
    """Return the servers that can get a connection. A backup gets none unless checks can take all others out."""
    servers = [server for server in servers if "disabled" not in server.options]
    servers = [server for server in servers if "weight" not in server.options or server.options["weight"].text != "0"]
    primaries = [server for server in servers if "backup" not in server.options]
    return servers if all("check" in server.options for server in primaries) else primaries


def _read_backend(facts: Facts, backend: _Section, frontends: list[_Section]) -> Provider:
    servers = _list_active(_list_servers(backend))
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
    provider.check_repair = _find_check_repair(backend, servers)
    closing = [server.options["on-marked-down"] for server in servers if {"check", "on-marked-down"} <= server.options.keys()]
    provider.keys["closes-connections"] = Value(len(closing) == len(servers), closing[0].source if closing else MANUAL)
    if idle := _read_idle_timeout(facts, backend, frontends):
        provider.keys["idle-timeout"] = idle
    _note_unmodelled(facts, backend, servers)
    return provider


def _read_check(facts: Facts, backend: _Section, servers: list[_Server]) -> Tree:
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
        "path": _read_path(facts, backend, servers[0].options),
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


def _read_path(facts: Facts, backend: _Section, options: Options) -> Value:
    """Return what a check notices. Of several kinds of check, the last one counts."""
    last = backend.get(*CHECKS)
    if last is None or last != backend.get("option httpchk"):
        return Value("tcp", (last or options["check"]).source)
    request = next((send for send in backend.list_values("http-check send") if "uri " in send.text), last)
    if _checks_without_tls(backend, options):
        facts.add_gap("haproxy", f"the check at {last.source}, which lacks check-ssl, so that every API server fails it")
    path = re.search(r"(?:^| )(/readyz|/healthz|/livez)(?![\w/])", request.text)
    accepts_refusal = any(re.search("40[13]", expected.text) for expected in backend.list_values("http-check expect"))
    if path is None or accepts_refusal or "exclude=etcd" in request.text:
        return Value("tcp", request.source)
    return Value(path[1], request.source)


def _checks_without_tls(backend: _Section, options: Options) -> bool:
    """Whether `option httpchk` sends plain HTTP to the port of the API server, which refuses it."""
    has_tls = any("ssl" in connect.text.split() for connect in backend.list_values("http-check connect"))
    return not has_tls and not options.keys() & {"check-ssl", "ssl", "port"}


def _find_check_repair(backend: _Section, servers: list[_Server]) -> str:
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
    if repairs and any(_checks_without_tls(backend, server.options) for server in servers):
        repairs.append("add `check-ssl verify none` to each server, since an API server refuses plain HTTP")
    if repairs and not any("/readyz" in line.text for line in backend.lines):
        repairs.append("let the check request /readyz")
    return "; also, ".join(repairs)


def _read_idle_timeout(facts: Facts, backend: _Section, frontends: list[_Section]) -> Value | None:
    settings = [frontend.client_timeout for frontend in frontends]
    settings.append(backend.get("timeout server", "srvtimeout"))
    if tunnel := backend.get("timeout tunnel"):
        settings = [tunnel]
    times = [_read_time(facts, "timeout", setting, 0) for setting in settings]
    return min((time for time in times if time.content), key=lambda time: time.content, default=None)


def _note_unmodelled(facts: Facts, backend: _Section, servers: list[_Server]) -> None:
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
