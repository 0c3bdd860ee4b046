"""Checks the ordinary text logs of components, and adds the outcome to the account of audit logs and watches.

"Ordinary" logs are what etcd, the controller manager, the scheduler and other components print by default. They show Raft's
elections, reports of damaged data, and who believed to hold which Lease. readers/components/ parses and checks them, and
incident/ draws them on the timeline. verdicts.py calls this module only if the input has such logs.

The checks of etcd's logs allow for these cases:

- Crashes. etcd logs a term or a vote before it stores it. So it is not a violation if a member restarts without the very last
  one that it logged.
- Two leaders of etcd in one term violate `election_safety` if the members name each other, or log the same cluster id. If they
  log different ids, they belong to two clusters, and `etcd_single_cluster` applies. If neither is known, the verdict is
  `UNKNOWN`.
- Restores. Terms may start again in a cluster with a new id, or when all members restart in term 1. If only one member restarts
  in term 1, it has lost its disk.
"""

from collections.abc import Collection, Mapping, Sequence

from kubeproof.conformance.run.reading.format import CheckedTrace, TraceFinding
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.settings.acceptance import make_key, reject_wide_key
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.logs.advice import add_advice
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import hide_generated
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import COORDINATED, ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure
from kubeproof.conformance.systems.kubernetes.logs.incident import (
    campaigns,
    complaints,
    coordinated,
    errors,
    faults,
    leases,
    links,
    starts,
    terms,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.model import State, build_state
from kubeproof.conformance.systems.kubernetes.logs.incident.state.outages import find_shutdown
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Period
from kubeproof.conformance.systems.kubernetes.logs.incident.state.stores import find_stores
from kubeproof.conformance.systems.kubernetes.logs.incident.state.verdict import blame_splits, report_split
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Timeline, Weight, make_mark
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.readers.components import raft
from kubeproof.conformance.systems.kubernetes.logs.readers.components.damage import check_reports
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Log
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import shorten_error
from kubeproof.conformance.systems.kubernetes.logs.readers.components.last_words import (
    UndatedCrash,
    describe_unattributed,
    list_unnamed_starts,
    list_unrecovered,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.leases import (
    Belief,
    check_lease,
    collect_beliefs,
    find_overlapping_beliefs,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.lost_lines import doubt_lost_lines
from kubeproof.conformance.systems.kubernetes.logs.readers.components.members import find_clusters, name_entries
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import LOSES_EVENTS, Kind
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import (
    ELECTION_SAFETY,
    MONOTONE_TERM,
    ONE_VOTE,
    RECOVERS,
    Outcomes,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.components.temporary import doubt_elections
from kubeproof.conformance.systems.kubernetes.logs.readers.components.unplaced import (
    NO_TIMES,
    OTHER_LIBRARIES,
    doubt_unplaced,
    list_concerned,
)

NEEDS = {
    ELECTION_SAFETY: "it needs elections in the logs of two members",
    MONOTONE_TERM: "it needs two terms in the log of an etcd member",
    ONE_VOTE: "it needs votes in the log of an etcd member",
}
"""For each Raft property, the reason that is given if it could not be checked."""
NO_HANDOVER = "to rule out two leaders, the logs must show one process acquiring a Lease, and its former holder stopping"
NAME_THE_FILE = (
    "its log does not tell whether that is a part of the control plane: if so, name the file after it, or else omit it"
)
NO_LEADERS = "the logs have no election and no holder of a Lease"


def add_ordinary_logs(
    found: CheckedTrace,
    checker: LogChecker,
    components: ComponentLogs,
    tenures: Mapping[str, Sequence[Tenure]],
    holders: Sequence[Period],
    timeline: Timeline,
    provider: str,
) -> tuple[CheckedTrace, State]:
    """Add the ordinary logs to a result and its account, draw them, and return the state that they show.

    `holders` are the periods of the `tenures` in audit logs.
    """
    account = found.account
    all_logs = components.finish(max((clock.latest for clock in checker.history.clocks.all), default=0.0) or None)
    logs = [log for log in all_logs if log.entries]
    outcomes = Outcomes()
    needs = dict[str, str]()
    if components.unplaced and not logs and not found.events:
        why = OTHER_LIBRARIES if Kind.OTHER_RAFT in components.unplaced else f"the lines have no times: {NO_TIMES}"
        needs = dict.fromkeys(list_concerned(components.unplaced), why)
    doubt_unplaced(components.unplaced, outcomes)
    doubt_elections(logs, outcomes)

    clusters = find_clusters(logs)
    names = name_entries(all_logs, clusters)
    stores = find_stores(all_logs, clusters, names)
    by_lease = collect_beliefs(logs)
    of_starts = starts.draw_start_errors(all_logs, names, timeline)
    state = build_state(all_logs, stores, by_lease, of_starts, holders)
    periods = state.periods

    # Raft, from the logs of etcd's members.
    for cluster in clusters:
        needs |= NEEDS
        raft.check_cluster(cluster, outcomes)
        terms.draw_cluster(cluster, timeline)
    for member in (member for store in stores for member in store.members):
        campaigns.draw_campaigns(member, timeline)
    for split in state.splits:
        report_split(split, outcomes)
    raft.check_across_clusters(clusters, outcomes)
    check_reports(logs, names, outcomes)
    faults.draw_faults(all_logs, names, {entry for entry, _ in outcomes.violations}, timeline)
    titles = {cluster.name_member(member): cluster.title for cluster in clusters for member in cluster.members}
    for entry, violation in outcomes.violations:
        timeline.add(names[entry], make_mark(entry, Weight.WRONG, violation.message, subject=titles.get(names[entry], "")))
    for entry, what in outcomes.suspects:
        timeline.add(names[entry], make_mark(entry, Weight.DOUBT, what, subject="the election of Raft's leader"))
    of_links = {line for store in stores for line in links.draw_links(store, periods, timeline)}
    errors.draw_errors(all_logs, names, of_starts | of_links, timeline)

    # Leader election, from the logs of the candidates for each Lease.
    elections = coordinated.collect_coordinated(logs)
    for lease, entries in elections.items():
        coordinated.draw_decisions(entries, timeline)
        periods.extend(coordinated.find_logged_vacancies(entries, by_lease.get(lease, ()), tenures.get(lease, ()), state.end))
    for lease, beliefs in by_lease.items():
        needs[ONE_LEADER] = NO_HANDOVER
        audited = tenures.get(lease, ())
        # Where audit logs tell whether two processes have written, what these have believed is no violation.
        audited_span = (audited[0].first.time, audited[-1].last.time) if audited and ONE_LEADER in account.checked else None
        check_lease(beliefs, outcomes, audited_span)
        leases.draw_beliefs(beliefs, timeline, {entry for entry, _ in outcomes.violations}, is_coordinated=lease in elections)
    doubt_lost_lines(logs, clusters, outcomes)
    campaigns.draw_lease_errors(logs, of_starts, timeline)
    if not needs and not found.events and not outcomes.checked:
        kinds = {entry.kind for log in logs for entry in log.entries}
        needs = dict.fromkeys(list_concerned(kinds), NO_LEADERS)

    # Either kind of log suffices to check a property, unless the other one has an obstacle.
    pairs = {pair[0].last: pair for lease in elections for pair in find_overlapping_beliefs(by_lease.get(lease, ()))}
    account.findings[:0] = [
        add_advice(_blame_coordination(finding, *pairs[entry]) if entry in pairs else finding, provider)
        for entry, finding in blame_splits(outcomes.violations, state.splits)
    ]
    account.gaps += [Gap(GapKind.UNSETTLED, why, (id_,)) for id_, why in outcomes.doubts.items()]
    violated = {finding.property for finding in found.violations}
    obstacles = {id_: why for id_, why in (checker.findings.obstacles | outcomes.obstacles).items() if id_ not in violated}
    account.checked = [id_ for id_ in (*account.checked, *sorted(outcomes.checked)) if id_ not in obstacles]
    account.outside = {id_: why for id_, why in (account.outside | needs | obstacles).items() if id_ not in account.checked}
    # The state decides `control_plane_recovers` later, with that of audit logs.
    has_state = any(period.is_failure for period in periods) or find_shutdown(periods)
    has_verdict = bool(account.checked or account.findings or found.events or has_state)
    unsettled = _explain_crashes(components.undated_crashes.values(), all_logs, has_verdict=has_verdict)
    distinct = {why: (crash.log.path, crash.line) for crash, why in unsettled.items()}
    account.gaps[:0] = [Gap(GapKind.UNSETTLED, why, (RECOVERS,), place) for why, place in distinct.items()]
    timeline.complaint = complaints.find_complaint(all_logs, names, of_starts, state.end, has_verdict=has_verdict)
    if not (has_verdict or unsettled or timeline.complaint):
        account.gaps[:0] = _cite_unplaced_error(components)

    reservations = [*outcomes.doubts.items(), *outcomes.obstacles.items()]
    remarks = [*found.remarks, *[why for id_, why in reservations if id_ not in violated]]
    remarks += [f"{log.name} {LOSES_EVENTS}" for log in logs if any(entry.hint == LOSES_EVENTS for entry in log.entries)]
    if any(finding.property == ONE_LEADER for _, finding in outcomes.violations):
        remarks.append("only an audit log tells whether both leaders have written")
    remarks += state.remarks
    remarks += [crash.describe() for crash in components.undated_crashes.values() if crash not in unsettled]
    if components.unattributed:
        remarks.append(describe_unattributed(components.unattributed))
    if components.skipped:
        remarks.append(f"{format_count(components.skipped, 'line')} could not be used")
    lines = sum(entry.count for log in all_logs for entry in log.lines) + components.skipped
    contents = f"{format_count(lines, 'line')} of {join_names(sorted(log.name for log in all_logs))}" if all_logs else ""
    return CheckedTrace(found.events + lines, account, remarks=remarks, details=CheckDetails(contents=contents)), state


def _blame_coordination(finding: TraceFinding, former: Belief, successor: Belief) -> TraceFinding:
    """Return two leaders of a coordinated election. Their key for `--accepted` names both, so that it hides no others."""
    wide = finding._replace(code=COORDINATED, cause="")
    pair = f"{hide_generated(former.name)} beside {hide_generated(successor.name)}"
    narrow = wide._replace(variant=f"{former.lease} {pair}")
    for variant in "", former.lease:
        reject_wide_key(make_key(wide._replace(variant=variant)), make_key(narrow))
    return narrow


def _cite_unplaced_error(components: ComponentLogs) -> list[Gap]:
    """Return the gap for an error that the timeline lacks, since its time or its program is unknown."""
    if error := components.undated_error:
        why = f'a process logs the error "{error.what}"; that line has no time: {NO_TIMES}'
        return [Gap(GapKind.UNSETTLED, why, (), (error.file or "", error.line))]
    if printed := components.unattributed:
        why = f'an unknown program prints "{shorten_error(printed[0].text)}"; {NAME_THE_FILE}'
        return [Gap(GapKind.UNSETTLED, why, (), (printed[0].log.path, printed[0].line))]
    return []


def _explain_crashes(undated: Collection[UndatedCrash], logs: Sequence[Log], *, has_verdict: bool) -> dict[UndatedCrash, str]:
    """Return the crashes that the state lacks, and after which a component may be down, each with the reason of its gap.

    An add-on's crash is none of these, unless the logs show nothing else.
    """
    programs = {} if has_verdict else {crash: crash.log.name for crash in undated}
    programs |= list_unrecovered(undated, logs)
    reasons = {
        crash: f"{program} {crash.what}; that line has no time, so the logs leave open whether it has recovered: {NO_TIMES}"
        for crash, program in programs.items()
    }
    for crash in list_unnamed_starts(undated, logs) if has_verdict else ():
        reasons[crash] = f"{crash.log.name} {crash.what}; {NAME_THE_FILE}"
    return reasons
