"""Makes one result of what the rules have found in audit logs and watches, and of what ordinary logs prove."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from kubeproof.conformance.run.details.check import CheckDetails, LeaseHolder
from kubeproof.conformance.run.details.evidence import Evidence, FailedGuard, PropertyViolation
from kubeproof.conformance.run.format import Judged, Violation
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.advice import advice_on
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, time_text
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER, PROPERTIES, Finding, Property
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED, TOO_FEW_VERSIONS
from kubeproof.conformance.systems.kubernetes.logs.incident import leases
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Timeline
from kubeproof.conformance.systems.kubernetes.logs.judge import Judge
from kubeproof.conformance.systems.kubernetes.logs.policy import missing_rules, rules_for_controllers
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources

ONLY_EVENTS = "Events name new leaders, but not when former ones stop: add the audit log, or the logs of the components"


def judged(judge: Judge, files: Sources, components: ComponentLogs) -> Judged:
    """The verdicts, and the incident."""
    tenures: dict[str, list[Tenure]] = defaultdict(list)
    for tenure in judge.shared.tenures:
        tenures[tenure.lease].append(tenure)
    timeline = Timeline()
    found = _of_history(judge, files)
    if components.paths:
        from kubeproof.conformance.systems.kubernetes.logs.ordinary import add_ordinary_logs  # Other logs need not wait for it.

        found = add_ordinary_logs(found, judge, components, tenures, timeline)
    for same in tenures.values():
        leases.draw_tenures(same, timeline, files.place)
    for unfenced in judge.shared.unfenced.values() if judge.findings.found[ONE_LEADER] else ():
        leases.draw_unfenced(unfenced, tenures[unfenced.lease], timeline, files.place)
    leaders = [LeaseHolder(each.lease, each.holder or None, time_text(each.first.time)) for each in judge.shared.tenures]
    controllers = judge.controllers
    audited = judge.context.audited
    with_bodies = audited.with_bodies - audited.without_bodies
    rules = missing_rules(found.not_judged, with_bodies) if files.have_audit_log else {}
    # A policy that logs some writes without bodies logs all others, too. So a kind without writes has had none.
    may_omit = files.have_audit_log and not audited.without_bodies
    unchecked = [rule for rule in controllers.rules if rule.id in found.not_judged]
    rules |= rules_for_controllers([rule for rule in unchecked if may_omit or controllers.has_skipped(rule)], with_bodies)
    is_assumed = any(rule.id in found.properties for rule in controllers.rules)
    hazards = [
        PropertyViolation(
            id_,
            f"{sentence}. Kubernetes allows this: a former leader is still active",
            [Evidence(*files.place(place), "this write")],
        )
        for id_, sentence, place in controllers.hazards
    ]
    return found._replace(
        violations=[each._replace(advice=advice_on(each.property)) for each in found.violations],
        details=CheckDetails(
            leaders=leaders,
            incident=timeline.build_incident(),
            audit_rules=rules,
            former_leaders=hazards,
            cache_lag_s=controllers.lag_s if is_assumed else None,
        ),
    )


def with_invariants(found: Judged, judge: Judge, files: Sources, names: Sequence[str]) -> Judged:
    """Add the verdicts on users' invariants. One that could not be checked is `unknown`, since the user has asked for it."""
    findings = judge.findings
    verdicts = {}
    violations = []
    remarks = [found.remark]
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
    guard = FailedGuard(*property_.guard) if property_.guard else None
    return Violation(property_.id, reason, [last, *earlier], guard)
