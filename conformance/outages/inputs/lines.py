"""Finds the line of the user's files that has a setting, and quotes it.

These files have many formats, and a token can stand on the same line as a timer. So a quote has only words that are known to be
harmless: keys, small numbers, addresses without credentials, the keywords of tools, and what `--describe` prints anyway.
"""

import json
import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from functools import cached_property

from msgspec import structs

from kubeproof.conformance.outages.inputs.readers.facts import Tree, Value, strip_sources
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text
from kubeproof.conformance.outages.inputs.records import ENDPOINT, Process, Source
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.settings.configuration import Keys
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

LINE_LENGTH_MAX = 200
HIDDEN = "..."
ADDRESS = re.compile(r"""https?://(?:[\w.-]+|\[[\da-fA-F:]+\]):\d{1,5}/?(?=[\s,}\]"']|$)(?!.*@)""")
"""A URL that has only a host and a port. Before an `@`, these could be a user and the start of a password."""
WORD = re.compile("(" + ADDRESS.pattern + r"""|[^\s{}\[\],:="']+)(?=(["']?:(?:\s|$))?)""")
"""A word, and the colon that makes it a key."""
COMMENT = re.compile(r"(^|\s)[#!].*")
CREDENTIAL = re.compile(r"pass|token|secret|auth|key|credential|cookie|hdr|header", re.IGNORECASE)
KEY = re.compile(r"[A-Za-z_-]+")
AMOUNT = re.compile(r"-?\d{1,5}(\.\d{1,3})?|(\d{1,6}(ms|s|m|h))+")
KEYWORD = re.compile(
    r"|true|false|stacked|control-plane|workers|replicas|value|maxSurge|leaseDuration|renewDeadline|retryPeriod|Node|Pod|v1"
    r"|backend|listen|(default-)?server|check(-ssl)?|verify|none|inter|fall|rise|option|httpchk|ssl-hello-chk"
    r"|GET|(tcp|http)-check|timeout|connect|on-marked-down|shutdown-sessions|vrrp_instance|advert_int|interval|weight|vip_[a-z]+"
    r"|etcd-servers|endpoints|datastore-endpoint"
)


@dataclass(frozen=True)
class Lines:
    """The files of a cluster. Where none has a setting, its place is the parent key, or else the first file."""

    written: Field
    """The description, which may be empty."""
    tree: Tree
    texts: Mapping[str, Text]
    origins: Mapping[Ref, Origin] = field(default_factory=dict)

    def locate(self, source: Source | None) -> Place:
        """Return the place of a source. Its quote is empty if the line is too long to help."""
        if source and source.file not in self.texts and any(origin.file == source.file for origin in self.origins.values()):
            return Place("", source.file, source.line)
        if source is None or not source.line or source.file not in self.texts:
            return Place("", self.written.origin.file, None)
        line = "".join(self.texts[source.file].lines[source.line - 1 : source.line])
        quote = conceal_words(line, self._words) if len(line) <= LINE_LENGTH_MAX else ""
        return Place("", source.file, source.line, quote=quote)

    def locate_key(self, *keys: str) -> Place:
        """Return the place of a key of the description, or of the line from which it has its value."""
        return self.locate(find_source(self.tree, keys) or self._find_written(*keys))

    def locate_zone(self, machine: str) -> Place:
        """Return the place that puts a machine into its zone."""
        zone = self.written.get("machines", machine, "zone")
        return self.locate(zone.source) if zone else self.locate_key("machines", machine)

    def locate_endpoint(self, *keys: str, of: str = ENDPOINT) -> Place:
        """Return the place of a setting of an endpoint. One that a balancer's file lacks belongs to its servers."""
        source = find_source(self.tree, (of, *keys))
        program = find_source(self.tree, (of, "kind"))
        if source is None and program and program != self._find_written(of, "kind"):
            source = find_source(self.tree, (of, "backends")) or program
        if source or not self.written:
            return self.locate(source)
        return structs.replace(self.locate(self._find_written(of, *keys)), what=f"add the key `{'.'.join((of, *keys))}`")

    def locate_flag(self, process: Process, *names: str) -> Place:
        """Return the place of the first of some flags that is set, or else of another flag of the process."""
        given = {name: flag.source for name, flag in process.flags.items() if flag.source.line}
        source = next((given[name] for name in names if name in given), None)
        if source:
            return self.locate(source)
        place = self.locate(self._find_written("flags", process.component) or next(iter(given.values()), None))
        return structs.replace(place, what="add the flag here") if place.line else place

    def locate_workload(self, workload: Ref, *keys: str) -> Place:
        """Return the place of a workload's field. It is quoted later, by the rules for manifests."""
        origin = self.origins.get(workload)
        if origin is None:
            return self.locate_key("workloads")
        return Place("", origin.file, origin.find_line(*keys), origin.foreign_source)

    def _find_written(self, *keys: str) -> Source | None:
        return self.written.get(*keys).source if keys[0] in self.written.list_keys() else None

    @cached_property
    def _words(self) -> set[str]:
        return {word for word, _ in WORD.findall(json.dumps(strip_sources(self.tree), ensure_ascii=False))}


def find_source(tree: Tree | Value, keys: Keys) -> Source | None:
    """Return the line from which a key of the long form has its value, or one of its values."""
    if isinstance(tree, Value):
        return tree.source if tree.source.line else None
    if keys:
        return find_source(tree.get(str(keys[0]), {}), keys[1:])
    return next(filter(None, (find_source(inner, ()) for inner in tree.values())), None)


def conceal_words(line: str, known: Collection[str]) -> str:
    """Return a line without its comment and its unknown words. It ends where a credential may start."""
    line = COMMENT.sub("", line).rstrip()
    quote = ""
    end = 0
    is_harmless = True
    for found in WORD.finditer(line):
        word, colon = found.groups()
        separator = line[end : found.start()]
        end = found.end()
        if word not in known and CREDENTIAL.search(word):
            return quote if quote.endswith(HIDDEN) else quote + separator + HIDDEN
        # A number or an address is as harmless as the word before it, and an unknown key may name a secret.
        if not AMOUNT.fullmatch(word) and not ADDRESS.fullmatch(word):
            name = word.lstrip("-")
            is_harmless = name in known or bool(KEYWORD.fullmatch(name))
        if is_harmless or (colon and KEY.fullmatch(word)):
            quote += separator + word
        elif not quote.endswith(HIDDEN):
            quote += separator + HIDDEN
    return quote + line[end:]
