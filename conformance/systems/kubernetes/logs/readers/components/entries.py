"""The lines of ordinary logs that are about leaders. There are few of them, so all are kept."""

from __future__ import annotations

from dataclasses import dataclass, field

from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.origins import Origin
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import Time

AT_ONCE_S = 1.0
"""Connections that break within this time have one cause."""


@dataclass(slots=True, eq=False)
class Log:
    """The lines of one component in one file, in the order in which it wrote them."""

    path: str
    origin: Origin
    name: str = ""
    entries: list[Entry] = field(default_factory=list)
    bursts: dict[tuple[str, str], Entry] = field(default_factory=dict)
    zones: list[Time] = field(default_factory=list)
    """Some times with a zone, also of lines that are no entries."""


@dataclass(slots=True, eq=False)
class Entry:
    """A line with what its pattern has found in it, as `Kind` explains, and its `Time`. It stands for `count` equal lines."""

    log: Log = field(repr=False)
    line: int
    kind: Kind
    time: float
    has_zone: bool
    has_year: bool
    is_whole: bool
    ahead_s: float | None
    pid: str
    member: str
    term: int | None
    other: str
    hint: str
    """For hashicorp/raft, the name of the logger, which tells Consul, Nomad and Vault apart."""
    last: tuple[int, ...] = ()
    """The term and index of the member's last entry, if the line has them. `offered` are those of a candidate."""
    offered: tuple[int, ...] = ()
    commit: int = 0
    count: int = 1

    def evidence(self, what: str) -> Evidence:
        """The line, as part of a proof."""
        return Evidence(self.log.path, self.line, what)
