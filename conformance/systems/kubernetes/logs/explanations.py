"""Has the reference explain the writes of built-in controllers in audit logs, and adds the outcome to the result of a check.

The engine is kubernetes/write_validation/. This module gives it the requests that audit.py has kept, tells it what the rest of
the log checker knows about restarts, leaders and clocks, and turns its account into the property `writes_are_explained`. It loads
the controllers and the API's kinds, so check.py imports it only for logs that have such writes.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import chain, islice, pairwise, zip_longest
from operator import attrgetter
from typing import TYPE_CHECKING, Any

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CACHE_LAG, CheckedTrace, TraceFinding, name_controller
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.check import CheckDetails, FieldDifference, UnexplainedWrite, WriteCounts
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key, reject_wide_key, select_examples
from kubeproof.conformance.run.settings.names import join_names, require_known
from kubeproof.conformance.run.text.progress import show_progress
from kubeproof.conformance.systems.kubernetes.logs.advice import get_advice
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Exchange
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import hide_generated
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import has_dry_runs, is_trimmed_request, list_trimmed_parts
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import EXPLAINED, KEPT
from kubeproof.conformance.systems.kubernetes.logs.facts.providers import GKE, GKE_REQUEST_S
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import Context
from kubeproof.conformance.systems.kubernetes.logs.history.timing import SKEW_S
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.readers.lines import DECODING_ERRORS
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import COMPONENT_LEASES
from kubeproof.conformance.systems.kubernetes.logs.snapshots.detection import COMMAND
from kubeproof.conformance.systems.kubernetes.logs.verdicts import cite_invalid
from kubeproof.conformance.systems.kubernetes.objects.edges import Edges
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Deviation, Status, WriteAccount
from kubeproof.conformance.systems.kubernetes.write_validation.calls import ALL, Call, Settings
from kubeproof.conformance.systems.kubernetes.write_validation.engine import explain_writes
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from kubeproof.conformance.systems.kubernetes.write_validation.wording import (
    describe_deviation,
    describe_target,
    format_path,
    format_value,
    name_fields,
)
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.view import Key
from kubeproof.impl.release import KNOWN, Release

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.logs.snapshots.baseline import Baseline

METHODS = {"get": "GET", "create": "POST", "update": "PUT", "patch": "PATCH", "delete": "DELETE", "deletecollection": "DELETE"}
USUAL_REQUEST_S = 0.005
SAMPLED_TIMES = 100
LISTED = 200
"""A result lists at most so many writes, the gravest first."""
PRINTED = 3
"""The message has at most so many invalid objects, and writes of an unmodelled release."""
_split_body = msgspec.json.Decoder(dict[str, msgspec.Raw]).decode


def add_explanations(
    result: CheckedTrace,
    checker: LogChecker,
    files: Sources,
    baseline: Baseline | None,
    lag_s: float | None,
    custom: Collection[str],
    jobs: int,
    limits: Limits,
) -> CheckedTrace:
    """Return a copy of a result, with the account of all writes of built-in controllers."""
    total = checker.context.audited.controller_writes

    def show_count(writes: int) -> None:
        show_progress(f"comparing with the reference, {writes:,} of {total:,} writes")

    show_count(0)
    unmodelled: set[int] = set()
    calls = _note_unmodelled(read_calls(checker.context), unmodelled)
    settings = _build_settings(checker, lag_s, custom)
    remarks = [*result.remarks]
    if baseline:
        from kubeproof.conformance.systems.kubernetes.logs.snapshots.explaining import explain_from_snapshots

        writes, unused = explain_from_snapshots(calls, baseline, settings, jobs, limits, show_count)
        remarks += unused
    else:
        writes = explain_writes(calls, settings, jobs=jobs, check=limits.check, progress=show_count)
    _require_known(custom, writes)
    deviations = sorted(_allow_for_clocks(writes.deviations, checker.history.clocks.shown_s), key=_rank)
    folded = _fold_unread(deviations)
    listed = [_list_write(deviation, files) for deviation in folded[:LISTED]]
    details = result.details | CheckDetails(writes=_count_writes(writes), unexplained_writes=listed)
    needs_snapshot = writes.lacks_start and not settings.lack and not (baseline and baseline.has_dumps)
    if needs_snapshot and any(write.gap and write.has_body for write in deviations):
        details.snapshot_command = COMMAND
    account = Account()
    account.extend(result.account)
    account.used |= {CACHE_LAG, *map(name_controller, _list_writers(writes))}
    account.gaps += [cite_invalid(EXPLAINED.id, *invalid, files) for invalid in sorted(writes.invalid.items())[:PRINTED]]
    proven = [_build_violation(deviation, files, settings.edges) for deviation in deviations if not deviation.gap]
    doubts = _describe_doubts(folded, files, settings.edges)
    if not is_accepting():  # The gravest write then stands for all.
        doubts = islice(doubts, 0 if proven else 1)
    gaps = [*doubts]
    account.gaps[:0] = gaps
    if proven:
        account.findings += select_examples(proven, KEPT)
    elif gaps:
        remarks.insert(0, gaps[0].reason)
    elif any(status is Status.EXPLAINED for _, status in writes.counts):
        account.checked.append(EXPLAINED.id)
    else:
        account.outside[EXPLAINED.id] = _state_lack(deviations)
    # Such a write is outside the claim, but only its reader can tell a bug from a change between releases.
    undecided = [write for write in deviations if write.status is Status.UNDECIDED]
    differing = [write for write in undecided if write.place in unmodelled and write.differences]
    remarks += [_cite_doubt(_list_write(write, files), files) for write in _choose_examples(differing)]
    if not proven and not result.violations:
        remarks += _name_deletions(undecided, files)
    return result._replace(account=account, details=details, remarks=remarks)


def _describe_doubts(deviations: Iterable[Deviation], files: Sources, edges: Edges) -> Iterator[Gap]:
    """Yield a gap for the first write of each kind that seems wrong. It has the key that its violation would have."""
    keys = set()
    for write in deviations:
        if write.gap and write.status is not Status.UNDECIDED:
            key = make_key(_build_violation(write, files, edges))
            if key not in keys:
                keys.add(key)
                yield Gap(GapKind.UNSETTLED, _cite_doubt(_list_write(write, files), files), (EXPLAINED.id,), key=key)


def _allow_for_clocks(deviations: Iterable[Deviation], skew_s: float) -> Iterable[Deviation]:
    """Return the writes with none as proven if clocks differ, since the logs show only the least such difference."""
    if skew_s < SKEW_S:
        return deviations
    reason = f"no state explains it, but the clocks of the API servers differ by {skew_s:,.1f} s or more: synchronise them"
    return [each if each.gap else each._replace(gap=Gap(GapKind.UNSETTLED, reason)) for each in deviations]


def _rank(deviation: Deviation) -> tuple[bool, bool, bool]:
    """Order writes with the gravest first. Of the undecided ones, these are the deletions."""
    is_undecided = deviation.status is Status.UNDECIDED
    return is_undecided, bool(deviation.gap), is_undecided and not deviation.deleted


def _state_lack(deviations: Sequence[Deviation]) -> str:
    """Return why no write could be checked."""
    if not deviations:
        return f"it needs {EXPLAINED.needs}"
    ((why, _),) = Counter(deviation.gap.reason for deviation in deviations if deviation.gap).most_common(1)
    return f"{len(deviations):,} {'write' if len(deviations) == 1 else 'writes'} could not be checked: {why}"


def _name_deletions(undecided: Iterable[Deviation], files: Sources) -> list[str]:
    """Return a remark on the undecided deletions, if there are any. Each controller is named before any is named twice."""
    by_controller: dict[str, dict[str, Deviation]] = defaultdict(dict)
    for write in undecided:
        if write.deleted:
            by_controller[write.controller].setdefault(write.deleted, write)
    turns = zip_longest(*[own.values() for own in by_controller.values()])
    deletions = [write for turn in turns for write in turn if write]
    if not deletions:
        return []
    names = [
        f"{write.deleted} by {write.controller} ({_cite_line(*files.locate(write.place), files)})"
        for write in deletions[:PRINTED]
    ]
    if len(deletions) > PRINTED:
        names.append(f"{len(deletions) - PRINTED:,} more")
    subject = "the deletion" if len(deletions) == 1 else "the deletions"
    return [f"not checked: {subject} of {join_names(names)}; --json says what the logs lack"]


def read_calls(context: Context) -> Iterator[Call]:
    """Return the requests that audit.py has kept, in the order of their ends."""
    calls = _decode_calls(chain.from_iterable(context.exchanges.peek()))
    if context.audited.has_trimmed_requests:
        calls = (replace(call, body=None) if call.method in ("PUT", "PATCH") else call for call in calls)
    if context.audited.provider == GKE:
        return map(_complete_gke_call, calls)
    return calls


def _complete_gke_call(call: Call) -> Call:
    """Give a call its likeliest start. The effect of a client's edit is unknown if it may have been a dry run."""
    is_edit = call.method in ("PUT", "PATCH") and not (call.sender or call.response)
    may_be_dry_run = is_edit and has_dry_runs(call.resource.plural, call.subresource)
    return replace(call, began=call.ended - USUAL_REQUEST_S, body=None if may_be_dry_run else call.body)


def _fold_unread(deviations: Iterable[Deviation]) -> list[Deviation]:
    """Return writes with only the first of each kind that is logged without bodies, which then has their number."""
    kept = []
    unread = defaultdict(list)
    for deviation in deviations:
        if deviation.has_body or not deviation.gap:
            kept.append(deviation)
        else:
            unread[deviation.gap].append(deviation)
    folded = [group[0]._replace(gap=Gap(gap.kind, f"{gap.reason} ({len(group):,} in all)")) for gap, group in unread.items()]
    return sorted([*folded, *kept], key=lambda deviation: deviation.status is Status.UNDECIDED)


def _choose_examples(writes: Iterable[Deviation]) -> list[Deviation]:
    """Return a write for each of the rarest sets of differing fields. A change between releases recurs in many writes."""
    alike = defaultdict(list)
    for write in writes:
        alike[write.controller, *[difference.path for difference in write.differences]].append(write)
    return [group[0] for group in sorted(alike.values(), key=len)[:PRINTED]]


def _note_unmodelled(calls: Iterable[Call], places: set[int]) -> Iterator[Call]:
    """Pass calls through, and collect the places of those by components of a release that the reference does not model."""
    for call in calls:
        if call.sender and call.release is None:
            places.add(call.place)
        yield call


def _cite_doubt(write: UnexplainedWrite, files: Sources) -> str:
    return f"{_cite_line(write.file, write.line, files)}: {write.what} ({write.doubt})"


def _cite_line(file: str, line: int, files: Sources) -> str:
    return f"{file}:{line}" if files.are_several else f"line {line}"


def _list_writers(account: WriteAccount) -> set[str]:
    """Return each name by which --custom-controller can select a controller that has written."""
    writers = {controller for controller, _ in account.counts}
    senders = {subject.sender for subject in SUBJECTS if subject.name in writers and subject.sender}
    return {*writers, *senders, ALL} if writers else set()


def list_built_in_names() -> set[str]:
    """Return the names by which --custom-controller selects the controllers that the reference has."""
    return {ALL, SCHEDULER, *[name for subject in SUBJECTS for name in (subject.name, subject.sender) if name]}


def _require_known(custom: Iterable[str], account: WriteAccount) -> None:
    """Raise InvalidInput for the name of a custom controller that neither the reference nor the logs have."""
    known = list_built_in_names() | {controller for controller, _ in account.counts}
    require_known("--custom-controller", custom, sorted(known))


def _build_settings(checker: LogChecker, lag_s: float | None, custom: Collection[str]) -> Settings:
    clocks = checker.history.clocks
    disturbances = [*clocks.restarts]
    takeovers = []
    for lease in COMPONENT_LEASES:
        tenures = sorted((tenure for tenure in checker.shared.tenures if tenure.lease == lease), key=attrgetter("first"))
        takeovers += [(former.last.time, new.first.time) for former, new in pairwise(tenures)]
        takeovers += [(before.time, after.time) for tenure in tenures for before, after in tenure.pauses]
    disturbances += [leader.latest for leader in checker.shared.unfenced.values() if leader.lease in COMPONENT_LEASES]
    disturbances += {*checker.controllers.pauses} - {taken for _, taken in takeovers}
    lack = "" if checker.history.has_lost_nothing() else "the store has lost writes"
    settings = Settings(
        disturbances=disturbances, skew_s=clocks.shown_s, lack=lack, custom=custom, live_nodes=checker.context.audited.live_nodes
    )
    if checker.context.audited.provider == GKE:
        settings = settings._replace(skew_s=GKE_REQUEST_S, unordered="GKE does not log when a request began")
    elif _has_rounded_times(checker.context):
        settings = settings._replace(skew_s=1, unordered="the times in the logs are rounded to seconds")
    running = [SCHEDULER] if f"kube-system/{SCHEDULER}" in checker.context.processes.holders else []
    active_until = min(clocks.now, clocks.find_common_time()[1])
    settings = settings._replace(active_until=active_until, running=running, takeovers=takeovers, edges=checker.controllers.edges)
    settings = settings._replace(filter=checker.controllers.filter, most_reported=LISTED)
    if sum(bool(clock.earliest) for clock in clocks.all) > 1:
        settings = settings._replace(common_time=clocks.find_common_time())
    return settings._replace(allows_any_lag=True) if lag_s is None else settings._replace(lag_s=lag_s, longest_lag_s=lag_s)


def _has_rounded_times(context: Context) -> bool:
    """Whether requests share their ends, which are whole seconds."""
    ends = [exchange.ended for exchange in islice(chain.from_iterable(context.exchanges.peek()), SAMPLED_TIMES)]
    return len({*ends}) < len(ends) and all(end % 1 == 0 for end in ends)


def _decode_calls(exchanges: Iterable[Exchange]) -> Iterator[Call]:
    """Yield the call of each exchange once, although logs may repeat lines."""
    # A request, its response and the next versions mostly have the same spec or status, which they then share.
    decode_part = lru_cache(maxsize=256)(msgspec.json.Decoder().decode)
    simultaneous: set[object] = set()
    time = 0.0
    for exchange in exchanges:
        if exchange.ended != time:
            time = exchange.ended
            simultaneous.clear()
        identity = exchange.request.began, exchange.namespace, exchange.name, exchange.sent, exchange.content
        if identity not in simultaneous:
            simultaneous.add(identity)
            yield _decode_call(exchange, decode_part)


def _decode_call(exchange: Exchange, decode_part: Callable[[bytes], Any]) -> Call:
    request = exchange.request
    response = _decode_body(exchange.content, decode_part)
    if not isinstance(response, dict) or not isinstance(response.get("metadata"), dict) or response.get("kind") == "Table":
        response = None
    name = exchange.name or (str(response["metadata"].get("name", "")) if response else "")
    body = _decode_body(exchange.sent, decode_part)
    if not name and request.verb == "create":
        name = str(at(body, "metadata", "name") or "")
    is_trimmed = bool(list_trimmed_parts(response))
    if is_trimmed:
        response = None
    # The node controllers do send empty patches. With a whole response, nothing suggests that one was trimmed.
    is_sent_empty = not request.subresource or exchange.cloud_controller
    may_be_empty = METHODS[request.verb] == "DELETE" or (body == {} and response and is_sent_empty)
    # The Service controller writes its finalizer by a patch of the status, which has no status.
    is_about_finalizer = exchange.plural == "services" and request.verb == "patch" and b'finalizers"' in exchange.sent
    if not may_be_empty and (is_trimmed or (is_trimmed_request(body, request.subresource) and not is_about_finalizer)):
        body = None
    return Call(
        request.place,
        exchange.cloud_controller or (request.sender if exchange.agent or exchange.user else ""),
        METHODS[request.verb],
        Resource(exchange.group_version, exchange.plural),
        Key("" if exchange.plural == "namespaces" else exchange.namespace, name),
        request.subresource,
        body,
        exchange.code,
        response,
        request.began,
        request.ended,
        # A provider numbers its own versions. The latest cloud controllers can send each write of the earlier ones.
        KNOWN[-1] if exchange.cloud_controller else _read_release(exchange.agent),
        _read_user(exchange.user),
        is_mutated=exchange.is_mutated,
    )


def _decode_body(content: bytes, decode_part: Callable[[bytes], Any]) -> Any:
    """Decode a body without managedFields, which the caches of controllers drop, too."""
    try:
        if not content.lstrip().startswith(b"{"):
            return decode_part(content or b"null")
        body = {name: decode_part(bytes(part)) for name, part in _split_body(content).items()}
    except DECODING_ERRORS:
        return None
    if isinstance(body.get("metadata"), dict):
        body["metadata"].pop("managedFields", None)
    return body


@lru_cache(maxsize=256)
def _read_release(agent: str) -> Release | None:
    """Return the release in a user agent such as kube-scheduler/v1.34.3."""
    found = re.match(r"[^/]*/v(\d+\.\d+)\.", agent)
    return Release(found[1]) if found and found[1] in KNOWN else None


@lru_cache(maxsize=256)
def _read_user(user: bytes) -> str:
    return str((_decode_body(user, msgspec.json.decode) or {}).get("username", ""))


def _count_writes(account: WriteAccount) -> dict[str, WriteCounts]:
    controllers = sorted({controller for controller, _ in account.counts})
    return {name: WriteCounts(**{status.value: account.counts[name, status] for status in Status}) for name in controllers}


def _list_write(deviation: Deviation, files: Sources) -> UnexplainedWrite:
    file, line = files.locate(deviation.place)
    return UnexplainedWrite(
        controller=deviation.controller,
        status=deviation.status.value,
        file=file,
        line=line,
        time=deviation.time,
        what=describe_deviation(deviation),
        request=deviation.request or None,
        reference=deviation.reference or None,
        differences=[
            FieldDifference(format_path(path), format_value(logged, reference), format_value(reference, logged))
            for path, logged, reference in deviation.differences[:KEPT]
        ],
        doubt=deviation.gap.reason if deviation.gap else None,
    )


def _build_violation(deviation: Deviation, files: Sources, edges: Edges) -> TraceFinding:
    write = _list_write(deviation, files)
    step = None if files.are_several else write.line
    what = edges.qualify("no recent state of the objects leads the reference to this write", write.time)
    evidence = Evidence(write.file, write.line, what)
    objects = (write.request or write.reference,)
    cause, fix = get_advice(EXPLAINED.id)
    variant = _name_variant(deviation)
    wide = TraceFinding(
        EXPLAINED.id, write.what, write.status, objects, step, [evidence], advice=fix, cause=cause, variant=variant
    )
    narrow = wide._replace(variant=f"{variant} of {_name_target(deviation)}")
    reject_wide_key(make_key(wide), make_key(narrow))
    return narrow


def _name_target(deviation: Deviation) -> str:
    """Return the object of a write, without the suffixes that differ from run to run."""
    path = (deviation.request or deviation.reference).partition(" ")[2]
    steps = f"{path}/{deviation.created}".rstrip("/").split("/")
    return describe_target("/".join(map(hide_generated, steps)))


def _name_variant(deviation: Deviation) -> str:
    """Return the controller, the method and the fields of a write, without the names of objects and of items in lists."""
    method = (deviation.request or deviation.reference).partition(" ")[0]
    return " ".join([deviation.controller, method, *name_fields(deviation)])
