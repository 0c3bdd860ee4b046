"""The entry point of `kubeproof check`: detects the format of a trace or log, runs its checker, and builds the result.

Users pass whatever they have, often a trace mixed into an ordinary log, so the format is detected by content: the first line
that a format of catalogue.py recognises decides. A streaming format, such as a Raft trace, supplies a reader and a checker, and
the loop here feeds it one event at a time. Other formats, such as client histories and folders, are checked as a whole.
run/format.py defines both interfaces. Bad input becomes the verdict `invalid`, and a limit `unknown`.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Any

from msgspec import UNSET

from kubeproof.conformance.catalogue import load_formats
from kubeproof.conformance.check.skipped import list_skipped_files
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.details.evidence import Evidence, PropertyViolation
from kubeproof.conformance.run.format import (
    AnyFormat,
    CannotBeJudged,
    Checker,
    FolderFormat,
    Format,
    Incomplete,
    OfRelease,
    OpenedTrace,
    PartialChecker,
    Recording,
    Rejected,
    TraceVerdicts,
    WholeFormat,
)
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.log_lines import list_unwrappings
from kubeproof.conformance.run.ndjson import align_to_lines, count_newlines, read_blocks, read_chunks
from kubeproof.conformance.run.properties import record_verdicts, reject_vacuous_pass
from kubeproof.conformance.run.run import Event, RunReader
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict, shortened
from kubeproof.conformance.workers.executor import WorkerLost
from kubeproof.impl.release import Release

EVENTS_BETWEEN_LIMITS = 512
_LONGEST_BEGINNING = 1 << 16
_BEFORE_FALLBACK = 1 << 20
"""A trace may begin after so many bytes of an ordinary log."""
NEEDS_RESPONSES = "expected recorded responses of an API server, a scheduler or controllers with --release"
SHOWN_BYTES = 60
"""The part of an unknown file's first line that a message shows."""


Open = Callable[[], OpenedTrace | TraceVerdicts]
"""Opens a trace for a streaming check, or checks it as a whole."""


def check_file(
    path: str,
    format_: str | None,
    limits: Limits,
    *,
    all_violations: bool = False,
    model: object = None,
    invariants: Sequence[object] = (),
    rules: str | None = None,
    release: Release | None = None,
    cache_lag_s: float | None = None,
    scheduler_profiles: Sequence[str] = (),
    custom_controllers: Sequence[str] = (),
    jobs: int = 1,
) -> Result:
    """Check a file or a folder. `format_` is the name of a format, or None to detect it by content.

    With `all_violations`, the check continues after the first wrong response. `model` replaces the sequential model of a client
    history. `invariants` are checked besides the properties of the format. `rules` chooses among the rules of a format that has
    several. `cache_lag_s` is how stale the caches of Kubernetes' components may be, and `scheduler_profiles` are further
    profiles of kube-scheduler. The writes of `custom_controllers` are not compared with the reference. Long audit logs are
    read by `jobs` processes.
    """

    def detect() -> tuple[str, Open]:
        if Path(path).is_dir():
            folder = _recognise_folder(path, format_, limits)
            if release is not None:
                raise InvalidInput(path, None, f"{NEEDS_RESPONSES}, got {folder.name}")
            if model is not None and folder.with_model is not None:
                folder = folder.with_model(model)
            keywords = _select_options(path, folder, invariants, cache_lag_s, scheduler_profiles, custom_controllers, jobs)
            return folder.name, partial(_check_folder, folder, Path(path), limits, keywords)
        row, first, blocks = _recognise(path, format_, limits)
        keywords = _select_options(path, row, invariants, cache_lag_s, scheduler_profiles, custom_controllers, jobs)
        if release is not None:
            row = _with_release(path, row, release)
        if rules is not None:
            row = _choose_rules(path, row, rules)
        if isinstance(row, WholeFormat):
            chosen = row if model is None else _choose_model(path, row, model)
            return row.name, partial(chosen.judge, path, blocks, limits, **keywords)
        return row.name, lambda: _open_trace(row._replace(open=partial(row.open, **keywords)), path, first, blocks, limits)

    return _check(path, format_, detect, limits, all_violations=all_violations)


def _check_folder(row: FolderFormat, folder: Path, limits: Limits, keywords: Mapping[str, Any]) -> TraceVerdicts:
    judged = row.judge(folder, limits, **keywords)
    return judged._replace(details=judged.details | CheckDetails(skipped_files=list_skipped_files(folder, judged.files)))


def _select_options(
    path: str,
    row: AnyFormat,
    invariants: Sequence[object],
    cache_lag_s: float | None,
    profiles: Sequence[str],
    custom: Sequence[str],
    jobs: int,
) -> dict[str, Any]:
    """Return the options that a format takes, as keyword arguments. Raises InvalidInput if the user has set another one."""
    if not isinstance(row, Format) and row.takes_invariants:
        return {
            "invariants": invariants,
            "cache_lag_s": cache_lag_s,
            "scheduler_profiles": profiles,
            "custom_controllers": custom,
            "jobs": jobs,
        }
    if invariants or profiles:
        options = "--always and --eventually" if invariants else "--scheduler-profile"
        raise InvalidInput(path, None, f"expected logs of Kubernetes with {options}, got {row.name}")
    if isinstance(row, Format) and row.takes_cache_lag:
        return {"cache_lag_s": cache_lag_s}
    if cache_lag_s is not None:
        raise InvalidInput(path, None, f"expected logs of Kubernetes with --cache-lag, got {row.name}")
    return {}


def _choose_model(path: str, row: WholeFormat, model: object) -> WholeFormat:
    if row.with_model is None:
        raise InvalidInput(path, None, f"expected a client history with --model, got {row.name}")
    return row.with_model(model)


def _with_release(path: str, row: Format | WholeFormat, release: Release) -> Format:
    if not isinstance(row, Format) or not row.takes_release:
        raise InvalidInput(path, None, f"{NEEDS_RESPONSES}, got {row.name}")
    keywords: dict[str, Any] = {"release": release}
    return row._replace(open=partial(row.open, **keywords), remark=partial(row.remark, **keywords))


def _choose_rules(path: str, row: Format | WholeFormat, rules: str) -> Format:
    if not isinstance(row, Format) or rules not in row.open_by_rules:
        raise InvalidInput(path, None, f"expected a Run of Raft with --rules {rules}, got {row.name}")
    return row._replace(open=row.open_by_rules[rules])


def _open_trace(row: Format, path: str, first: bytes, blocks: Iterator[bytes], limits: Limits) -> OpenedTrace | TraceVerdicts:
    opened = row.open(path, blocks, limits)
    return opened if isinstance(opened, TraceVerdicts) else OpenedTrace(*opened, lambda line: (path, line), row.remark(first))


def check_merged(
    paths: Sequence[str],
    format_: str | None,
    limits: Limits,
    invariants: Sequence[object] = (),
    *,
    clock_skew: float | None = None,
    cache_lag_s: float | None = None,
    scheduler_profiles: Sequence[str] = (),
    custom_controllers: Sequence[str] = (),
    jobs: int = 1,
) -> Result:
    """Check the traces of several servers as one. The result's `line` is None; its evidence names files and lines."""
    places: list[Callable[[int], tuple[str, int]]] = []

    def detect() -> tuple[str, Open]:
        found = [(path, *_recognise(path, format_, limits)) for path in paths]
        row = found[0][1]
        for path, other, _, _ in found:
            if other.merge is None or other is not row:
                mergeable = dict.fromkeys(
                    each.name for each in load_formats() if not isinstance(each, FolderFormat) and each.merge
                )
                names = " or ".join(mergeable) if row.merge is None else row.name
                raise InvalidInput(path, None, f"expected a trace of the format {names} with --merge, got {other.name}")
        assert row.merge is not None
        recordings = [Recording(path, blocks) for path, _, _, blocks in found]
        keywords = _select_options(paths[0], row, invariants, cache_lag_s, scheduler_profiles, custom_controllers, jobs)
        if clock_skew is not None:
            if not (isinstance(row, Format) and row.takes_clock_skew):
                raise InvalidInput(paths[0], None, f"expected facts of Raft with --clock-skew, got {row.name}")
            keywords["clock_skew"] = clock_skew
        if isinstance(row, WholeFormat):
            return row.name, partial(row.merge, recordings, limits, **keywords)
        merged = row.merge(recordings, limits, **keywords)
        if isinstance(merged, OpenedTrace):
            places.append(merged.place)
        return row.name, lambda: merged

    result = _check(" ".join(paths), format_, detect, limits)
    if not places:  # The evidence already names its files.
        return result
    # A streaming checker knows only positions in the merged stream. Translate them back to files and lines.
    evidence = []
    for item in result.get_details(CheckDetails).evidence or ():
        assert item.line is not None
        file, line = places[0](item.line)
        evidence.append(Evidence(file, line, item.what))
    return replace(result, details=result.details | CheckDetails(line=None, evidence=evidence))


def _check(
    subject: str,
    format_: str | None,
    detect: Callable[[], tuple[str, Open]],
    limits: Limits,
    *,
    all_violations: bool = False,
) -> Result:
    """Check one input. `detect` returns its format and how to open it, and is called here so that its errors get a verdict."""
    started = time.perf_counter()
    verdict = Verdict.HOLDS
    message = ""
    remark = ""
    violated = None
    details = CheckDetails(format=format_, events=0, line=None, evidence=[], assumptions=0, properties={})
    checker: Checker | None = None
    rejections: list[Rejected] = []
    try:
        limits.check()
        details.format, open_ = detect()
        trace = open_()
        if isinstance(trace, TraceVerdicts):
            if not trace.events:
                raise InvalidInput(subject, None, "expected a history of at least one operation, found none")
            if not trace.properties and not trace.not_judged:
                raise InvalidInput(subject, None, "expected something that a property is about, found nothing")
            return reject_vacuous_pass(_build_result(subject, trace, time.perf_counter() - started, details))
        checker = trace.checker
        remark = trace.remark
        try:
            _check_events(trace, limits, rejections if all_violations else None)
        except Incomplete as end:
            message = str(end)
        if rejections:
            raise rejections[0]
        if not checker.events:
            raise InvalidInput(subject, None, "expected events after the first line, found none")
    except Rejected as violation:
        verdict = Verdict.VIOLATED
        violated = violation.property
        message = violation.message
        details |= violation.details(subject)
        if rejections:
            details.violations = [_describe_rejection(subject, each) for each in rejections]
    except InvalidInput as error:
        verdict = Verdict.INVALID
        message = shortened(str(error))
        details.line = error.line
    except (LimitReached, WorkerLost, MemoryError) as limit:
        reason = "no memory left" if isinstance(limit, MemoryError) else str(limit)
        verdict = Verdict.UNKNOWN
        message = f"{reason}; {checker.events if checker else 0} events were accepted"
    if checker is not None:
        details.events = checker.events
        details.assumptions = checker.assumptions
        if isinstance(checker, OfRelease):
            details.release = checker.release.label
        if verdict in (Verdict.HOLDS, Verdict.VIOLATED):
            lacking = checker.not_judged() if isinstance(checker, PartialChecker) else {}
            details |= record_verdicts((each.id for each in checker.judged()), [violated] if violated else (), lacking)
    message = "; ".join(filter(None, (message, remark)))
    return reject_vacuous_pass(Result(subject, "check", verdict, violated, message, time.perf_counter() - started, details))


def _describe_rejection(subject: str, violation: Rejected) -> PropertyViolation:
    return PropertyViolation(violation.property, violation.message, violation.details(subject).evidence or [])


def _build_result(subject: str, judged: TraceVerdicts, seconds: float, details: CheckDetails) -> Result:
    """Return the result of a trace that was checked as a whole."""
    first = judged.violations[0] if judged.violations else None
    verdicts = set(judged.properties.values())
    verdict = next((each for each in (Verdict.VIOLATED, Verdict.UNKNOWN) if each in verdicts), Verdict.HOLDS)
    evidence = [*first.evidence] if first else []
    message = "; ".join(filter(None, (first and shortened(first.reason), judged.remark)))
    violations = [
        PropertyViolation(each.property, shortened(each.reason), [*each.evidence], each.guard or UNSET, each.advice or UNSET)
        for each in judged.violations
    ]
    details |= CheckDetails(
        events=judged.events,
        line=evidence[0].line if evidence and evidence[0].file == subject else None,
        evidence=evidence,
        assumptions=judged.assumptions,
        properties=dict(judged.properties),
        not_judged=dict(judged.not_judged),
        violations=violations,
        guard=violations[0].guard if violations else UNSET,
    )
    return Result(subject, "check", verdict, first and first.property, message, seconds, details | judged.details)


def _check_events(recording: OpenedTrace, limits: Limits, found: list[Rejected] | None) -> None:
    """Feed all events to the checker. Violations are collected in `found`; without it, the first one is raised."""
    checker = recording.checker
    take = checker.take
    for first, block in recording.reader.blocks():
        for line, event in enumerate(block, first):
            if event is None:
                continue
            try:
                take(line, event)
            except CannotBeJudged as error:
                raise InvalidInput(*recording.place(line), str(error)) from error
            except RecursionError as error:  # since Python 3.14 decoders nest deeper than functions can
                raise InvalidInput(*recording.place(line), "expected values that are nested less deeply") from error
            except Rejected as violation:
                if found is None:
                    raise
                found.append(violation)
                if violation.is_last:
                    return
                checker.events += 1
            if checker.events % EVENTS_BETWEEN_LIMITS == 0:
                limits.check()


# ---- formats


def _recognise_folder(path: str, format_: str | None, limits: Limits) -> FolderFormat:
    rows = [row for row in load_formats() if isinstance(row, FolderFormat) and format_ in (None, row.name)]
    for row in rows:
        if row.recognises(Path(path), limits):
            return row
    expected = " or ".join(row.contains for row in rows) or f"a file of the format {format_}"
    raise InvalidInput(path, None, f"expected {expected}, got a folder without")


def _recognise(path: str, format_: str | None, limits: Limits) -> tuple[Format | WholeFormat, bytes, Iterator[bytes]]:
    """Return the first format that recognises a line, that line, and the file's text or its unwrapped events.

    A format that merely `accepts` the text, as for an ordinary log, is the fallback if no trace starts soon after it. A pipe
    cannot be read twice, so the latest text is buffered. Skipped text is replaced by blank lines, which keeps the line numbers
    right.
    """
    rows = [row for row in load_formats() if isinstance(row, Format) and format_ in (None, row.name)]
    whole = [row for row in load_formats() if isinstance(row, WholeFormat) and format_ in (None, row.name)]
    chunks = read_chunks(path, limits)
    start = next(chunks, b"")
    if found := next((each for each in whole if each.recognises_start(start)), None):
        return found, b"", chain((start,), chunks)
    blocks = align_to_lines(chain((start,), chunks), path, limits)
    first = b""
    lines_read = 0
    fallback: WholeFormat | None = None
    buffered = bytearray()
    lines_dropped = fallback_at = 0

    def rewind() -> Iterator[bytes]:
        """Return the text from its start, which may have a CSV header. A pipe has lost that unless a format accepted it soon."""
        if lines_dropped and path != "-" and Path(path).is_file():
            return read_blocks(path, limits)
        return chain((b"\n" * lines_dropped + buffered,), blocks)

    for block in blocks:
        first = first or block.lstrip()[:_LONGEST_BEGINNING]
        if fallback is None and len(buffered) >= _BEFORE_FALLBACK:
            buffered.clear()
            lines_dropped = lines_read
        buffered += block
        for line in block.split(b"\n"):
            for each in whole:
                if each.recognises(line):
                    return each, line, rewind()
            for text, unwrap in list_unwrappings(line):
                for row in rows:
                    if row.recognises(text):
                        return row, text, unwrap(chain((b"\n" * lines_read + block,), blocks))
        if fallback is None:
            fallback = next((each for each in whole if each.accepts(block)), None)
            fallback_at = len(buffered) - len(block)
        if fallback is not None and len(buffered) - fallback_at >= _BEFORE_FALLBACK:
            break
        lines_read += count_newlines(block)
    if fallback is not None:
        return fallback, b"", rewind()
    if not first:
        raise InvalidInput(path, 1, "expected a trace or a log, got an empty file")
    raise _explain_unknown_format(path, rows, whole, first)


def _explain_unknown_format(path: str, rows: list[Format], whole: list[WholeFormat], first: bytes) -> InvalidInput:
    """Return the most helpful error for a file that no format recognises.

    That is the problem in a Run's header if it looks like one, how files of the chosen format start, or the names of all
    formats.
    """
    if first.startswith(b"[") or first.split(b"\n", 1)[0].rstrip() == b"{":
        return InvalidInput(path, 1, "expected one JSON object a line, got one on many lines or an array (jq -c writes lines)")
    systems = [row.system for row in rows if row.system is not None]
    if systems and first.startswith((b'{"kubeproof"', b'{"action"')):
        system = RunReader[Event](path, Event, iter((first,))).header.system
        return InvalidInput(path, 1, f"system: expected {' or '.join(systems)}, got {system!r}")
    known: list[Format | WholeFormat] = [*rows, *whole]
    names = dict.fromkeys(row.name for row in known)
    if len(names) == 1:
        beginnings = dict.fromkeys(row.begins for row in known)
        return InvalidInput(path, 1, f"expected JSON Lines with {' or '.join(beginnings)}, found none")
    seen = first.split(b"\n", 1)[0][:SHOWN_BYTES].decode("utf-8", "replace")
    return InvalidInput(path, 1, f"expected a trace or a log in one of the formats {', '.join(names)}, got {seen!r}")
