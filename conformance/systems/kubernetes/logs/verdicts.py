"""Makes one result of what the rules have found in audit logs and watches, and of what ordinary logs prove."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence

from kubeproof.conformance.run.format import Evidence, Judged, Violation
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.advice import advice_on
from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, time_text
from kubeproof.conformance.systems.kubernetes.logs.components import raft
from kubeproof.conformance.systems.kubernetes.logs.components.damage import check_reports
from kubeproof.conformance.systems.kubernetes.logs.components.leases import beliefs_in, check_lease
from kubeproof.conformance.systems.kubernetes.logs.components.members import clusters_in, name_entries
from kubeproof.conformance.systems.kubernetes.logs.components.messages import LOSES_EVENTS
from kubeproof.conformance.systems.kubernetes.logs.components.outcomes import ELECTION_SAFETY, MONOTONE_TERM, ONE_VOTE, Outcomes
from kubeproof.conformance.systems.kubernetes.logs.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.components.temporary import doubt_elections
from kubeproof.conformance.systems.kubernetes.logs.components.unplaced import NO_TIMES, doubt_unplaced, list_concerned
from kubeproof.conformance.systems.kubernetes.logs.history import REMEMBERED, TOO_FEW_VERSIONS
from kubeproof.conformance.systems.kubernetes.logs.incident import campaigns, faults, leases, terms
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Timeline, Weight, mark_of
from kubeproof.conformance.systems.kubernetes.logs.judge import Judge
from kubeproof.conformance.systems.kubernetes.logs.objects import EVENTS
from kubeproof.conformance.systems.kubernetes.logs.policy import missing_rules, rules_for_controllers
from kubeproof.conformance.systems.kubernetes.logs.properties import PROPERTIES, Finding, Property
from kubeproof.conformance.systems.kubernetes.logs.rules.leaders import ID as ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.tenures import Tenure

NEEDS = {
    ELECTION_SAFETY: "no elections in the logs of two members",
    MONOTONE_TERM: "no two terms in the log of an etcd member",
    ONE_VOTE: "no votes in the log of an etcd member",
}
NO_HANDOVER = "no logs of two candidates in which a Lease changes hands and its former holder stops or restarts"
ONLY_EVENTS = "Events name new leaders, but not when former ones stop: add the audit log, or the logs of the components"


def judged(judge: Judge, files: Sources, components: ComponentLogs) -> Judged:
    """The verdicts, and the incident."""
    tenures: dict[str, list[Tenure]] = defaultdict(list)
    for tenure in judge.shared.tenures:
        tenures[tenure.lease].append(tenure)
    timeline, found = Timeline(), _of_history(judge, files)
    if components.paths:
        found = _with_components(found, judge, components, tenures, timeline)
    for same in tenures.values():
        leases.draw_tenures(same, timeline, files.place)
    for unfenced in judge.shared.unfenced.values() if judge.findings.found[ONE_LEADER] else ():
        leases.draw_unfenced(unfenced, tenures[unfenced.lease], timeline, files.place)
    leaders = [
        {"lease": each.lease, "holder": each.holder or None, "from": time_text(each.first.time)} for each in judge.shared.tenures
    ]
    controllers, audited = judge.controllers, judge.context.audited
    with_bodies = audited.with_bodies - audited.without_bodies
    rules = missing_rules(found.not_judged, with_bodies) if files.have_audit_log else {}
    # A policy that logs some writes without bodies logs all others, too. So a kind without writes has had none.
    may_omit = files.have_audit_log and not audited.without_bodies
    unchecked = [rule for rule in controllers.rules if rule.id in found.not_judged]
    rules |= rules_for_controllers([rule for rule in unchecked if may_omit or controllers.has_skipped(rule)], with_bodies)
    is_assumed = any(rule.id in found.properties for rule in controllers.rules)
    hazards = [
        {
            "property": id_,
            "message": f"{sentence}. Kubernetes allows this: a former leader is still active",
            "evidence": [Evidence(*files.place(place), "this write")._asdict()],
        }
        for id_, sentence, place in controllers.hazards
    ]
    return found._replace(
        violations=[each._replace(advice=advice_on(each.property)) for each in found.violations],
        details={
            "leaders": leaders,
            "incident": timeline.as_json(),
            "audit_rules": rules,
            "former_leaders": hazards,
            "cache_lag_s": controllers.lag_s if is_assumed else None,
        },
    )


def with_invariants(found: Judged, judge: Judge, files: Sources, names: Sequence[str]) -> Judged:
    """Add the verdicts on users' invariants. One that could not be checked is `unknown`, since the user has asked for it."""
    findings, verdicts, violations, remarks = judge.findings, {}, [], [found.remark]
    for name in names:
        violations += [_violation(Property(name, "", ""), each, files) for each in findings.found[name]]
        is_decided = name in findings.checked and name not in findings.obstacles
        verdicts[name] = Verdict.VIOLATED if findings.found[name] else Verdict.HOLDS if is_decided else Verdict.UNKNOWN
        remarks += [f"the logs have no objects that {name} reads"] * (name not in {*findings.checked, *findings.obstacles})
    if Verdict.HOLDS in verdicts.values() and not judge.history.coverage.names:
        remarks.append("without a recorded watch, invariants are checked only for the objects that the logs have")
    return found._replace(
        properties={**found.properties, **verdicts},
        violations=[*found.violations, *violations],
        remark="; ".join(filter(None, remarks)),
    )


def _of_history(judge: Judge, files: Sources) -> Judged:
    if not files.events:
        return Judged(0, {}, remark="; ".join(files.remarks))
    found = judge.findings.found
    properties = [*PROPERTIES, *[Property(rule.id, rule.sentence, "") for rule in judge.controllers.rules]]
    not_judged = {each.id: why for each in properties if (why := _why_not_checked(each, judge))}
    if {resource for resource, latest in judge.history.latest.items() if latest} == {
        EVENTS
    } and not judge.history.coverage.is_total:
        not_judged = {each.id: ONLY_EVENTS for each in properties if not found[each.id]}
    checked = [each for each in properties if each.id not in not_judged]
    verdicts = {each.id: Verdict.VIOLATED if found[each.id] else Verdict.HOLDS for each in checked}
    violations = [_violation(each, finding, files) for each in checked for finding in found[each.id]]
    remark = "; ".join([*files.remarks, *_limits_of(judge)])
    return Judged(files.events, verdicts, violations, remark=remark, not_judged=not_judged)


def _with_components(
    found: Judged, judge: Judge, components: ComponentLogs, tenures: Mapping[str, Sequence[Tenure]], timeline: Timeline
) -> Judged:
    logs = components.finished(max((clock.latest for clock in judge.history.clocks.all), default=0.0) or None)
    outcomes, needs = Outcomes(), dict[str, str]()
    if not logs and not found.events:
        needs = dict.fromkeys(list_concerned(components.unplaced), f"the lines have no times: {NO_TIMES}")
    doubt_unplaced(components.unplaced, outcomes)
    doubt_elections(logs, outcomes)
    clusters = clusters_in(logs)
    names = name_entries(logs, clusters)
    for cluster in clusters:
        needs |= NEEDS
        raft.check_cluster(cluster, outcomes)
        terms.draw_cluster(cluster, timeline)
        campaigns.draw_campaigns(cluster, timeline)
    raft.check_strangers(clusters, outcomes)
    check_reports(logs, names, outcomes)
    faults.draw_faults(logs, names, {entry for entry, _ in outcomes.violations}, timeline)
    for entry, violation in outcomes.violations:
        timeline.add("violations", mark_of(entry, Weight.WRONG, violation.reason))
    by_lease = beliefs_in(logs)
    for lease, beliefs in by_lease.items():
        needs[ONE_LEADER] = NO_HANDOVER
        audited = tenures.get(lease, ())
        # Where audit logs tell whether two processes have written, what these have believed is no violation.
        known = (audited[0].first.time, audited[-1].last.time) if audited and ONE_LEADER in found.properties else None
        check_lease(beliefs, outcomes, known)
        leases.draw_beliefs(beliefs, timeline, {entry for entry, _ in outcomes.violations}, is_audited=bool(audited))
    campaigns.draw_lease_errors(logs, by_lease, timeline)
    violations = [*[each for _, each in outcomes.violations], *found.violations]
    violated = dict.fromkeys((each.property for each in violations), Verdict.VIOLATED)
    obstacles = {id_: why for id_, why in (judge.findings.obstacles | outcomes.obstacles).items() if id_ not in violated}
    held = {id_: Verdict.HOLDS for id_ in (*found.properties, *sorted(outcomes.checked)) if id_ not in obstacles}
    doubts = {id_: why for id_, why in outcomes.doubts.items() if id_ not in violated}
    verdicts = held | dict.fromkeys(doubts, Verdict.UNKNOWN) | violated
    lacking = {id_: why for id_, why in ({**found.not_judged, **needs} | obstacles).items() if id_ not in verdicts}
    remarks = [found.remark, *doubts.values(), *[why for id_, why in outcomes.obstacles.items() if id_ in obstacles]]
    remarks += [f"{log.name} {LOSES_EVENTS}" for log in logs if any(entry.hint == LOSES_EVENTS for entry in log.entries)]
    if components.skipped:
        remarks.append(f"lines that lack a time or a subject are skipped ({components.skipped:,})")
    remark = "; ".join(filter(None, remarks))
    lines = sum(entry.count for log in logs for entry in log.entries) + components.skipped
    return Judged(found.events + lines, verdicts, violations, remark=remark, not_judged=lacking)


def _why_not_checked(property_: Property, judge: Judge) -> str:
    findings = judge.findings
    if property_.needs_order and judge.history.went_back_at is not None:
        return "resourceVersions were given out twice"
    if findings.found[property_.id]:
        return ""
    why = findings.obstacles.get(property_.id) or judge.controllers.unchecked.get(property_.id)
    if why or property_.id in findings.checked:
        return why or ""
    # One reason for all properties says more than a list of what each of them needs.
    return TOO_FEW_VERSIONS if judge.history.count < 2 and not findings.checked else f"it needs {property_.needs}"


def _limits_of(judge: Judge) -> Iterator[str]:
    """What has weakened the checks."""
    obstacles = [why for id_, why in judge.findings.obstacles.items() if not judge.findings.found[id_]]
    yield from dict.fromkeys(obstacles if judge.history.went_back_at is None else ())
    if (shown := judge.history.clocks.shown_s) >= 1:
        yield f"clocks differ by at least {shown:,.1f} s, so times within {shown + CLOCKS_DIFFER_S:,.1f} s prove nothing"
    if late := judge.history.too_late:
        yield f"{late:,} responses took longer than {REMEMBERED:,} changes and were not compared with the history"


def _violation(property_: Property, finding: Finding, files: Sources) -> Violation:
    """The line that completes the violation comes first, then those that explain it."""
    *earlier, last = [Evidence(*files.place(place), what) for place, what in finding.evidence]
    reason = finding.reason if files.are_several else f"line {last.line}: {finding.reason}"
    guard = dict(zip(("spec", "action", "guard"), property_.guard, strict=True)) if property_.guard else {}
    return Violation(property_.id, reason, [last, *earlier], guard)
