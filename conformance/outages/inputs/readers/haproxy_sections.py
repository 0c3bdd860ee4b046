"""Parses haproxy.cfg into sections and servers, each with what it inherits. haproxy.py gives them their meaning."""

import re
from dataclasses import dataclass, field
from functools import cached_property
from itertools import pairwise

from kubeproof.conformance.outages.inputs.readers import keywords
from kubeproof.conformance.outages.inputs.readers.addresses import parse_host
from kubeproof.conformance.outages.inputs.readers.facts import MALFORMED, Facts, Machine
from kubeproof.conformance.outages.inputs.readers.haproxy_syntax import is_well_formed
from kubeproof.conformance.outages.inputs.readers.texts import Text, reject
from kubeproof.conformance.outages.inputs.records import Setting, Source
from kubeproof.conformance.run.settings.names import is_misspelling

MAX_INHERITED = 500
"""The most settings that a section takes from its defaults, or a server from `default-server`. They are copied for each."""
Options = dict[str, Setting]


@dataclass
class Section:
    """A section. Its lines start with those of its `defaults`."""

    kind: str
    name: str
    source: Source
    lines: list[Setting] = field(default_factory=list)
    statements: list[Setting] = field(default_factory=list)
    """The conditions, loops and variables of a template."""
    malformed: list[Source] = field(default_factory=list)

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
class Server:
    """A server of a backend, with the options of the `default-server` before it."""

    machine: Machine
    port: str
    options: Options


def parse_sections(facts: Facts, text: Text) -> list[Section]:
    """Return the sections of a file, and note each line that belongs to none. Raises InvalidInput."""
    sections = [Section("defaults", "", text.locate())]
    defaults: dict[str | None, Section] = {None: sections[0]}  # The latest has the key None, too.
    statements = text.list_statements()
    for number, line in enumerate(text.mask().lines, 1):
        source = text.locate(number)
        words = re.sub(r"[\"']|(?<!\\)#.*", "", line).split() or [""]
        if number in statements or words[0] == ".if" or words[0].startswith("$"):
            sections[-1].statements.append(Setting(statements.get(number, ""), source))
        if not words[0]:
            continue
        if words[0] in keywords.TOP_LEVEL:  # The file of keepalived follows in the same text.
            sections.append(Section("keepalived", "", source))
            continue
        if _is_misplaced(words, sections):
            facts.add_gap(MALFORMED, f"the line at {source}, which is no keyword that HAProxy has there")
        if words[0] not in keywords.SECTIONS:
            sections[-1].lines.append(Setting(" ".join(words), source))
            if sections[-1].kind in keywords.PROXY_SECTIONS and not is_well_formed(line):
                sections[-1].malformed.append(source)
            continue
        section = Section(words[0], "".join(words[1:2]), source)
        inherited = defaults.get(words[-1] if "from" in words else None)
        if inherited and (section.kind != "defaults" or "from" in words):
            if max(len(inherited.lines), len(inherited.statements)) > MAX_INHERITED:
                raise reject(inherited.source, f"defaults: expected at most {MAX_INHERITED} settings")
            section.lines += inherited.lines
            section.statements += inherited.statements
            section.malformed += inherited.malformed
        if section.kind == "defaults":
            defaults[None] = defaults[section.name] = section
        if len(words) == 3:  # Before 1.6, the address could follow the name.
            section.lines.append(Setting(f"bind {words[2]}", source))
        sections.append(section)
    return sections


def _is_misplaced(words: list[str], sections: list[Section]) -> bool:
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


def _split(address: str) -> tuple[str, str]:
    """Return the host and the port. For HAProxy, the last colon starts the port also in IPv6 without brackets."""
    host, has_port, port = address.rpartition(":")
    return (parse_host(host), port) if has_port else (parse_host(address), "")


def list_servers(backend: Section) -> list[Server]:
    """Return the servers of a backend. Raises InvalidInput."""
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
                servers.append(Server(Machine(name, source, addresses=[host]), port, _read_options(words, source, defaults)))
    return servers


def _read_options(words: list[str], source: Source, defaults: Options) -> Options:
    """Return each word with the one after it, which is its value if it takes one."""
    options = dict(defaults)
    for word, following in pairwise([*words, ""]):
        options.pop("disabled" if word == "enabled" else word.removeprefix("no-"), None)
        options[word] = Setting(following, source)
    return options
