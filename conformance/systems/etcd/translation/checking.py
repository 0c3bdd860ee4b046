"""Reads recordings of etcd for `kubeproof check --spec mvcc`, `watch`, `lease` and `backup`, and checks their translation."""

from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.collector import pause_collector
from kubeproof.conformance.run.reading import format as formats
from kubeproof.conformance.run.reading.folders import find_root, is_folder
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.etcd.histories.judge import require_new_store
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.report import list_report_files, read_report
from kubeproof.conformance.systems.etcd.histories.run import read_run
from kubeproof.conformance.systems.etcd.translation.answers import read_answers
from kubeproof.conformance.systems.etcd.translation.backup import Backups
from kubeproof.conformance.systems.etcd.translation.lease import Leases, collect_statements, select_handovers
from kubeproof.conformance.systems.etcd.translation.mvcc import Transactions
from kubeproof.conformance.systems.etcd.translation.watch import Watches
from kubeproof.conformance.validation.events import Event, Header
from kubeproof.conformance.validation.translation import CheckLog, Translation, check_translation

Translate = Callable[[Recording, Limits], Translation]


def _check(
    translate: Translate,
    lacking: str,
    format_: str,
    inputs: Sequence[formats.Recording],
    limits: Limits,
    check_log: CheckLog,
    *,
    across_restores: bool = False,
) -> formats.CheckedTrace:
    total = Translation(0)
    with pause_collector():
        for recording in _read(format_, inputs, limits, across_restores=across_restores):
            require_new_store(recording)
            translation = translate(recording, limits)
            total.events += len(recording.exchanges) or len(recording.operations) + len(recording.stale_reads)
            total.events += sum(len(watch.responses or ()) for watch in recording.watches)
            total.logs += [_name_files(log, inputs[0].path) for log in translation.logs if log]
            total.gaps += [*translation.gaps, *recording.unread]
            total.assumptions += translation.assumptions
            total.remarks += [remark for remark in (recording.remark, *translation.remarks) if remark not in ("", *total.remarks)]
    if is_folder(folder := Path(inputs[0].path)):
        total.files += map(str, list_report_files(find_root(folder)))
    if not total.logs and not total.gaps:
        total.gaps.append(Gap(GapKind.UNCHECKED, f"the recording has no {lacking}"))
    checked = check_translation(total, check_log)
    # The remarks only limit what `holds` says.
    return checked._replace(remarks=[]) if checked.violations else checked


def _read(format_: str, inputs: Sequence[formats.Recording], limits: Limits, *, across_restores: bool) -> list[Recording]:
    path, blocks = inputs[0]
    if len(inputs) > 1:
        raise InvalidInput(inputs[1].path, None, "expected one recording of etcd, got several with --merge")
    if format_ == "etcd-answers":
        return read_answers(path, blocks, limits)
    if format_ == "run":
        return [read_run(path, blocks, across_restores=across_restores)]
    if format_ == "etcd-report" and is_folder(Path(path)):
        return [read_report(find_root(Path(path)), limits)]
    raise InvalidInput(
        path, None, "expected recorded answers, a Run or the folder of a report with --spec: they have the requests"
    )


def _name_files(log: list[Header | Event], path: str) -> list[Header | Event]:
    """Add the file to the labels of events that are not in the input itself, such as those of one client of a report."""
    names = {file: str(Path(*Path(file).parts[-2:])) for file in {record.file for record in log} - {path}}
    return [
        record._replace(label=", ".join(filter(None, (names[record.file], record.label)))) if record.file in names else record
        for record in log
    ]


def _translate_store(recording: Recording, limits: Limits) -> Translation:
    store = Transactions(recording, limits)
    gaps = [*store.gaps.values()]
    if store.stop and store.stop.kind is GapKind.UNREAD:  # Otherwise the last step is rejected.
        gaps.append(store.stop)
    remarks = _describe_inferred(store)
    if store.changed_twice:
        _, line = store.changed_twice[min(store.changed_twice)]
        what = "transactions that change a key twice (etcd#22445), checked as if it were two keys, and without its events"
        remarks.append(f"{what}: {len(store.changed_twice):,}, the first in line {line}")
    return Translation(0, [store.make_log()], gaps, remarks, store.inferred)


def _translate_watches(recording: Recording, limits: Limits) -> Translation:
    store = Transactions(recording, limits)
    watches = Watches(recording, store)
    log = watches.make_log()
    remarks = _describe_inferred(store)
    if log:
        remarks.append("a watch is checked up to its last response, so later events may be missing")
    if watches.resumptions:
        remarks.append(f"watchers that fall behind, taken as streams that end and resume: {watches.resumptions:,}")
    if watches.changed_twice:
        what = "revisions that change a watched key twice (etcd#22445), whose events of that key count as one"
        remarks.append(f"{what}: {len(watches.changed_twice):,}")
    if log and not recording.is_sequential:
        remarks.append("all members count as one store, whose compactions come after its last response")
    gaps = [store.stop] if store.stop else []
    return Translation(0, [log], gaps, remarks, store.inferred + watches.resumptions)


def _translate_leases(recording: Recording, limits: Limits) -> Translation:
    statements = collect_statements(recording)
    leases = Leases(recording, statements, limits)
    handovers = [Leases(recording, selected, limits) for selected in select_handovers(recording, statements, limits)]
    untimed = leases.untimed + sum(handover.untimed for handover in handovers)
    counts = {
        "grants and revocations without a response that later responses show": leases.inferred,
        "responses that are not checked, as their lease is granted or revoked meanwhile": leases.unordered,
        "identifiers that are granted again, taken as new leases": leases.regranted,
        "leases that are taken to have expired, as the Run has no time_ms": untimed,
    }
    remarks = [f"{what}: {count:,}" for what, count in counts.items() if count]
    log = leases.make_log()
    if log and not recording.has_one_member:
        remarks.append("clients cannot see elections, so leases may expire as early as under a single leader")
    return Translation(0, [log, *map(Leases.make_log, handovers)], leases.gaps, remarks, leases.inferred + untimed)


def _translate_backups(recording: Recording, limits: Limits) -> Translation:
    if not recording.operations or all(action != "restore" for _, action in recording.member_events):
        return Translation(0)
    path, _ = recording.place(recording.operations[0])
    if recording.begin.is_shared:
        return Translation(0, gaps=[Gap(GapKind.UNREAD, f"{path}: the Run lacks the writes of the store's other clients")])
    backups = Backups(recording, path, limits)
    remarks = []
    if others := len(recording.watches) - len(backups.watches):
        remarks.append(f"watches that are not checked, as they do not continue a list of all keys: {others:,}")
    return Translation(0, [backups.make_log()], [backups.stop] if backups.stop else [], remarks)


def _describe_inferred(store: Transactions) -> list[str]:
    if not store.inferred:
        return []
    return [f"revisions without a response, whose changes are taken from the log or from watches: {store.inferred:,}"]


check_store = partial(_check, _translate_store, "request with a response")
check_watches = partial(_check, _translate_watches, "watch that delivers an event, progress or a compaction")
check_leases = partial(_check, _translate_leases, "request about a lease")
check_backups = partial(_check, _translate_backups, "event `restore` among its requests", across_restores=True)
