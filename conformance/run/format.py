"""The formats of recordings. A row has the functions to recognise, read and judge a file; each subject defines its own rows."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple, Protocol, runtime_checkable

from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.evidence import Evidence, FailedGuard, RejectionDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.impl.release import Release


class Reader(Protocol):
    """Reads events in blocks: the number of the block's first line, and an event, or None, for each line."""

    def blocks(self) -> Iterator[tuple[int, Sequence[Any]]]: ...


class Named(Protocol):
    """A property, identified in results by its id."""

    @property
    def id(self) -> str: ...


class Checker(Protocol):
    """Judges events in order. `events` counts them, `assumptions` the facts that the recording leaves open."""

    events: int

    @property
    def assumptions(self) -> int: ...

    def take(self, line: int, event: Any, /) -> None:
        """Judge the next event; raises Rejected or CannotBeJudged."""

    def judged(self) -> Iterable[Named]:
        """The properties for which the recording has enough data."""


@runtime_checkable
class OfRelease(Protocol):
    """A checker that compares a recording with the reference, as that behaves in a release of Kubernetes."""

    release: Release


@runtime_checkable
class Selective(Protocol):
    """A checker whose properties need certain events."""

    def not_judged(self) -> Mapping[str, str]:
        """The ids of the properties that are not judged, each with what the recording lacks."""


class Recording(NamedTuple):
    """A file: its path and its lines, in blocks."""

    path: str
    blocks: Iterator[bytes]


class Opened(NamedTuple):
    """An opened recording, or several judged as one. `place` maps a line number of the reader to a file and its line.

    `remark` is what people should know of the recording, whatever the verdict is.
    """

    reader: Reader
    checker: Checker
    place: Callable[[int], tuple[str, int]]
    remark: str = ""


class Format(NamedTuple):
    """The row of a format. All rows are loaded for every file, so `open` imports reader and checker itself. It may also judge.

    The first line that a row `recognises` decides the format; `begins` describes such a line for people. Several rows may be
    named `run`, one for each `system` whose Runs are judged. `merge` opens the recordings of several servers as one. `remark`
    returns what people should know of a recording with this first line. `open_by_rules` replaces `open` if the user chooses
    one of several sets of rules. If it `takes_clock_skew`, `merge` has a further argument `clock_skew`, in seconds.
    If it `takes_cache_lag`, `open` has the further argument `cache_lag_s`.
    """

    name: str
    recognises: Callable[[bytes], bool]
    open: Callable[[str, Iterator[bytes], Limits], tuple[Reader, Checker] | Judged]
    begins: str
    system: str | None = None
    merge: Callable[[Sequence[Recording], Limits], Opened | Judged] | None = None
    remark: Callable[[bytes], str] = lambda _: ""
    open_by_rules: Mapping[str, Callable[[str, Iterator[bytes], Limits], tuple[Reader, Checker]]] = {}
    takes_clock_skew: bool = False
    takes_cache_lag: bool = False
    takes_release: bool = False
    """Whether `open` and `remark` have the further argument `release`: the reference then stands in for that Kubernetes."""


class Violation(NamedTuple):
    """A violated property of a recording that is judged as a whole. `reason` is one sentence.

    `guard` is the guard of a specification that forbids it. `advice` says whether the system allows it, and what to do.
    """

    property: str
    reason: str
    evidence: Sequence[Evidence] = ()
    guard: FailedGuard | None = None
    advice: str = ""


class Judged(NamedTuple):
    """The verdicts on a recording that is judged as a whole: one for each property, and the violations, the main one first.

    `not_judged` has the other properties, each with what the recording lacks. `remark` is what people should know, such as the
    limit that was reached where a property is `unknown`. `details` are added to those of the result. Of a folder,
    `files` are those that the format has recognised: the result names all others as skipped.
    """

    events: int
    properties: Mapping[str, Verdict]
    violations: Sequence[Violation] = ()
    assumptions: int = 0
    remark: str = ""
    details: CheckDetails = CheckDetails()
    not_judged: Mapping[str, str] = {}
    files: Sequence[str] = ()


class WholeFormat(NamedTuple):
    """The row of a format whose files are judged as a whole. `recognises` gets a line as it is in the file.

    `with_model` returns the row that judges by another model of the recorded object, if that can be chosen. `merge` judges
    several files as one. A row that `recognises_start`, the first bytes of a file, gets blocks that may end inside of a line.
    One that `accepts` a block gets the file if no other format follows soon. If it `takes_invariants`, its functions
    have the further arguments `invariants`, with those of the user, `cache_lag_s`, `scheduler_profiles` and `jobs`.
    """

    name: str
    recognises: Callable[[bytes], bool]
    judge: Callable[[str, Iterator[bytes], Limits], Judged]
    begins: str
    with_model: Callable[[Any], WholeFormat] | None = None
    merge: Callable[[Sequence[Recording], Limits], Judged] | None = None
    recognises_start: Callable[[bytes], bool] = lambda _: False
    accepts: Callable[[bytes], bool] = lambda _: False
    takes_invariants: bool = False


class FolderFormat(NamedTuple):
    """The row of a format whose recordings are folders. `with_model` is as in WholeFormat."""

    name: str
    recognises: Callable[[Path, Limits], bool]
    judge: Callable[[Path, Limits], Judged]
    contains: str
    takes_invariants: bool = False
    with_model: Callable[[Any], FolderFormat] | None = None


AnyFormat = Format | WholeFormat | FolderFormat


class Rejected(Exception):
    """An event violates the named property. All events before it were accepted."""

    is_last = False
    """Whether nothing behind the event can be judged, because the state of the system is not known any more."""

    def __init__(self, broken: str, reason: str) -> None:
        super().__init__(reason)
        self.property = broken

    @property
    def message(self) -> str:
        """One sentence for the user."""
        raise NotImplementedError

    def details(self, path: str) -> RejectionDetails:
        """The fields of the result that explain the violation; `path` is the judged file."""
        raise NotImplementedError


class CannotBeJudged(Exception):
    """The recording lacks data that every check needs, or has data that no recorder writes: invalid input, not a violation."""


class Incomplete(Exception):
    """The recording ends early, as the message explains. The events read until then still count."""
