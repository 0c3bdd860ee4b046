"""Checks files as a whole cluster, for `kubeproof check`: a saved Run, or a recording with the requests of its only client."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from kubeproof.conformance.conform.cluster.checker.checking import check_trace, join_plans
from kubeproof.conformance.conform.cluster.checker.ending import report_unfinished_plan
from kubeproof.conformance.conform.cluster.keys import NARROW_KEYS, tie_to_plan
from kubeproof.conformance.conform.cluster.trace.periods import LONG_REST_S, REST_S, has_global_versions, infer_rests
from kubeproof.conformance.conform.cluster.trace.trace import Trace
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.folders import is_folder
from kubeproof.conformance.run.reading.format import CACHE_LAG, CheckedTrace, LogOptions, Recording, name_profile
from kubeproof.conformance.run.reading.ndjson import LineDecoder, align_to_lines, open_archives_around, read_blocks, read_chunks
from kubeproof.conformance.run.reading.unread import UnreadKeys
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import AnyFinding
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.run import Event, RunReader
from kubeproof.conformance.run.settings.acceptance import get_accepted_keys, is_accepting, make_key, reject_wide_key
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.systems.kubernetes.logs.bundles.parts import Part, Splitter
from kubeproof.conformance.systems.kubernetes.logs.check import check_recordings
from kubeproof.conformance.systems.kubernetes.logs.readers.clients import ClientReader
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import detect_reader
from kubeproof.conformance.systems.kubernetes.logs.readers.watches import WatchReader
from kubeproof.conformance.systems.kubernetes.objects.uids import UNIQUE
from kubeproof.conformance.systems.kubernetes.rules.placement import get_scheduler_name
from kubeproof.impl.release import Release

ACTIONS: dict[object, str] = {WatchReader: "watch", ClientReader: "request"}


def check_run(path: str, release: Release | None, options: LogOptions, limits: Limits) -> CheckedTrace:
    """Check each plan of a Run by itself. Raises InvalidInput."""
    reader = RunReader[Event](path, Event, read_blocks(path, limits))
    traces: dict[str, Trace] = defaultdict(Trace)
    for line, event in reader.numbered():
        traces[event.actor].add(event.action, event.args or {}, (path, line))
    if release is None and (recorded := reader.header.options.get("release")) is not None:
        release = choose_release(recorded).controllers
    plans = {plan: trace for plan, trace in traces.items() if trace.listed_at or trace.requests or trace.reported}
    for plan, trace in plans.items():
        if not trace.listed_at:
            raise InvalidInput(path, None, f"expected watches that start with a list in the plan {plan!r}, found none")
    has_wide_keys = len(plans) == 1 and not reader.header.options.get(NARROW_KEYS)
    checked = _check_all(plans, release, options, limits, has_wide_keys=has_wide_keys)
    checked.account.gaps += [gap for plan, trace in plans.items() for gap in report_unfinished_plan(plan, trace)]
    return checked


def check_recording(paths: Sequence[str], release: Release | None, options: LogOptions, limits: Limits) -> CheckedTrace:
    """Check the watches and the requests in some files or folders. Raises InvalidInput."""
    trace = Trace()
    parts = [*_list_parts(paths, limits)]
    skipped = [part.path for part in parts if not _read_part(part, trace, limits)]
    if not trace.listed_at:
        raise InvalidInput(paths[0], None, "expected watches with --whole-cluster, found none: use `kubeproof record kubernetes`")
    if not trace.requests:
        raise InvalidInput(paths[0], None, "expected a log of the test's write requests with --whole-cluster, found none")
    quiet_s = REST_S if options.cache_lag_s is None else options.cache_lag_s
    trace.rests += infer_rests(trace, quiet_s)
    checked = _check_all({"": trace}, release, options, limits, max(quiet_s, LONG_REST_S))
    checked.account.used.add(CACHE_LAG)
    checked.account.demands += [_name_skipped(part.path) for part in parts if part.is_chosen and part.path in skipped]
    remarks = [f"assumes no other client, and rest after {quiet_s:g} s without a write (--cache-lag)"]
    if has_global_versions(trace):
        try:
            _add_server_guarantees(checked.account, [part for part in parts if part.path not in skipped], limits)
        except InvalidInput as error:
            if not trace.mistypings.first:
                raise
            remarks.append(f"not checked: the API server's guarantees, which need a field of a wrong type ({error})")
    else:
        remarks.append("not checked: the API server's guarantees, since its versions are not from one counter")
    return checked._replace(remarks=[*remarks, *checked.remarks], files=[part.path for part in parts if part.path not in skipped])


def _name_skipped(path: str) -> Demand:
    return Demand(DemandKind.FILE, path, f"--whole-cluster reads nothing of {path}", "check it without that option")


def _add_server_guarantees(account: Account, parts: Iterable[Part], limits: Limits) -> None:
    """Add what the same files show as ordinary logs, without the rules about controllers."""
    with UnreadKeys().collect():  # The omitted fields of which it warns have been added for the rules.
        of_server = check_recordings([Recording(part.path, part.read()) for part in parts], limits, rules=()).account
    of_server.outside = {id_: why for id_, why in of_server.outside.items() if id_ not in (*account.checked, *account.outside)}
    if any(finding.property == UNIQUE for finding in account.findings):
        of_server.findings = [finding for finding in of_server.findings if finding.property != UNIQUE]
    account.extend(of_server)


def _list_parts(paths: Iterable[str], limits: Limits) -> Iterator[Part]:
    for path in paths:
        open_archives_around(path, limits)
        if is_folder(Path(path)):
            yield from Splitter(limits).split_folder(Path(path))
        else:
            yield Part(path, partial(read_chunks, path, limits), is_chosen=True)


def _read_part(part: Part, trace: Trace, limits: Limits) -> bool:
    """Add the lines of a file to a trace, and return whether they are watches or requests."""
    decoder = LineDecoder[dict[str, Any]](part.path, dict[str, Any])
    action = None
    for block in align_to_lines(part.read(), part.path, limits):
        action = action or ACTIONS.get(detect_reader(block.lstrip().partition(b"\n")[0]))
        if action is None:
            break
        for first, lines in decoder.decode(block):
            for number, args in enumerate(lines, first):
                if args is not None:
                    trace.add(action, args, (part.path, number))
    if part.error:
        raise part.error
    return action is not None


def _name_plan(finding: AnyFinding, plan: str, *, has_wide_keys: bool) -> AnyFinding:
    """Return a finding with the key that `conform cluster` has for it.

    A Run of one plan that an earlier version has saved keeps the keys that were written for it, since it can get no new mistake.
    """
    if finding.excuse or (has_wide_keys and make_key(finding) in get_accepted_keys()):
        return finding
    tied = tie_to_plan(finding, plan)
    reject_wide_key(make_key(finding), make_key(tied))
    return tied


def _check_all(
    plans: Mapping[str, Trace],
    release: Release | None,
    options: LogOptions,
    limits: Limits,
    wait_s: float | None = None,
    *,
    has_wide_keys: bool = False,
) -> CheckedTrace:
    custom, profiles = options.custom_controllers, options.scheduler_profiles
    traces = plans.values()
    accounts = [check_trace(trace, release, custom=custom, profiles=profiles, limits=limits, wait_s=wait_s) for trace in traces]
    for plan, own in zip(plans, accounts, strict=True):
        if plan and is_accepting():
            own.findings = [_name_plan(finding, plan, has_wide_keys=has_wide_keys) for finding in own.findings]
    account = join_plans(accounts)
    # In a file, a step is a line, and so is all evidence.
    account.findings = [
        finding._replace(step=None, evidence=[each for each in finding.evidence if isinstance(each, Evidence)])
        for finding in account.findings
    ]
    pods = [change.new for trace in traces for change in trace.changes if change.kind == "pods" and change.new]
    account.used.update(name_profile(get_scheduler_name(pod)) for pod in pods)
    writes = sum(len(trace.changes) for trace in traces)
    requests = sum(len(trace.requests) for trace in traces)
    rests = sum(len(trace.rests) for trace in traces)
    contents = f"{writes:,} {'write' if writes == 1 else 'writes'} and {rests:,} {'rest' if rests == 1 else 'rests'} of a cluster"
    remarks = [caveat] if (caveat := choose_release(release).controllers_caveat) else []
    return CheckedTrace(writes + requests + rests, account, remarks=remarks, details=CheckDetails(contents=contents))
