"""The interface between `kubeproof check` and the checkers of the systems.

To support a format of trace or log, a system defines a record that says how to recognise and check it, and lists that in
catalogue.py. So check/ needs to know no system. There are three kinds of record:

- Format streams: a Reader yields events, and a Checker takes them one by one, raising Rejected at a violation.
- WholeFormat is for checks that need the entire file, such as linearizability. Its function returns a `CheckedTrace`.
- FolderFormat is the same for a folder or an archive (folders.py).
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple, Protocol, cast, runtime_checkable

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.signatures import Signature
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence, RejectionDetails
from kubeproof.conformance.run.results.features import Feature
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.impl.release import Release


class Reader(Protocol):
    """Reads events in blocks: the number of the block's first line, and an event, or None, for each line."""

    def blocks(self) -> Iterator[tuple[int, Sequence[Any]]]: ...


class Named(Protocol):
    """A property, identified in results by its id."""

    @property
    def id(self) -> str: ...


class Checker(Protocol):
    """Checks events in order. `events` counts them, and `assumptions` the facts that the trace leaves open."""

    events: int

    @property
    def assumptions(self) -> int: ...

    def take(self, line: int, event: Any, /) -> None:
        """Check the next event. Raises Rejected or `CannotBeJudged`."""

    def judged(self) -> Iterable[Named]:
        """Return the properties for which the trace has enough data."""


@runtime_checkable
class OfRelease(Protocol):
    """A checker that compares a recording with the reference, as that behaves in a release of Kubernetes."""

    release: Release


@runtime_checkable
class PartialChecker(Protocol):
    """A checker that may leave properties unchecked, because they need certain events."""

    def not_judged(self) -> Mapping[str, str]:
        """Return the ids of the unchecked properties, each with what the trace lacks."""


@runtime_checkable
class DescribingChecker(Protocol):
    """A checker that knows more about a trace than the number of its events."""

    def describe_contents(self) -> str:
        """Return what the events so far are about."""


class Conclusion(NamedTuple):
    """What a checker has collected. The worst rejection comes first."""

    rejections: Sequence[Rejected]
    features: list[Feature]
    gaps: Sequence[Gap]
    remarks: Sequence[str]
    themes: Sequence[Feature] = ()
    subjects: Account | None = None
    """The subjects of its claim, with those that it has checked or excused."""


@runtime_checkable
class CollectingChecker(Protocol):
    """A checker that raises no violation, since a later one may matter more."""

    def conclude(self) -> Conclusion:
        """Return what the events so far have shown."""


class Recording(NamedTuple):
    """A file: its path and its lines, in blocks."""

    path: str
    blocks: Iterator[bytes]


class OpenedTrace(NamedTuple):
    """A trace, or several merged ones, ready for a streaming check.

    `place` maps a line number of the reader to a file and its line. `remark` is added to the message, whatever the verdict is.
    """

    reader: Reader
    checker: Checker
    place: Callable[[int], tuple[str, int]]
    remark: str = ""
    reopen: Callable[[], OpenedTrace] | None = None
    """Opens the file again, with a checker of only those violations that no unread line can explain."""


class Format(NamedTuple):
    """A format whose events are checked as a stream."""

    name: str
    recognises: Callable[[bytes], bool]
    """Whether a line has this format. The first recognised line of a file decides."""
    open: Callable[[str, Iterator[bytes], Limits], tuple[Reader, Checker] | CheckedTrace]
    """Opens a file, or checks it right away. All formats are loaded for every file, so this imports the checker itself."""
    begins: str
    """Describes a recognised line, for error messages."""
    signature: Signature
    """The keys by which its events are found among other lines."""
    system: str | None = None
    """Distinguishes the formats named `run`, of which each system has one."""
    merge: Callable[[Sequence[Recording], Limits], OpenedTrace | CheckedTrace] | None = None
    """Opens the traces of several servers as one."""
    remark: Callable[[bytes], str] = lambda _: ""
    """Returns what users should know about a trace with this first line."""
    open_by_rules: Mapping[str, Callable[[str, Iterator[bytes], Limits], tuple[Reader, Checker]]] = {}
    """What replaces `open` for each value of `--rules`."""
    merge_with_skew: Callable[[Sequence[Recording], Limits, float], CheckedTrace] | None = None
    """What replaces `merge` with `--clock-skew`, in seconds."""
    open_with_lag: Callable[[str, Iterator[bytes], Limits, float], tuple[Reader, Checker]] | None = None
    """What replaces `open` with `--cache-lag`, in seconds."""
    with_release: Callable[[Release], Format] | None = None
    """Returns this format with the reference standing in for that Kubernetes."""
    make_certain_checker: Callable[[], Checker] | None = None
    """Returns a checker of only those violations that no unread line can explain."""
    relate: Relate | None = None
    marks: Sequence[bytes] = (b"",)
    """Each file of this format has one of them, apart from backslashes. They spare the other files of a folder a search."""
    certain_start: bytes = b""
    """A regular expression. An invalid file of a folder whose start lacks it only looks like this format, and is skipped."""


Announce = Callable[["CheckedTrace"], None]
"""Takes what a checker has found so far, before it starts a long phase that can only add findings."""


class LogOptions(NamedTuple):
    """What a user can say about the logs of Kubernetes. `check_file` describes the fields."""

    invariants: Sequence[object] = ()
    cache_lag_s: float | None = None
    scheduler_profiles: Sequence[str] = ()
    custom_controllers: Sequence[str] = ()
    jobs: int = 1
    announce: Announce | None = None


CACHE_LAG = Demand(
    DemandKind.LIMIT, "--cache-lag", "--cache-lag applies to no write in the logs", "add an audit log, or remove it"
)


def name_controller(name: str) -> Demand:
    """Return the demand of a custom controller, which a write of that controller meets."""
    return Demand(DemandKind.VALUE, f"--custom-controller {name}", f"--custom-controller {name} applies to no write in the logs")


def name_profile(name: str) -> Demand:
    """Return the demand of a scheduler's profile, which a pod with that schedulerName meets."""
    return Demand(DemandKind.VALUE, f"--scheduler-profile {name}", f"--scheduler-profile {name} applies to no pod in the logs")


class HistoryOptions(NamedTuple):
    """What a user can say about a client history: its sequential model, and in EDN the value of an unwritten register."""

    model: object = None
    initial_value: str | None = None


class Link(NamedTuple):
    """Two inputs, by their positions, that are of one cluster, or may be."""

    first: int
    second: int
    is_certain: bool
    telltale: str = ""
    """A property whose violation by the two together only shows that they are of different clusters."""


Relate = Callable[[Sequence[Recording], Limits], Iterable[Link]]
"""Reads inputs of one format, and tells which of them belong together. A folder or an archive has no blocks."""

TraceFinding = Finding[Hashable, Evidence]
"""A finding in a trace. Its `step` is the line that completes it, if the message should start with that."""


def cite_finding(finding: Finding[Any, Any]) -> str:
    """Return the message of a finding in a trace, with its line."""
    return finding.message if finding.step is None else f"line {finding.step}: {finding.message}"


def stop_at_rejection(account: Account) -> None:
    """Add the gap of a check that has ended at its findings: the rest of the trace may violate any other property."""
    violated = {finding.property for finding in account.findings}
    if others := tuple(name for name in (*account.checked, *account.outside) if name not in violated):
        account.gaps.append(Gap(GapKind.STOPPED, "the check has stopped at the rejected event", others))


class Claim(str):
    """A remark that says what has passed. An ordinary one limits that."""


class Recap(str):
    """A remark that only the message needs, since the details have its facts."""


class CheckedTrace(NamedTuple):
    """The outcome of checking a trace, from whose account check/ derives the verdicts.

    A property for which the trace lacks data is outside the claim. `remarks` are what users should know, whatever the verdict is.
    `details` are added to those of the result. For a folder, `files` are those that the format has recognised; the result names
    all others as skipped. `choices` are the remarks that limit what `holds` says, so a sum of several results keeps them.
    """

    events: int
    account: Account
    assumptions: int = 0
    remarks: Sequence[str] = ()
    details: CheckDetails = CheckDetails()
    files: Sequence[str] = ()
    choices: Sequence[str] = ()
    is_certain: bool = False
    """Whether its checker has allowed for the unread lines, so that none of them can explain a finding."""

    @property
    def findings(self) -> list[TraceFinding]:
        """The findings of the account, whose evidence is lines."""
        return cast("list[TraceFinding]", self.account.findings)

    @property
    def violations(self) -> list[TraceFinding]:
        """The findings without an excuse."""
        return [finding for finding in self.findings if finding.excuse is None]


class WholeFormat(NamedTuple):
    """A format whose files are checked as a whole."""

    name: str
    recognises: Callable[[bytes], bool]
    """Whether a line has this format. It gets the line as it is in the file, with any prefix of a logger."""
    judge: Callable[[str, Iterator[bytes], Limits], CheckedTrace]
    """Checks a file."""
    begins: str
    """Describes a recognised line, for error messages."""
    with_model: Callable[[HistoryOptions], WholeFormat] | None = None
    """Returns this format with another sequential model of the recorded object, for `--model` and `--initial-value`."""
    merge: Callable[[Sequence[Recording], Limits], CheckedTrace] | None = None
    """Checks several files as one."""
    recognises_start: Callable[[bytes], bool] = lambda _: False
    """Whether the first bytes of a file have this format. Its blocks may then end within a line."""
    accepts: Callable[[bytes], bool] = lambda _: False
    """Whether a block makes this format the fallback, which gets the file if no other format is recognised soon."""
    merge_logs: Callable[[Sequence[Recording], Limits, LogOptions], CheckedTrace] | None = None
    """What replaces `judge` and `merge` if the format takes these options."""
    select_parts: Callable[[Sequence[bytes | None]], list[int]] = lambda _: []
    """Returns which paths are merged even without --merge, by their first bytes. None is a folder, an archive or a pipe."""
    merges_folders: bool = False
    """Whether `merge` also takes folders and archives, each as a Recording without blocks."""
    accepts_file: Callable[[str, bytes], bool] = lambda _path, _text: False
    """Whether a file that no format accepts has this one, by its path and its text."""
    relate: Relate | None = None
    marks: Sequence[bytes] = (b"",)
    certain_start: bytes = b""
    resembles_dumps: bool = False
    """Whether it also recognises files of support bundles that nobody means to check."""


class FolderFormat(NamedTuple):
    """A format whose input is a folder. `contains` describes one for error messages; the other fields are as in WholeFormat."""

    name: str
    recognises: Callable[[Path, Limits], bool]
    judge: Callable[[Path, Limits], CheckedTrace]
    contains: str
    merge_logs: Callable[[Sequence[Recording], Limits, LogOptions], CheckedTrace] | None = None
    with_model: Callable[[HistoryOptions], FolderFormat] | None = None
    takes_damage: bool = False
    """Whether it checks what is left of a damaged archive, and reports the rest as a gap."""
    list_by_products: Callable[[Path], Iterable[Path]] = lambda _: ()
    """Returns the files and subfolders that the recorder leaves beside its input. They are no inputs of other formats."""


AnyFormat = Format | WholeFormat | FolderFormat


class Rejected(Exception):
    """An event violates the named property. All events before it were accepted."""

    is_last = False
    """Whether no later event can be checked, because the state of the system is no longer known."""

    def __init__(self, broken: str, reason: str) -> None:
        super().__init__(reason)
        self.property = broken

    @property
    def message(self) -> str:
        """One sentence for the user."""
        raise NotImplementedError

    def make_finding(self) -> TraceFinding:
        """Return the violation without its evidence."""
        return Finding(self.property, self.message)

    def details(self, path: str) -> RejectionDetails:
        """Return the fields of the result that explain the violation. `path` is the checked file."""
        raise NotImplementedError


class CannotBeJudged(Exception):
    """The trace lacks data that every check needs, or has data that no recorder writes: invalid input, not a violation."""


class Incomplete(Exception):
    """The trace ends early, as the message explains. The events read until then still count."""
