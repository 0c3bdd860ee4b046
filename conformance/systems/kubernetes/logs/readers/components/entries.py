"""The parsed form of ordinary component logs: an `Entry` for each relevant line, and a `Log` for each process in a file.

A line is relevant if it matches a pattern of messages.py, such as "became leader at term 5". There are few of these, so all
stay in memory. reader.py builds them, and the checks of this folder and the incident timeline read them.
"""

from contextlib import suppress
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple

from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.settings.durations import parse_duration
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.origins import Origin
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import Time

SIMULTANEOUS_S = 1.0
"""Events within this time, such as broken connections, are taken to have one cause."""


class Ending(NamedTuple):
    """An error without a header that follows the last line of a logger. Its process may have printed it, or the user's tool."""

    line: int
    error: str


@dataclass(slots=True, eq=False)
class Log:
    """The lines of one component in one file, in the order in which it wrote them."""

    path: str
    origin: Origin
    name: str = ""
    program: str = ""
    """The program that has printed its usage, or whose logger has written a crash."""
    entries: list[Entry] = field(default_factory=list)
    lines: list[Entry] = field(default_factory=list)
    """All that was read. Besides the other lists, it has the lines that only the model of the state needs."""
    errors: list[Entry] = field(default_factory=list)
    """Errors and failed heartbeats. They only explain, so they are kept apart from the entries that the checks read."""
    successes: list[Entry] = field(default_factory=list)
    """The lines that end a successful start. They only explain, too."""
    bursts: dict[tuple[Kind, str, bool, str], Entry] = field(default_factory=dict)
    zones: list[Time] = field(default_factory=list)
    """Some times with a zone, also of lines that are no entries."""
    possible_successors: list[Log] = field(default_factory=list, repr=False)
    """The later logs with other names, of which it is open whether they are of the same replica."""
    ending: Ending | None = None


@dataclass(slots=True, eq=False)
class Entry:
    """A recognized line, which stands for `count` equal ones.

    `time` to `ahead_s` are the fields of its `Time`. `member`, `term` and `other` are what its pattern has captured; `Kind`
    says what they mean for each message.
    """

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
    repeated_s: float = 0.0
    """How much later the last of the equal lines is."""
    error: str = ""
    """The error that the line states."""
    is_unserved: bool = False
    """Whether the line says that the API or etcd has not served a request of its process."""
    dependency: str = ""
    """The webhook or the KMS plugin for whose lack the API has refused a request."""
    warning: str = ""
    """The message of a line that is not marked as an error, but whose words tell of a failure."""
    longest_after_s: float = 0.0
    """How much later the equal line with the longest duration is. `longest_line` is its number, unless it is this one."""
    longest_line: int = 0

    @property
    def last_time(self) -> float:
        """The time of the last of the equal lines."""
        return self.time + self.repeated_s

    @property
    def place(self) -> tuple[str, int]:
        """Its file and its line."""
        return self.log.path, self.line

    @property
    def duration_s(self) -> float:
        """The longest duration that the lines of a hint state, or 0."""
        return _read_seconds(self.other)

    def to_evidence(self, what: str) -> Evidence:
        """Return this line as evidence for a violation."""
        return Evidence(self.log.path, self.line, what)


@lru_cache(maxsize=64)  # The longest duration of a burst is compared with that of each further line.
def _read_seconds(text: str) -> float:
    with suppress(ValueError):
        return float(parse_duration(text))
    return 0.0
