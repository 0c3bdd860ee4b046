"""Reads keepalived.conf: how soon VRRP moves the address, what its scripts track, and a virtual server for the API.

The files of all machines are read together, since a script with a weight moves the address only if it outweighs the difference
between their priorities. Defaults are those of keepalived.conf(5).
"""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass, field

from kubeproof.conformance.outages.inputs.readers import keywords
from kubeproof.conformance.outages.inputs.readers.addresses import parse_host
from kubeproof.conformance.outages.inputs.readers.facts import (
    ENDPOINT_TIMERS,
    MALFORMED,
    TRACK_SCRIPT,
    Facts,
    HealthRequest,
    IgnoredScript,
    Machine,
    Provider,
    Tree,
    Value,
    strip_sources,
)
from kubeproof.conformance.outages.inputs.readers.texts import LOOP, Text, has_variable, reject
from kubeproof.conformance.outages.inputs.records import Setting, Source
from kubeproof.conformance.run.settings.names import is_misspelling

SIGN = re.compile(r"^[ \t]*(vrrp_instance|virtual_server)[ \t]+[^\s=:]", re.MULTILINE)
TOKEN = re.compile(r""""[^"]*"|'[^']*'|[#!].*|[{}]|[^\s{}#]+""")
MANUAL = Source("keepalived.conf(5)", default_of="keepalived")
OWNER_PRIORITY = 255
DEPTH_MAX = 100
API_NAME = re.compile(r"api|kube|k8s|k3s|6443", re.IGNORECASE)
BALANCER = re.compile(r"haproxy|nginx|envoy", re.IGNORECASE)
HEALTH = re.compile(r"/(readyz|healthz|livez)(?![\w/])")
REFUSAL = re.compile(r"\b40[13]\b")
CREDENTIALS = re.compile(r"\s(--cert|--certificate|-[a-zA-Z]*E|--oauth2-bearer)[\s=]|(?i:authorization:)|\bkubectl\s|http://")
"""With these, a script needs no anonymous access. An API server has only HTTPS, so plain HTTP goes to a proxy."""


@dataclass
class _Block:
    """A line, with the lines between its braces."""

    words: list[str]
    source: Source
    children: list[_Block] = field(default_factory=list)

    @property
    def argument(self) -> str:
        return " ".join(self.words[1:])

    def find_all(self, *keywords: str) -> list[_Block]:
        return [child for child in self.children if child.words[0] in keywords]

    def list_entries(self, *keywords: str) -> list[_Block]:
        return [entry for block in self.find_all(*keywords) for entry in block.children]

    def get(self, *keywords: str) -> Setting | None:
        """Return the word after a keyword, which may share its line with others."""
        for child in reversed(self.children):
            for word, following in zip(child.words, [*child.words[1:], ""], strict=True):
                if word in keywords:
                    return Setting(following, child.source)
        return None

    def read_number(self, facts: Facts, keyword: str, default: float, least: float = 0) -> Value:
        return facts.read_number(keyword, self.get(keyword), Value(default, MANUAL), least)


def read_all(facts: Facts, texts: Sequence[Text], scripts: Mapping[str, Text]) -> None:
    """Read the files of one cluster. `scripts` has the other files of the input by their names. Raises InvalidInput."""
    instances = []
    for text in texts:
        root = _parse(facts, text)
        for block in _list_unknown(root):
            facts.add_gap(MALFORMED, f"the line at {block.source}, which is no keyword that keepalived has there")
        servers = [server for server in root.find_all("virtual_server") if _serves_api(server)]
        has_loop = any(map(LOOP.search, text.list_statements().values()))
        facts.balancers += [_read_virtual_server(facts, root, server, has_loop) for server in servers]
        own = _choose_instances(facts, root)
        instances += [(root, instance) for instance in own]
        if not servers and not own:
            facts.add_gap("keepalived", f"keepalived at {root.source}, which has no vrrp_instance and no server on port 6443")
        for line in root.find_all(*keywords.INCLUDES):
            facts.add_gap("include", f"the files that {line.source} includes")
        for number in [*text.list_statements()][:1]:
            facts.add_gap("template", f"what the template generates at {text.locate(number)} (give the rendered file)")
    peers = [instance for _, instance in instances]
    ids = {setting.text for peer in peers if (setting := peer.get("virtual_router_id"))}
    if len(ids) > 1:
        facts.add_gap("keepalived", f"instances with different virtual_router_id, at {peers[0].source} and {peers[-1].source}")
    may_tie = len(peers) > 2 and len({*map(_read_priority, peers)}) < len(peers)
    if may_tie:
        facts.assumptions.append("backups of keepalived with equal priorities can both take the address, which delays its move")
    elif 0 < len(peers) <= 2:
        facts.assumptions.append("no two backups of keepalived have equal priorities (give the files of all machines)")
    for root, instance in instances:
        router = _read_instance(facts, root, instance, may_tie=may_tie)
        tracked = []
        for script in _list_tracked(root, instance):
            if reason := _explain_idle_weight(facts, script, instance, peers):
                _note_ignored(facts, script, reason, instance, router, scripts)
            else:
                tracked.append(script)
        if tracked:
            _read_script(facts, tracked[0], instance, router, scripts)
        for script in [*tracked[1:], *instance.find_all("track_file"), *root.find_all("vrrp_sync_group")]:
            facts.add_gap(TRACK_SCRIPT, f"what else keepalived tracks at {script.source}")
        # In a cloud, such a script asks the provider to move the address.
        for line in instance.find_all("notify", "notify_master"):
            facts.add_gap(ENDPOINT_TIMERS, f"the script that keepalived runs at {line.source}, which may delay the new address")
        facts.routers.append(router)


def _parse(facts: Facts, text: Text) -> _Block:
    stack = [_Block([], text.locate())]
    for number, line in enumerate(text.mask().lines, 1):
        current = None
        for token in TOKEN.findall(line):
            if token[0] in "#!":
                break
            if token == "{":
                stack += stack[-1].children[-1:]
                if len(stack) > DEPTH_MAX:
                    raise reject(text.locate(number), f"expected blocks that are nested at most {DEPTH_MAX} levels deep")
                current = None
            elif token == "}":
                if len(stack) == 1:
                    facts.add_gap(MALFORMED, f"the brace at {text.locate(number)}, which closes no block")
                stack = stack[:-1] or stack
                current = None
            elif current is None:
                current = _Block([token], text.locate(number))
                stack[-1].children.append(current)
            else:
                current.words.append(token.strip("\"';"))
    for block in stack[1:2]:
        facts.add_gap(MALFORMED, f"the block at {block.source}, which lacks a closing brace")
    return stack[0]


def _list_unknown(root: _Block) -> Iterator[_Block]:
    """Yield the lines with unknown keywords. keepalived skips them, and so its defaults apply in place of what was meant."""
    is_foreign = False
    for block in root.children:
        keyword = block.words[0]
        # The file of HAProxy may follow in the same text.
        is_foreign = keyword in keywords.SECTIONS or (is_foreign and keyword not in keywords.TOP_LEVEL)
        if not (is_foreign or keyword in keywords.INCLUDES):
            yield from _list_unknown_within(block, keywords.TOP_LEVEL)
    for line in root.list_entries("global_defs"):
        if line.words[0] in keywords.BLOCKS or any(is_misspelling(line.words[0], known) for known in keywords.READ_GLOBALS):
            yield line


def _list_unknown_within(block: _Block, known: frozenset[str]) -> Iterator[_Block]:
    keyword, *rest = block.words
    if keyword.startswith("@") and rest:  # The line applies only on some machines.
        keyword = rest[0]
    if keyword not in known and not keyword.startswith("$"):
        yield block
    elif keyword in keywords.BLOCKS:
        for child in block.children:
            yield from _list_unknown_within(child, keywords.BLOCKS[keyword])


def _list_addresses(instance: _Block, keyword: str) -> list[str]:
    return [parse_host(entry.words[0]) for entry in instance.list_entries(keyword)]


def _choose_instances(facts: Facts, root: _Block) -> list[_Block]:
    """Return the instances that have the address of the API, or else those that are named after it, or else all."""
    instances = root.find_all("vrrp_instance")
    known = {address.text for address in facts.api_addresses}
    chosen = [instance for instance in instances if known.intersection(_list_addresses(instance, "virtual_ipaddress"))]
    if not chosen:
        for instance in instances:
            if any(API_NAME.search(block.argument) for block in (instance, *_list_tracked(root, instance))):
                chosen.append(instance)
    for instance in instances:
        if chosen and instance not in chosen:
            facts.assumptions.append(f"the vrrp_instance at {instance.source} is not that of the API")
    return chosen or instances


def _read_arp_delay(facts: Facts, root: _Block, instance: _Block) -> float:
    """Return the seconds after which a new holder repeats its gratuitous ARP."""
    inherited = [block.get("vrrp_garp_master_delay") for block in root.find_all("global_defs")]
    setting = next(filter(None, [instance.get("garp_master_delay"), *inherited]), None)
    delay = facts.read_number("garp_master_delay", setting, Value(5, MANUAL))
    if not delay.content:
        facts.add_gap(ENDPOINT_TIMERS, f"when clients find the new holder, since {delay.source} turns the second ARP off")
    return float(delay.content)


def _read_instance(facts: Facts, root: _Block, instance: _Block, *, may_tie: bool) -> Provider:
    interval = instance.read_number(facts, "advert_int", 1, least=0.01)
    addresses = _list_addresses(instance, "virtual_ipaddress")
    versions = [instance.get("version"), *[block.get("vrrp_version") for block in root.find_all("global_defs")]]
    is_version_3 = any(version and version.text == "3" for version in versions) or ":" in "".join(addresses)
    missed = instance.read_number(facts, "down_timer_adverts", 3, least=1)
    # A backup waits for these advertisements and a skew: less than a second (RFC 3768), or than an interval (RFC 5798).
    seconds = missed.content * interval.content + (interval.content if is_version_3 else 1)
    if may_tie:  # Clients can keep the hardware address of the backup that has given way.
        seconds += _read_arp_delay(facts, root, instance)
    keys = {
        "kind": Value("vip", instance.source),
        "check": {
            "path": Value("ping", instance.source),
            "every": Value(seconds / 4, interval.source),
            "failures": Value(4, MANUAL),
        },
        "vrrp": {"machine": Value(round(seconds, 3), interval.source)},
    }
    hosts = _list_addresses(instance, "unicast_peer")
    own = instance.get("unicast_src_ip")
    if not hosts or own is None or any(map(has_variable, [own.text, *hosts])):
        return Provider(instance.source, keys, addresses)
    return Provider(instance.source, keys, addresses, hosts=[parse_host(own.text), *hosts])


def _list_tracked(root: _Block, instance: _Block) -> Iterator[_Block]:
    """Yield the definitions of what an instance tracks. Its own weight for one overrides that of the definition."""
    for entry in instance.list_entries("track_script", "track_process"):
        for script in root.find_all("vrrp_script", "vrrp_track_process"):
            if script.argument == entry.words[0]:
                yield _Block(script.words, script.source, [*script.children, entry])


def _starts_as_master(instance: _Block) -> bool:
    state = instance.get("state")
    return state is not None and state.text == "MASTER"


def _read_priority(instance: _Block) -> str:
    """Return the priority as written, or the default of vrrp_complete_instance in vrrp/vrrp.c."""
    if priority := instance.get("priority"):
        return priority.text
    return str(OWNER_PRIORITY if _starts_as_master(instance) else 100)


def _explain_idle_weight(facts: Facts, script: _Block, instance: _Block, peers: Sequence[_Block]) -> str:
    """Return why the weight of a script keeps it from moving the address, or "" if it can move it."""
    weight = script.read_number(facts, "weight", 0, least=-255)
    if not weight.content:
        return ""  # The instance enters the state FAULT.
    numbers = sorted(int(priority) for priority in map(_read_priority, peers) if re.fullmatch(r"\d{1,3}", priority))
    if OWNER_PRIORITY in numbers:
        return f"its owner, with the priority {OWNER_PRIORITY}, ignores scripts with weights"
    if instance.get("nopreempt") and not _starts_as_master(instance):
        return "nopreempt is set"
    if len(numbers) < 2:
        advice = "give the files of all machines"
        facts.add_gap(TRACK_SCRIPT, f"whether the weight at {weight.source} outweighs the other priorities ({advice})")
        return ""
    if numbers[-1] - numbers[-2] >= abs(weight.content):
        return "the priorities differ by at least that weight"
    return ""


def _note_ignored(
    facts: Facts, script: _Block, reason: str, instance: _Block, router: Provider, scripts: Mapping[str, Text]
) -> None:
    """Keep what a script would do without its weight, so that a fix can ask for that, and not for a new script."""
    weight = script.read_number(facts, "weight", 0, least=-255).source
    facts.assumptions.append(f"the weight at {weight} never moves the address, since {reason}")
    heeded = deepcopy(router)
    unused = Facts()  # What is unknown about a script without an effect is no gap.
    _read_script(unused, script, instance, heeded, scripts)
    facts.scripts += unused.scripts
    facts.ignored_scripts.append(IgnoredScript(weight, reason, heeded.keys))


def _read_script(facts: Facts, script: _Block, instance: _Block, router: Provider, scripts: Mapping[str, Text]) -> None:
    every = script.read_number(facts, "interval", 1, least=0.1)
    timeout = script.read_number(facts, "timeout", every.content)
    if not timeout.content:
        timeout = every
    failures = script.read_number(facts, "fall", 1, least=1)
    delay_s = instance.read_number(facts, "preempt_delay", 0).content + script.read_number(facts, "delay", 0).content
    seconds = failures.content * every.content + delay_s + router.keys["vrrp"]["machine"].content
    router.keys["vrrp"]["process"] = Value(round(seconds, 3), script.source)
    command = " ".join(line.argument for line in script.find_all("script", "process"))
    for word in command.split():
        if file := scripts.get(os.path.basename(word)):
            command += f"\n{file.content}"
            facts.scripts.append(file)
    if BALANCER.search(f"{script.argument} {command}"):
        router.keys["kind"] = Value("balancer", script.source)
    if not re.search(r"\b(curl|wget|nc|ss|netstat|killall|pidof|pgrep|pkill|ps|systemctl)\s|/dev/tcp/", command):
        if not script.get("process"):
            facts.add_gap(TRACK_SCRIPT, f"what the script at {script.source} checks, which is taken as the port (add its file)")
    # Without --fail, curl succeeds on any response.
    health = HEALTH.search(command) if re.search(r"\s-[a-zA-Z]*f|--fail|wget|http_code|grep.* .?ok", command) else None
    if health is None and "curl" in command and (path := HEALTH.search(command)):
        router.check_repair = "give curl in keepalived's script the option --fail, since it otherwise succeeds on any response"
        if path[0] != "/readyz":
            router.check_repair += ", and let it request /readyz"
    request = None
    if health:
        code = re.sub(r"(?m)^[ \t]*#.*", "", command)
        statuses = frozenset({200, *map(int, REFUSAL.findall(code))})
        request = HealthRequest(health[0], script.source, bool(CREDENTIALS.search(code)), statuses)
        if request.accepts_refusal:
            router.check_repair = "let keepalived's script accept only the status 200 of /readyz"
    router.keys["check"] = {
        **_note_request(facts, request, script.source),
        "every": every,
        "timeout": timeout,
        "failures": failures,
        "successes": script.read_number(facts, "rise", 1, least=1),
    }
    if timeout.content > every.content:  # A run is skipped while the last one hangs.
        router.keys["check"]["sequential"] = Value(True, Source("vrrp/vrrp_scheduler.c", default_of="keepalived"))


def _serves_api(server: _Block) -> bool:
    return any(block.words[-1] == "6443" or has_variable(block.words[-1]) for block in (server, *server.find_all("real_server")))


def _read_virtual_server(facts: Facts, root: _Block, server: _Block, has_loop: bool) -> Provider:
    provider = Provider(server.source, {"kind": Value("balancer", server.source)}, server.words[1:2])
    reals = [real for real in server.find_all("real_server") if real.argument]
    if not has_loop:
        provider.backends = [Machine("", real.source, addresses=[parse_host(real.words[1])]) for real in reals]
    for block in (server, *reals):
        for line in block.find_all("quorum", "inhibit_on_failure"):
            if line.argument != "1":
                facts.add_gap("keepalived", f"{line.words[0]} at {line.source}, which changes the effect of a failed check")
    checks = [real.find_all("TCP_CHECK", "SSL_GET", "HTTP_GET", "MISC_CHECK") for real in reals]
    if not checks or not all(checks):
        provider.keys["check"] = {"path": Value("none", server.source)}
        return provider
    # A check inherits from its real server, and that from the virtual one (check/check_data.c).
    inherited = [
        _Block(check.words, check.source, [*server.children, *real.children, *check.children])
        for real, own in zip(reals, checks, strict=True)
        for check in own
    ]
    has_certificate = any(block.get("certificate") for block in root.find_all("SSL"))
    first, *others = (_read_check(facts, check, has_certificate=has_certificate) for check in inherited)
    has_script = any(real.find_all("MISC_CHECK") for real in reals)
    if has_script or any(strip_sources(other) != strip_sources(first) for other in others):
        facts.add_gap("keepalived", f"the checks of {server.source}, which are scripts or differ")
    provider.keys["check"] = first
    return provider


def _note_request(facts: Facts, request: HealthRequest | None, source: Source) -> Tree:
    """Return the keys of `check` for a request. One that passes with a refusal notices no more than a check of the port."""
    if request is None:
        return {"path": Value("tcp", source)}
    facts.health_requests.append(request)
    keys = {"path": Value("tcp" if request.accepts_refusal else request.path, source)}
    return keys | {"credentials": Value(True, source)} if request.has_credentials else keys


def _read_check(facts: Facts, check: _Block, *, has_certificate: bool) -> Tree:
    url = " ".join(line.argument for line in check.list_entries("url"))
    request = None
    if health := HEALTH.search(url):
        statuses = frozenset(map(int, re.findall(r"\b(?:200|40[13])\b", url) or [200]))
        request = HealthRequest(health[0], check.source, has_certificate, statuses)
    retries = facts.read_number("retry", check.get("retry", "nb_get_retry"), Value(1, MANUAL))
    pauses = (
        check.read_number(facts, "delay_loop", 60, least=0.1),
        check.read_number(facts, "delay_before_retry", 3 if check.words[0] in ("HTTP_GET", "SSL_GET") else 1),
    )
    return {
        **_note_request(facts, request, check.source),
        "every": max(pauses, key=lambda pause: pause.content),
        "timeout": check.read_number(facts, "connect_timeout", 5),
        "failures": Value(retries.content + 1, retries.source),
        "sequential": Value(True, Source("check/check_tcp.c and check_http.c", default_of="keepalived")),
    }
