"""The last stage of the log checker: turns what the rules have reported into the account that decides the verdicts.

A property counts as checked only if a comparison was made that could have failed. One for which the logs lack data is outside the
claim, and a write that seems to break it is a gap. The result also gets the account of ordinary logs (ordinary.py), the incident
timeline, advice on each violation, and suggestions for the audit policy.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from msgspec import UNSET

from kubeproof.conformance.run.reading.format import CACHE_LAG, CheckedTrace, Recap, TraceFinding, cite_finding, name_profile
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.check import CheckDetails, Incident, LeaseHolder
from kubeproof.conformance.run.results.details.evidence import Evidence, FailedGuard, PropertyViolation
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.settings.acceptance import is_accepting, make_key, reject_wide_key
from kubeproof.conformance.run.settings.names import JOINED, join_names
from kubeproof.conformance.run.text.english import format_count, shortened
from kubeproof.conformance.systems.kubernetes.logs.advice import FORMER_LEADER, add_advice
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, format_timestamp
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import Findings, LogFinding, name_object
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import EVENTS, describe_named_object
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import (
    KEPT,
    OF_API_SERVERS,
    OF_TESTS,
    ONE_LEADER,
    PROPERTIES,
    UNIQUE_UIDS,
    Property,
)
from kubeproof.conformance.systems.kubernetes.logs.facts.providers import recognize_users
from kubeproof.conformance.systems.kubernetes.logs.facts.tenures import Tenure
from kubeproof.conformance.systems.kubernetes.logs.history.history import REMEMBERED, TOO_FEW_VERSIONS
from kubeproof.conformance.systems.kubernetes.logs.incident import coordinated, leases, servers
from kubeproof.conformance.systems.kubernetes.logs.incident.changes import build_incident
from kubeproof.conformance.systems.kubernetes.logs.incident.state.audited import add_refusals, find_failing_writes, list_tenures
from kubeproof.conformance.systems.kubernetes.logs.incident.state.outages import find_outages
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import Period
from kubeproof.conformance.systems.kubernetes.logs.incident.state.verdict import account_for_state
from kubeproof.conformance.systems.kubernetes.logs.incident.summary import find_main_event
from kubeproof.conformance.systems.kubernetes.logs.incident.timeline import Severity, Timeline
from kubeproof.conformance.systems.kubernetes.logs.judge import LogChecker
from kubeproof.conformance.systems.kubernetes.logs.policy import (
    find_fully_logged,
    suggest_policy_for_controllers,
    suggest_policy_rules,
)
from kubeproof.conformance.systems.kubernetes.logs.readers.clients import ClientReader
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from kubeproof.conformance.systems.kubernetes.logs.readers.components.times import is_plausible
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import Sources
from kubeproof.conformance.systems.kubernetes.logs.readers.watches import WatchReader
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import TOLERATED, UNFENCED
from kubeproof.conformance.systems.kubernetes.logs.rules.trials import rank_finding

ONLY_EVENTS = "Events name new leaders, but not when former ones stop: add the audit log, or the logs of the components"
WITHOUT_WATCH = "without a recorded watch, invariants are checked only for the objects that the logs have"
FOR_ONLY_CLIENT = (
    "if these are all requests of the cluster's only client, --whole-cluster also checks what controllers do and omit"
)
NO_COMMON_COUNTER = "resourceVersions are not from one counter, which only --whole-cluster does without"
_READ_METADATA = ("metadata_never_goes_back", "generation_counts_changes", "finalizers_delay_removal")
_READ_CONTENT = {
    "leases": ("release_only_own", "lease_takeover_after_expiry", "lease_transitions_counted", ONE_LEADER, "no_evict_healthy"),
    "pods": ("bind_once", "bind_to_existing_node", "bind_within_capacity", "quota_never_exceeded"),
    "services": ("unique_cluster_ip", "quota_never_exceeded"),
    "nodes": ("bind_within_capacity", "no_evict_healthy"),
    "resourcequotas": ("quota_never_exceeded",),
    "persistentvolumeclaims": ("quota_never_exceeded",),
}
"""The properties that read the views of facts/objects.py: that of any object, and those of some resources."""


def build_log_result(checker: LogChecker, files: Sources, components: ComponentLogs, invariants: Sequence[str]) -> CheckedTrace:
    """Return the account of the built-in properties and the users' `invariants`, with the timeline and the other details."""
    tenures: dict[str, list[Tenure]] = defaultdict(list)
    for tenure in checker.shared.tenures:
        tenures[tenure.lease].append(tenure)
    timeline = Timeline()
    account = _account_for_properties(checker, files)
    account.findings += list_findings(checker, files, invariants)
    unconfirmed = _list_unconfirmed(checker, files)
    account.gaps += map(describe_doubt, unconfirmed)
    for id_, (place, problem) in checker.controllers.invalid.items():
        account.gaps.append(cite_invalid(id_, place, problem, files))
    account.gaps += _list_mistyped(checker, files, account.checked)
    # The user may accept all violations that were examined.
    overflowed = [id_ for id_ in checker.findings.overflowed if is_accepting() or not checker.findings.is_violated(id_)]
    account.gaps += [
        Gap(GapKind.LIMIT, f"too many lines seem to violate {id_} to examine all", (id_,), limit=Limit.SIZE) for id_ in overflowed
    ]
    result = CheckedTrace(files.events, account, remarks=[*files.remarks, *_describe_limits(checker, files)])
    if _could_be_whole(checker, files):
        result = result._replace(remarks=[*result.remarks, FOR_ONLY_CLIENT])
    end = max((clock.latest for clock in checker.context.clocks.all), default=0.0)
    periods = [*list_tenures(checker.shared.tenures, end, files.locate)]
    unsettled: list[Period] = []
    witnesses: list[str] = []
    if components.paths:
        from kubeproof.conformance.systems.kubernetes.logs.ordinary import add_ordinary_logs  # Other logs need not wait for it.

        result, state = add_ordinary_logs(result, checker, components, tenures, periods, timeline, _recognize_provider(checker))
        periods += state.periods
        unsettled = state.unsettled
        witnesses = state.witnesses
    for of_lease in tenures.values():
        leases.draw_tenures(of_lease, timeline, files.locate)
    servers.draw_silent_servers(checker.context, tenures, timeline, files.locate)
    if not checker.context.audited.is_test and not checker.context.audited.is_simulated:  # These may end during a fault.
        periods += coordinated.find_audited_vacancies(checker.shared.tenures, files.locate)
        periods += find_failing_writes(checker.context.audited, files.locate)
        periods = add_refusals(periods, checker.context.audited, end, files.locate)
    if checker.findings.found[ONE_LEADER]:
        for unfenced in checker.shared.unfenced.values():
            leases.draw_unfenced(unfenced, tenures[unfenced.lease], timeline, files.locate)
    incident = _conclude_incident(account, timeline, periods, unsettled, witnesses, files)
    if not result.violations:
        result = result._replace(remarks=[*_recap_incident(incident, account), *result.remarks])
    leaders = [
        LeaseHolder(tenure.lease, tenure.holder or None, format_timestamp(tenure.first.time)) for tenure in checker.shared.tenures
    ]

    controllers = checker.controllers
    audited = checker.context.audited
    with_bodies = find_fully_logged(audited)
    lacking = decide(account).not_judged
    policy_rules = suggest_policy_rules(lacking, with_bodies) if files.have_audit_log else {}
    # A policy that logs some writes without bodies logs all others, too. So a kind without writes has had none.
    may_omit = files.have_audit_log and not audited.without_bodies
    unchecked = [rule for rule in controllers.rules if rule.id in lacking or rule.id in controllers.unconfirmed]
    policy_rules |= suggest_policy_for_controllers(
        [rule for rule in unchecked if may_omit or controllers.has_skipped(rule)], with_bodies
    )

    provider = _recognize_provider(checker)
    counted = (*OF_API_SERVERS, *_list_of_tests(checker))
    is_lag_assumed = any(rule.id in account.checked or rule.id in controllers.unconfirmed for rule in controllers.rules)
    account.used.update(map(name_profile, controllers.profiles))
    if is_lag_assumed:
        account.used.add(CACHE_LAG)
    hazards = [
        PropertyViolation(
            finding.property,
            finding.message,
            [*_locate(finding, files).evidence],
            advice=FORMER_LEADER.fix,
            cause=FORMER_LEADER.cause,
            is_hazard=True,
        )
        for finding in controllers.excused
    ]
    of_invariants = _account_for_invariants(checker.findings, invariants)
    account.extend(of_invariants)
    if of_invariants.checked and not checker.history.coverage.names:
        result = result._replace(remarks=[*result.remarks, WITHOUT_WATCH])
    return result._replace(
        details=CheckDetails(
            contents=", and ".join(filter(None, (_describe_objects(checker), result.details.contents or ""))),
            resources=_list_resources(checker),
            leaders=leaders,
            incident=incident,
            comparisons={property_.id: checker.findings.checked.get(property_.id, 0) for property_ in counted},
            audit_rules={} if provider else policy_rules,
            provider=provider or UNSET,
            has_watch=bool(checker.history.coverage.names) if provider else UNSET,
            unconfirmed=unconfirmed,
            former_leaders=hazards,
            warnings=[Evidence(*files.locate(place), what) for place, what in controllers.list_warnings()] or UNSET,
            cache_lag_s=controllers.lag_s if is_lag_assumed else None,
        ),
    )


def _conclude_incident(
    account: Account,
    timeline: Timeline,
    periods: Sequence[Period],
    unsettled: Sequence[Period],
    witnesses: Sequence[str],
    files: Sources,
) -> Incident:
    """Add the state of the control plane to the account, and return it with the timeline."""
    periods = [period for period in periods if is_plausible(period.start) and is_plausible(period.end)]
    outages = find_outages(periods)
    account_for_state(account, periods, outages, [period for period in unsettled if is_plausible(period.start)], witnesses)
    return build_incident(timeline, periods, outages, files.paths)


def _recap_incident(incident: Incident, account: Account) -> Iterator[Recap]:
    """Yield the worst outage or error for the result's message, since users ask what has happened."""
    main = find_main_event(incident)
    if main and (incident.outages or (main.error and (main.severity >= Severity.OUTAGE or not account.checked))):
        yield Recap(main.what)
        if main.error not in main.what:
            yield Recap(f'the logs state "{main.error}"')


def list_findings(checker: LogChecker, files: Sources, invariants: Sequence[str]) -> list[TraceFinding]:
    """Return the findings of all rules with their files and lines, in the order of the properties."""
    found = checker.findings.found
    provider = _recognize_provider(checker)
    findings = []
    for property_ in _list_properties(checker):
        if _explain_disorder(property_, checker):
            continue
        guard = FailedGuard(*property_.guard) if property_.guard else None
        for finding in found[property_.id][: 1 if checker.history.has_several_counters else None]:
            located = _locate(finding, files)._replace(guard=guard)
            findings.append(located if finding.code in TOLERATED else add_advice(located, provider))
    if checker.context.audited.is_test:
        findings.sort(key=rank_finding)
    findings += [_locate(finding, files) for name in invariants for finding in found[name]]
    return findings if checker.context.audited.is_test else [*map(_narrow_key, findings)]


def _narrow_key(finding: TraceFinding) -> TraceFinding:
    """A test repeats each mistake on objects of its own. In a cluster, the mistake on another object may have another cause."""
    narrow = name_object(finding)
    if not finding.excuse:
        wide = finding._replace(variant="") if finding.property == ONE_LEADER else finding
        for former in wide, name_object(wide):
            reject_wide_key(make_key(former), make_key(narrow))
    return narrow


def _could_be_whole(checker: LogChecker, files: Sources) -> bool:
    """Whether the input has watches of pods and a client's requests, and no audit log tells which writes are the controllers'."""
    return (
        {WatchReader, ClientReader} <= files.readers
        and not checker.context.audited.has_controllers
        and bool(checker.history.latest.get("pods"))
    )


def _list_resources(checker: LogChecker) -> list[str]:
    """Return the resources of the history, those with most objects first."""
    latest = checker.history.latest
    return sorted((resource for resource in latest if latest[resource]), key=lambda resource: (-len(latest[resource]), resource))


def _describe_objects(checker: LogChecker) -> str:
    """Return what the history is about. A long one has forgotten the names of deleted objects."""
    history = checker.history
    names = _list_resources(checker)
    if history.count < REMEMBERED and sum(map(len, history.latest.values())) <= JOINED:
        names = [describe_named_object(resource, name) for resource in names for name in history.latest[resource]]
    return f"{format_count(history.count, 'version')} of {shortened(join_names(names))}" if names else ""


def _recognize_provider(checker: LogChecker) -> str:
    return checker.context.audited.provider or recognize_users(actor.user for actor in checker.context.processes.actors)


def _list_of_tests(checker: LogChecker) -> Sequence[Property]:
    return OF_TESTS if checker.context.audited.is_test else ()


def _list_properties(checker: LogChecker) -> list[Property]:
    of_controllers = [Property(rule.id, rule.sentence, "") for rule in checker.controllers.rules]
    causes = [UNIQUE_UIDS] if checker.findings.found[UNIQUE_UIDS.id] else []
    return [*causes, *PROPERTIES, *_list_of_tests(checker), *of_controllers]


def _explain_disorder(property_: Property, checker: LogChecker) -> str:
    """Return why the versions lack the order that a property needs, or "". With several counters, only causes are reported."""
    if checker.history.has_several_counters:
        return "" if property_.id in ("revision_unique", UNIQUE_UIDS.id) else NO_COMMON_COUNTER
    if property_.needs_order and checker.history.went_back_at is not None:
        return "resourceVersions were given out twice"
    return ""


def _is_disordered(checker: LogChecker) -> bool:
    return checker.history.went_back_at is not None or checker.history.has_several_counters


def _account_for_properties(checker: LogChecker, files: Sources) -> Account:
    """Return which built-in properties were checked, and what the logs lack for the others."""
    if not files.events:
        return Account()
    properties = _list_properties(checker)
    resources = {resource for resource, latest in checker.history.latest.items() if latest}
    if resources == {EVENTS} and not checker.history.coverage.is_total:
        return Account(outside={property_.id: ONLY_EVENTS for property_ in properties})
    outside = {property_.id: why for property_ in properties if (why := _explain_unchecked(property_, checker))}
    return Account([property_.id for property_ in properties if property_.id not in outside], outside=outside)


def _account_for_invariants(findings: Findings, names: Sequence[str]) -> Account:
    """Account for the invariants without a finding. One that could not be checked is a gap, since the user has requested it."""
    account = Account()
    for name in names:
        if findings.found[name]:
            continue
        if name in findings.obstacles:
            account.gaps.append(Gap(GapKind.UNSETTLED, findings.obstacles[name], (name,)))
        elif name in findings.checked:
            account.checked.append(name)
        else:
            account.gaps.append(Gap(GapKind.UNREAD, f"the logs have no objects that the invariant {name} reads", (name,)))
    return account


def _list_unconfirmed(checker: LogChecker, files: Sources) -> list[PropertyViolation]:
    """Return the first writes that break each rule unless the logs lack something, which their evidence names."""
    if _is_disordered(checker):
        return []
    of_servers = [
        PropertyViolation(finding.property, finding.message, [*_locate(finding, files).evidence])
        for finding in checker.findings.unconfirmed
    ]
    return of_servers + [
        PropertyViolation(id_, suspect.sentence, [Evidence(*files.locate(suspect.place), suspect.doubt)])
        for id_, suspects in checker.controllers.unconfirmed.items()
        for suspect in suspects[:KEPT]
    ]


def cite_invalid(id_: str, place: int, problem: str, files: Sources) -> Gap:
    """Return the gap of a property that could not be checked at a place, because an object is invalid."""
    file, line = files.locate(place)
    return Gap(GapKind.UNREAD, f"{file}:{line}: {shortened(problem)}", (id_,), (file, line))


def _list_mistyped(checker: LogChecker, files: Sources, checked: Sequence[str]) -> Iterator[Gap]:
    """Yield a gap for each resource with a version that the rules of the logs could not decode."""
    for resource, (place, problem) in checker.mistyped.items():
        readers = (*_READ_METADATA, *_READ_CONTENT.get(resource, ()))
        yield cite_invalid("", place, problem, files)._replace(properties=tuple(id_ for id_ in readers if id_ in checked))


def describe_doubt(write: PropertyViolation) -> Gap:
    """Return the gap of a write that breaks a rule unless the logs lack something."""
    [line] = write.evidence
    return Gap(GapKind.UNSETTLED, f"{line.file}:{line.line} may violate {write.property}: {write.message}", (write.property,))


def _explain_unchecked(property_: Property, checker: LogChecker) -> str:
    """Return why a property could not be checked, or "" if it was."""
    findings = checker.findings
    if disorder := _explain_disorder(property_, checker):
        return disorder
    if findings.is_violated(property_.id):
        return ""
    if why := findings.obstacles.get(property_.id):
        return why
    if checker.history.count < 2 and not findings.checked:
        return TOO_FEW_VERSIONS  # One reason for all properties says more than a list of what each of them needs.
    if why := checker.controllers.unchecked.get(property_.id):
        return why
    return "" if property_.id in findings.checked else f"it needs {property_.needs}"


def _describe_limits(checker: LogChecker, files: Sources) -> Iterator[str]:
    """Yield a remark on each thing that has weakened the checks."""
    obstacles = [why for id_, why in checker.findings.obstacles.items() if not checker.findings.is_violated(id_)]
    if not _is_disordered(checker):
        yield from obstacles
        for found in checker.findings.found.values():
            excused = [(each, each.excuse) for each in found if each.excuse and each.code != UNFENCED]
            yield from [Recap(f"{cite_finding(_locate(finding, files))}: {excuse.effect}") for finding, excuse in excused[:1]]
    if (skew_s := checker.history.clocks.shown_s) >= 1:
        yield f"clocks differ by at least {skew_s:,.1f} s, so times within {skew_s + CLOCKS_DIFFER_S:,.1f} s prove nothing"
    if late := checker.history.too_late:
        yield f"{late:,} responses took longer than {REMEMBERED:,} changes and were not compared with the history"


def _locate(finding: LogFinding, files: Sources) -> TraceFinding:
    """Return a finding with files and lines. The line that completes the violation comes first, then those that explain it."""
    *earlier, last = [Evidence(*files.locate(place), what) for place, what in finding.evidence]
    step = None if files.are_several else last.line
    return Finding(
        finding.property,
        finding.message,
        finding.code,
        finding.objects,
        step,
        [last, *earlier],
        advice=finding.advice,
        excuse=finding.excuse,
        cause=finding.cause,
        is_hazard=finding.is_hazard,
        sentence=finding.sentence,
        variant=finding.variant,
    )
