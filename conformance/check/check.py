"""The entry point of `kubeproof check`: detects the format of a trace or log, runs its checker, and builds the result.

Users pass whatever they have, often a trace mixed into an ordinary log, so the format is detected by content: the first line
that a format of catalogue.py recognises decides. A streaming format, such as a Raft trace, supplies a reader and a checker, and
the loop here feeds it one event at a time. Other formats, such as client histories and folders, are checked as a whole.
run/reading/format.py defines both interfaces. Bad input becomes the verdict `invalid`, and a limit `unknown`.
"""

import re
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path

from msgspec import UNSET, structs

from kubeproof.conformance.catalogue import load_formats
from kubeproof.conformance.check.other_formats import OtherFormats
from kubeproof.conformance.check.skipped import list_skipped_files
from kubeproof.conformance.check.unread_lines import (
    add_unread_lines,
    describe_skipped_lines,
    explain_error,
    omit_after_unread_line,
)
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.archives import OPEN_ARCHIVES, get_archive
from kubeproof.conformance.run.reading.event_lines import extract_events
from kubeproof.conformance.run.reading.folders import find_root, is_folder
from kubeproof.conformance.run.reading.format import (
    CACHE_LAG,
    AnyFormat,
    CannotBeJudged,
    CheckedTrace,
    Checker,
    Claim,
    CollectingChecker,
    DescribingChecker,
    FolderFormat,
    Format,
    HistoryOptions,
    Incomplete,
    LogOptions,
    OfRelease,
    OpenedTrace,
    PartialChecker,
    Recap,
    Recording,
    Rejected,
    TraceFinding,
    WholeFormat,
    cite_finding,
    stop_at_rejection,
)
from kubeproof.conformance.run.reading.log_lines import list_unwrappings
from kubeproof.conformance.run.reading.ndjson import (
    SeveralFiles,
    align_to_lines,
    count_newlines,
    is_regular_file,
    open_archives_around,
    read_blocks,
    read_chunks,
)
from kubeproof.conformance.run.reading.skipped_lines import SkippedLines, get_skipped_lines
from kubeproof.conformance.run.reading.unread import UnreadKeys
from kubeproof.conformance.run.results.decision import Account, Decision, decide
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence, PropertyViolation
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.run import Event, RunReader
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key, omit_accepted, try_accept
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.conformance.workers.interruptions import INTERRUPTIONS, make_gap

EVENTS_BETWEEN_LIMITS = 512
_LONGEST_BEGINNING = 1 << 16
_BEFORE_FALLBACK = 1 << 20
"""A trace may begin after so many bytes of an ordinary log."""
_JSON_ARRAY = re.compile(rb"\[\s*[\[{\]]")
"""Many loggers start a line with a bracket, too."""
_EVENT_IN_ARRAY = re.compile(rb'\[ *\{ *"')
_PYTHON_DICT = re.compile(rb"^[^{\n]*\{'\w+': ", re.MULTILINE)
NOT_AN_ARRAY = "expected one JSON object a line, got an array: convert it with `jq -c '.[]'`"
NEEDS_RESPONSES = "expected recorded responses of an API server, a scheduler or controllers with --release"
READABLE = "a log of Kubernetes or etcd, a trace of Raft, a history of clients, or a file that kubeproof has saved"
OF_CLUSTER = "audit events of requests for objects, events of a watch, or lines about leaders or errors"
_CONTENTS = {"kubernetes": OF_CLUSTER, "raft-facts": 'lines of JSON, in double quotes, with the keys "node" and "fact"'}
SHOWN_BYTES = 60
"""The part of an unknown file's first line that a message shows."""


Recognised = tuple[Format | WholeFormat, bytes, Iterator[bytes]]
Open = Callable[[], OpenedTrace | CheckedTrace]
"""Opens a trace for a streaming check, or checks it as a whole."""


def check_file(
    path: str,
    format_: str | None,
    limits: Limits,
    *,
    all_violations: bool = False,
    model: object = None,
    initial_value: str | None = None,
    invariants: Sequence[object] = (),
    rules: str | None = None,
    release: str | None = None,
    cache_lag_s: float | None = None,
    scheduler_profiles: Sequence[str] = (),
    custom_controllers: Sequence[str] = (),
    jobs: int = 1,
    tell: Callable[[str], object] | None = None,
) -> Result:
    """Check a file, a folder or an archive. `format_` is the name of a format, or None to detect it by content.

    With `all_violations`, the check continues after the first wrong response. `model` replaces the sequential model of a client
    history, and `initial_value` the nil with which its registers start.

    `invariants` are checked besides the properties of the format. `rules` chooses among the rules of a format that has
    several. `cache_lag_s` is how stale the caches of Kubernetes' components may be, and `scheduler_profiles` are further
    profiles of kube-scheduler. The writes of `custom_controllers` are not compared with the reference. Long audit logs are
    read by `jobs` processes, and `tell` gets a line for each of their first violations before the check has ended.
    """
    announce = partial(_announce_violations, tell, path) if tell else None
    options = LogOptions(invariants, cache_lag_s, scheduler_profiles, custom_controllers, jobs, announce)
    of_history = HistoryOptions(model, initial_value)
    used: set[Demand] = set()

    def detect() -> tuple[str, Open]:
        recognised = _recognise_file(path, format_, limits)
        if recognised is None:
            folder = _recognise_folder(path, format_, limits)
            if release is not None:
                raise InvalidInput(path, None, f"{NEEDS_RESPONSES}, got the format {folder.name}")
            if rules is not None:
                raise _reject_rules(path, folder, rules)
            if of_history != HistoryOptions():
                if folder.with_model is None:
                    raise _reject_model(path, folder.name, of_history)
                folder = folder.with_model(of_history)
            _require_applicable(path, folder, options)
            return folder.name, partial(_check_folder, folder, Path(path), format_, limits, options)
        row, first, blocks = recognised
        _require_applicable(path, row, options)
        if release is not None:
            row = _with_release(path, row, release)
        if rules is not None:
            row = _choose_rules(path, row, rules)
        if of_history != HistoryOptions():
            if not (isinstance(row, WholeFormat) and row.with_model):
                raise _reject_model(path, row.name, of_history)
            row = row.with_model(of_history)
        if isinstance(row, WholeFormat):
            if row.merge_logs:
                return row.name, partial(row.merge_logs, [Recording(path, blocks)], limits, options)
            return row.name, partial(row.judge, path, blocks, limits)
        if cache_lag_s is not None and (open_with_lag := row.open_with_lag):
            row = row._replace(open=lambda path, blocks, limits: open_with_lag(path, blocks, limits, cache_lag_s))
            used.add(CACHE_LAG)
        return row.name, partial(_open_trace, row, path, first, blocks, limits)

    result = check_input(path, format_, detect, limits, all_violations=all_violations)
    return replace(result, used=result.used | used)


def _check_folder(row: FolderFormat, folder: Path, format_: str | None, limits: Limits, options: LogOptions) -> CheckedTrace:
    root = find_root(folder)
    archive = get_archive(root)
    # Only logs can be checked in part. A client history that lacks a client would seem to be wrong.
    if archive and archive.damage and not row.takes_damage:
        raise InvalidInput(str(archive.path), None, archive.damage)
    trace = row.merge_logs([Recording(str(root), iter(()))], limits, options) if row.merge_logs else row.judge(root, limits)
    return account_for_rest(trace, row, [str(folder)], format_, limits)


def _check_together(
    row: WholeFormat, inputs: Sequence[Recording], format_: str | None, limits: Limits, options: LogOptions
) -> CheckedTrace:
    assert row.merge is not None
    trace = row.merge_logs(inputs, limits, options) if row.merge_logs else row.merge(inputs, limits)
    return account_for_rest(trace, row, [path for path, _ in inputs], format_, limits)


def account_for_rest(
    trace: CheckedTrace, row: AnyFormat, paths: Sequence[str], format_: str | None, limits: Limits
) -> CheckedTrace:
    """Add the files of other formats in any folders as subjects, unless the user has chosen a format, and name skipped files."""
    roots = [find_root(folder) for folder in map(Path, paths) if is_folder(folder)]
    if not roots or isinstance(row, Format):
        return trace
    others = OtherFormats(
        row, trace.files, limits, lambda path: _recognise(path, None, limits)[0], partial(_check_within_folder, limits=limits)
    )
    try:
        for root in roots if format_ is None else ():
            others.search(root)
    except INTERRUPTIONS as interruption:
        others.account.gaps.append(make_gap(interruption))
    trace.account.extend(others.account)
    recognised = [*trace.files, *(subject.name for subject in others.account.demands)]
    skipped = [name for root in roots for name in list_skipped_files(root, recognised)]
    skipped += trace.details.skipped_files or ()
    return trace._replace(details=trace.details | CheckDetails(skipped_files=skipped))


def _check_within_folder(paths: Sequence[str], limits: Limits) -> Result:
    """Check a file, or several that can be merged, without options, while the archives around them stay open."""
    path = paths[0]
    row, first, blocks = _recognise(path, None, limits)
    open_: Open
    if isinstance(row, Format):
        open_ = partial(_open_trace, row, path, first, blocks, limits)
    elif row.merge and len(paths) > 1:
        open_ = partial(row.merge, [Recording(each, read_later(each, limits)) for each in paths], limits)
    else:
        open_ = partial(row.judge, path, blocks, limits)
    with UnreadKeys().collect(), SkippedLines().collect():
        return _reach_verdict(path, None, lambda: (row.name, open_), limits, all_violations=False)


def _require_applicable(path: str, row: AnyFormat, options: LogOptions) -> None:
    """Raise InvalidInput if the user has set an option that a format does not take."""
    if not isinstance(row, Format) and row.merge_logs:
        return
    if options.invariants or options.scheduler_profiles:
        flags = "--always and --eventually" if options.invariants else "--scheduler-profile"
        raise _reject_option(path, row, flags)
    if options.cache_lag_s is not None and not (isinstance(row, Format) and row.open_with_lag):
        raise _reject_option(path, row, "--cache-lag")


def _reject_option(path: str, row: AnyFormat, flags: str) -> InvalidInput:
    got = f"a saved trace of {row.system}" if isinstance(row, Format) and row.system else f"the format {row.name}"
    return InvalidInput(path, None, f"expected logs of Kubernetes with {flags}, got {got}: check it without {flags}")


def _reject_model(path: str, got: str, options: HistoryOptions) -> InvalidInput:
    """Return the error for an input that takes no sequential model."""
    flag = "--initial-value" if options.model is None else "--model"
    return InvalidInput(path, None, f"expected a client history with {flag}, got {got}")


def _with_release(path: str, row: Format | WholeFormat, release: str) -> Format:
    if not isinstance(row, Format) or not row.with_release:
        raise InvalidInput(path, None, f"{NEEDS_RESPONSES}, got the format {row.name}")
    return row.with_release(choose_release(release).model)


def _choose_rules(path: str, row: Format | WholeFormat, rules: str) -> Format:
    if not isinstance(row, Format) or rules not in row.open_by_rules:
        raise _reject_rules(path, row, rules)
    return row._replace(open=row.open_by_rules[rules])


def _reject_rules(path: str, row: AnyFormat, rules: str) -> InvalidInput:
    return InvalidInput(path, None, f"expected a Run of Raft with --rules {rules}, got {row.name}")


def _open_trace(row: Format, path: str, first: bytes, blocks: Iterator[bytes], limits: Limits) -> OpenedTrace | CheckedTrace:
    opened = row.open(path, blocks, limits)
    if isinstance(opened, CheckedTrace):
        return opened
    trace = OpenedTrace(*opened, lambda line: (path, line), row.remark(first))
    if row.make_certain_checker and is_regular_file(path):
        return trace._replace(reopen=partial(_reopen_trace, row, path, row.make_certain_checker, limits))
    return trace


def _reopen_trace(row: Format, path: str, make_checker: Callable[[], Checker], limits: Limits) -> OpenedTrace:
    _, first, blocks = _recognise(path, row.name, limits)
    trace = _open_trace(row, path, first, blocks, limits)
    assert isinstance(trace, OpenedTrace)
    return trace._replace(checker=make_checker())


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
    tell: Callable[[str], object] | None = None,
) -> Result:
    """Check the traces of several servers as one. The result's `line` is None; its evidence names files and lines."""
    announce = partial(_announce_violations, tell, " ".join(paths)) if tell else None
    options = LogOptions(invariants, cache_lag_s, scheduler_profiles, custom_controllers, jobs, announce)
    places: list[Callable[[int], tuple[str, int]]] = []

    def detect() -> tuple[str, Open]:
        found = [(path, *recognise_merged(path, format_, limits)) for path in paths]
        row = found[0][1]
        for path, other, _, _ in found:
            if format_ is None and (histories := find_history_format(path, limits)):
                advice = "check it alone, or only its logs with --format kubernetes"
                raise InvalidInput(path, None, f"expected logs to merge, got {histories.name}: {advice}")
            if other.merge is None or other is not row:
                mergeable = dict.fromkeys(
                    each.name for each in load_formats() if not isinstance(each, FolderFormat) and each.merge
                )
                names = " or ".join(mergeable) if row.merge is None else row.name
                raise InvalidInput(path, None, f"expected a trace of the format {names} with --merge, got {other.name}")
        assert row.merge is not None
        recordings = [Recording(path, blocks) for path, _, _, blocks in found]
        _require_applicable(paths[0], row, options)
        if clock_skew is not None:
            if not (isinstance(row, Format) and row.merge_with_skew):
                raise InvalidInput(paths[0], None, f"expected facts of Raft with --clock-skew, got {row.name}")
            return row.name, partial(row.merge_with_skew, recordings, limits, clock_skew)
        if isinstance(row, WholeFormat):
            return row.name, partial(_check_together, row, recordings, format_, limits, options)
        merged = row.merge(recordings, limits)
        if isinstance(merged, OpenedTrace):
            places.append(merged.place)
        return row.name, lambda: merged

    result = check_input(" ".join(paths), format_, detect, limits)
    if not places:  # The evidence already names its files.
        return result
    # A streaming checker knows only positions in the merged stream. Translate them back to files and lines.
    details = result.get_details(CheckDetails)
    evidence = []
    for item in details.evidence or ():
        assert item.line is not None
        file, line = places[0](item.line)
        evidence.append(Evidence(file, line, item.what))
    violations = [structs.replace(details.violations[0], evidence=evidence)] if details.violations else UNSET
    return replace(result, details=details | CheckDetails(line=None, evidence=evidence, violations=violations))


def check_input(
    subject: str,
    format_: str | None,
    detect: Callable[[], tuple[str, Open]],
    limits: Limits,
    *,
    all_violations: bool = False,
) -> Result:
    """Check one input. `detect` returns its format and how to open it, and is called here so that its errors get a verdict."""
    OPEN_ARCHIVES.clear()
    unread = UnreadKeys()
    skipped = SkippedLines()
    with unread.collect(), skipped.collect():
        result = _reach_verdict(subject, format_, detect, limits, all_violations=all_violations)
    result = replace(result, details=result.details | describe_skipped_lines(skipped))
    if unread.partly_screened:
        result = replace(result, details=result.details | CheckDetails(partly_screened=sorted(unread.partly_screened)))
    if warnings := unread.list_warnings():
        warnings += result.get_details(CheckDetails).warnings or ()
        return replace(result, details=result.details | CheckDetails(warnings=warnings))
    return result


def _reach_verdict(
    subject: str, format_: str | None, detect: Callable[[], tuple[str, Open]], limits: Limits, *, all_violations: bool
) -> Result:
    started = time.perf_counter()
    details = CheckDetails(format=format_, events=0, line=None, evidence=[], assumptions=0, properties={})
    try:
        limits.check()
        details.format, open_ = detect()
        trace = open_()
        if isinstance(trace, OpenedTrace):
            trace = _check_despite_unread(subject, trace, limits, details, all_violations=all_violations or is_accepting())
            trace = add_unread_lines(subject, trace, get_skipped_lines().unread)
        else:
            _require_content(subject, trace, details.format)
            trace = _settle_findings(subject, trace)
            details |= _describe_whole(subject, trace)
    except InvalidInput as raised:
        error = explain_error(raised, get_skipped_lines().unread)
        details.line = error.line
        result = error.make_result(subject, "check", details, seconds=time.perf_counter() - started)
        return replace(result, message="; ".join([shortened(str(error)), *getattr(error, "__notes__", ())]))
    except INTERRUPTIONS as interruption:
        trace = CheckedTrace(0, Account(gaps=[make_gap(interruption, 0)]))
    decision = decide(trace.account)
    message = _compose_message(decision, trace.remarks)
    details |= _sort_remarks(decision, trace.remarks)
    return decision.make_result(subject, "check", details | trace.details, message=message, seconds=time.perf_counter() - started)


def _settle_findings(subject: str, trace: CheckedTrace) -> CheckedTrace:
    """Return a copy of a trace without the violations that the user accepts, or that an unread line could explain."""
    account = Account()
    account.extend(trace.account)
    account.findings = [finding._replace(message=shortened(finding.message)) for finding in trace.findings]
    omit_accepted(account, _identify)
    return add_unread_lines(subject, trace._replace(account=account), get_skipped_lines().unread)


def _announce_violations(tell: Callable[[str], object], subject: str, trace: CheckedTrace) -> None:
    """Tell the first violation of each property that the result will have, in its words. No line of the input is quoted."""
    first: dict[str, TraceFinding] = {}
    for finding in _settle_findings(subject, trace).violations:
        first.setdefault(finding.property, finding)
    for finding in first.values():
        place = next((f"{item.file}:{item.line}" for item in finding.evidence), subject)
        tell(f"found so far: {place}: {shortened(finding.sentence) or finding.message} [{finding.property}]")


def _identify(finding: TraceFinding) -> str | None:
    """Return the key for `--accepted`. A check that ends at its first violation has none, or that would hide all later ones."""
    is_about_resource = bool(finding.objects) and hasattr(finding.objects[0], "resource")
    return make_key(finding) if is_about_resource or finding.code else None


def _is_accepted(rejection: Rejected, account: Account) -> bool:
    finding = rejection.make_finding()
    key = _identify(finding)
    return key is not None and not rejection.is_last and try_accept(finding, account, key)


def _compose_message(decision: Decision, remarks: Sequence[str]) -> str:
    """Return the main violation or gap, the work that is missing, and the remarks. Further doubts are only in the details."""
    gaps = [gap for gap in decision.gaps if gap.kind not in (GapKind.UNSETTLED, GapKind.STOPPED)]
    if not decision.violations:
        gaps = [*decision.gaps[:1], *gaps]
    if not decision.properties and any(gap.kind is GapKind.UNCHECKED for gap in gaps):
        remarks = [remark for remark in remarks if remark not in decision.not_judged.values()]  # That gap lists them.
    violations = [cite_finding(finding) for finding in decision.violations[:1]]
    reasons = [gap.reason for gap in gaps if gap.reason not in remarks]
    return "; ".join(filter(None, dict.fromkeys([*violations, *reasons, *remarks])))


def _sort_remarks(decision: Decision, remarks: Sequence[str]) -> CheckDetails:
    """Return the remarks that no gap and no other field has."""
    told = {"", *(gap.reason for gap in decision.gaps)}
    if not decision.properties:
        told.update(decision.not_judged.values())
    return CheckDetails(
        claims=[str(remark) for remark in remarks if isinstance(remark, Claim)] or UNSET,
        remarks=[remark for remark in dict.fromkeys(remarks) if remark not in told and not isinstance(remark, Claim | Recap)],
    )


def _require_content(subject: str, trace: CheckedTrace, format_: str) -> None:
    if not trace.events and not trace.account.gaps:
        expected = _CONTENTS.get(format_, "a history of at least one operation")
        raise InvalidInput(subject, None, f"expected {expected}, found none")
    if trace.account == Account():
        raise InvalidInput(subject, None, "expected something that a property is about, found nothing")


def _describe_whole(subject: str, trace: CheckedTrace) -> CheckDetails:
    """Return the details of a trace that was checked as a whole."""
    violations = [*map(_describe_finding, trace.violations)]
    excused = [_describe_finding(each._replace(cause=each.excuse.effect)) for each in trace.findings if each.excuse]
    evidence = violations[0].evidence if violations else []
    return CheckDetails(
        events=trace.events,
        line=evidence[0].line if evidence and evidence[0].file == subject else None,
        evidence=evidence,
        assumptions=trace.assumptions,
        violations=violations,
        excused=excused or UNSET,
        guard=violations[0].guard if violations else UNSET,
    )


def _describe_finding(finding: TraceFinding) -> PropertyViolation:
    message = cite_finding(finding)
    sentence = shortened(finding.sentence) or finding.message
    return PropertyViolation(
        finding.property,
        message,
        [*finding.evidence],
        guard=finding.guard or UNSET,
        advice=finding.advice or UNSET,
        cause=finding.cause or UNSET,
        is_hazard=finding.is_hazard or UNSET,
        sentence=UNSET if sentence == message else sentence,
    )


def _check_despite_unread(
    subject: str, opened: OpenedTrace, limits: Limits, progress: CheckDetails, *, all_violations: bool
) -> CheckedTrace:
    """Check a stream. If that ends after an unread line, prefer a violation that no such line can explain."""
    try:
        trace = _check_stream(subject, opened, limits, progress, all_violations=all_violations)
    except InvalidInput:
        if certain := _find_certain_violation(subject, opened, limits, progress):
            return certain
        raise
    if get_skipped_lines().are_all_after(subject, trace.details.line or None):
        return trace
    return _find_certain_violation(subject, opened, limits, progress) or trace


def _find_certain_violation(subject: str, opened: OpenedTrace, limits: Limits, progress: CheckDetails) -> CheckedTrace | None:
    if not opened.reopen or not get_skipped_lines().unread:
        return None
    with UnreadKeys().collect(), suppress(InvalidInput):  # The first check has reported the keys and the errors.
        trace = _check_stream(subject, opened.reopen(), limits, CheckDetails(), all_violations=False)
        if trace.findings:
            progress.events = trace.events
            return trace._replace(is_certain=True)
    return None


def _check_stream(
    subject: str, trace: OpenedTrace, limits: Limits, progress: CheckDetails, *, all_violations: bool
) -> CheckedTrace:
    """Check the events of a trace. `progress` gets their number, even if a later line is invalid."""
    checker = trace.checker
    account = Account()
    remarks = [trace.remark]
    rejections: list[Rejected] = []
    try:
        _check_events(trace, limits, rejections, all_violations=all_violations)
    except Incomplete as end:
        remarks.insert(0, str(end))
    except INTERRUPTIONS as interruption:
        account.gaps.append(make_gap(interruption, checker.events))
    except InvalidInput as error:
        if not rejections and not (isinstance(checker, CollectingChecker) and checker.conclude().rejections):
            if trace.remark:
                error.add_note(trace.remark)
            raise
        account.gaps.append(Gap(GapKind.UNREAD, shortened(str(error))))
    finally:
        progress.events = checker.events
        progress.assumptions = checker.assumptions
        if isinstance(checker, OfRelease):
            progress.release = checker.release.value
    if not (checker.events or rejections or account.gaps):
        raise InvalidInput(subject, None, "expected events after the first line, found none")

    account.checked += [each.id for each in checker.judged()]
    if isinstance(checker, PartialChecker):
        account.outside = {name: why for name, why in checker.not_judged().items() if name not in account.checked}
    details = CheckDetails()
    if isinstance(checker, DescribingChecker):
        details.contents = checker.describe_contents()
    if isinstance(checker, CollectingChecker):
        conclusion = checker.conclude()
        rejections += conclusion.rejections
        details.features = conclusion.features or UNSET
        if conclusion.themes:
            details.themes = [*conclusion.themes]
        account.gaps += conclusion.gaps
        account.extend(conclusion.subjects or Account())
        remarks += conclusion.remarks
    if is_accepting():
        rejections = [each for each in rejections if not _is_accepted(each, account)]
    rejections = omit_after_unread_line(subject, rejections, get_skipped_lines().unread)
    account.findings += [each.make_finding() for each in rejections]
    if rejections:
        if rejections[-1].is_last or not all_violations:
            stop_at_rejection(account)
        details |= rejections[0].details(subject)
        details.violations = [_describe_rejection(subject, each) for each in rejections]
    return CheckedTrace(checker.events, account, checker.assumptions, remarks, details)


def _describe_rejection(subject: str, violation: Rejected) -> PropertyViolation:
    details = violation.details(subject)
    return _describe_finding(violation.make_finding()._replace(evidence=details.evidence or (), guard=details.guard or None))


def _check_events(recording: OpenedTrace, limits: Limits, found: list[Rejected], *, all_violations: bool) -> None:
    """Feed the events to the checker, and collect the violations in `found`."""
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
            except RecursionError as error:  # Decoders nest deeper than functions can.
                raise InvalidInput(*recording.place(line), "expected values that are nested less deeply") from error
            except Rejected as violation:
                found.append(violation)
                if violation.is_last or not all_violations:
                    return
                checker.events += 1
            if checker.events % EVENTS_BETWEEN_LIMITS == 0:
                limits.check()


# ---- formats


def detect_format(path: str, limits: Limits) -> str | None:
    """Return the format of a file or a folder without checking it, or None if it has none. Raises LimitReached."""
    try:
        row = _recognise_folder(path, None, limits) if Path(path).is_dir() else _recognise(path, None, limits)[0]
    except InvalidInput:
        return None
    return row.name


def find_history_format(path: str, limits: Limits) -> FolderFormat | None:
    """Return the format of a folder or an open archive with client histories, which a check of logs would skip."""
    if not is_folder(Path(path)):
        return None
    rows = [row for row in load_formats() if isinstance(row, FolderFormat) and not row.merge_logs]
    return next((row for row in rows if row.recognises(find_root(Path(path)), limits)), None)


def _recognise_folder(path: str, format_: str | None, limits: Limits) -> FolderFormat:
    rows = [row for row in load_formats() if isinstance(row, FolderFormat) and format_ in (None, row.name)]
    for row in rows:
        if row.recognises(find_root(Path(path)), limits):
            return row
    expected = ", or ".join(row.contains for row in rows) or f"a file of the format {format_}"
    if get_archive(Path(path)):
        got = "an archive that has none: name one of its files, as ARCHIVE/FILE"
    else:
        got = "a folder that has none: check one of its files alone to see what is wrong with it"
    raise InvalidInput(path, None, f"expected {expected}, got {got}")


def _recognise_file(path: str, format_: str | None, limits: Limits) -> Recognised | None:
    """Recognise a file. Return None for a folder, or for an archive that must be read as one."""
    open_archives_around(path, limits)
    if not is_folder(Path(path)):
        with suppress(SeveralFiles):
            return _recognise(path, format_, limits)
    return None


def recognise_merged(path: str, format_: str | None, limits: Limits, chunks: Iterator[bytes] | None = None) -> Recognised:
    """Recognise one of several inputs, which may be a folder. `chunks` is the text of a file that is already being read."""
    if chunks is not None:
        return _recognise(path, format_, limits, chunks)
    if recognised := _recognise_file(path, format_, limits):
        return recognised
    for row in load_formats():
        if isinstance(row, WholeFormat) and row.merges_folders and format_ in (None, row.name):
            return row, b"", iter(())
    raise InvalidInput(path, None, f"expected a file of the format {format_}, got a folder")


def read_later(path: str, limits: Limits) -> Iterator[bytes]:
    """Open a file only when it is read, since there may be more than a process can keep open."""
    yield from recognise_merged(path, None, limits)[2]


def _recognise(path: str, format_: str | None, limits: Limits, chunks: Iterator[bytes] | None = None) -> Recognised:
    """Return the first format that recognises a line, that line, and the file's text or its unwrapped events.

    A format that merely `accepts` the text, as for an ordinary log, is the fallback if no trace starts soon after it. A pipe
    cannot be read twice, so the latest text is buffered. Skipped text is replaced by blank lines, which keeps the line numbers
    right.
    """
    rows = [row for row in load_formats() if isinstance(row, Format) and format_ in (None, row.name)]
    whole = [row for row in load_formats() if isinstance(row, WholeFormat) and format_ in (None, row.name)]
    chunks = chunks or read_chunks(path, limits)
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
        if lines_dropped and is_regular_file(path):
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
                        if _EVENT_IN_ARRAY.match(first):
                            raise InvalidInput(path, 1, NOT_AN_ARRAY)
                        return row, text, extract_events(path, unwrap(rewind()), row.signature)
        if fallback is None:
            fallback = next((each for each in whole if each.accepts(block)), None)
            fallback_at = len(buffered) - len(block)
        if fallback is not None and len(buffered) - fallback_at >= _BEFORE_FALLBACK:
            break
        lines_read += count_newlines(block)
    if fallback is None and not lines_dropped:
        fallback = next((each for each in whole if each.accepts_file(path, bytes(buffered))), None)
    if fallback is not None:
        return fallback, b"", rewind()
    if not first:
        raise InvalidInput(path, 1, "expected a trace or a log, got an empty file")
    raise _explain_unknown_format(path, rows, whole, first)


def _explain_unknown_format(path: str, rows: list[Format], whole: list[WholeFormat], first: bytes) -> InvalidInput:
    """Return the most helpful error for a file that no format recognises.

    That is the problem in a Run's header if it looks like one, how files of the chosen format start, or the kinds of
    file that are read.
    """
    if _JSON_ARRAY.match(first):
        return InvalidInput(path, 1, NOT_AN_ARRAY)
    if first.split(b"\n", 1)[0].rstrip() == b"{":
        return InvalidInput(path, 1, "expected one JSON object a line, got one on many lines: convert it with `jq -c .`")
    if printed := _PYTHON_DICT.search(first):
        number = 1 + count_newlines(first[: printed.start()])
        return InvalidInput(path, number, "expected JSON, got a dict as Python prints it: write `print(json.dumps(record))`")
    systems = [row.system for row in rows if row.system is not None]
    is_event_of_run = first.startswith(b'{"action"') and b'"actor"' in first
    if systems and (is_event_of_run or first.startswith(b'{"kubeproof"')):
        header = RunReader[Event](path, Event, iter((first,))).header
        if header.is_counterexample:
            got = f"steps that kubeproof has found in the model {header.system!r}"
            advice = "check this file without options for logs, such as --always, and not through a pipe"
            return InvalidInput(path, 1, f"expected a log or a recording, got {got}: {advice}")
        return InvalidInput(path, 1, f"system: expected {' or '.join(systems)}, got {header.system!r}")
    line = first.split(b"\n", 1)[0]
    if b'"fact":' in line and b'"node"' not in line:
        return InvalidInput(path, 1, "expected the key 'node' in a fact of Raft, found none")
    if any(row.name == "kubernetes" for row in whole):
        from kubeproof.conformance.systems.kubernetes.logs.readers.sources import explain_near_miss

        if problem := explain_near_miss(path, line):
            return InvalidInput(path, 1, problem)
    known: list[Format | WholeFormat] = [*rows, *whole]
    names = dict.fromkeys(row.name for row in known)
    if len(names) == 1:
        beginnings = dict.fromkeys(row.begins for row in known)
        return InvalidInput(path, 1, f"expected JSON Lines with {' or '.join(beginnings)}, found none")
    seen = conceal(line[:SHOWN_BYTES].decode("utf-8", "replace"))
    got = f"a line that starts with {seen!r}" if len(line) > SHOWN_BYTES else repr(seen)
    return InvalidInput(path, 1, f"expected {READABLE}, got {got}")
