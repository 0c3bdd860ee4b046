"""Checks one test of a whole cluster, and accounts for what it has found and what it could not check."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from http import HTTPStatus
from math import inf

from kubeproof.conformance.conform.cluster.checker.cluster import ReplayedCluster
from kubeproof.conformance.conform.cluster.checker.ending import report_missing_rest
from kubeproof.conformance.conform.cluster.checker.foundations import (
    drop_known_faults,
    may_follow_from_sharing,
    report_mistypings,
    report_repeated_version,
    report_shared_uids,
)
from kubeproof.conformance.conform.cluster.checker.replay import check_last_state, check_periods, is_cut
from kubeproof.conformance.conform.cluster.checker.results import CHECKER, Found, Settings
from kubeproof.conformance.conform.cluster.trace.periods import has_global_versions, list_periods
from kubeproof.conformance.conform.cluster.trace.sharing import find_shared_uids, separate_uids
from kubeproof.conformance.conform.cluster.trace.trace import Rest, Trace, reject_line
from kubeproof.conformance.conform.explanations import OTHER_WRITES
from kubeproof.conformance.conform.generated.excusing import EXCUSES
from kubeproof.conformance.conform.known_flaws.races import RACES
from kubeproof.conformance.conform.known_flaws.scene import Scene, parse_version
from kubeproof.conformance.operators.harness.record import ErrorResponse, Key
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import name_controller
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import AnyFinding, Finding, Version, apply_excuses
from kubeproof.conformance.run.settings.releases import choose_release
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, at, controller, is_healthy, name, namespace, uid
from kubeproof.conformance.systems.kubernetes.objects.uids import MAY_CONFUSE
from kubeproof.conformance.systems.kubernetes.objects.validity import find_type, list_rejections
from kubeproof.conformance.systems.kubernetes.rules.rule import CONVERGED
from kubeproof.conformance.systems.kubernetes.write_validation.calls import ALL
from kubeproof.impl.release import SUPPORTED, Release

DELAYS_S = (0.05, 0.5, 2.0, inf)
"""How much earlier than the other watches that of a wrong write may have delivered its events."""
UNORDERED = "a write breaks it in the order of delivery, but the cluster's versions do not confirm that order"
RELISTED = "a watch has missed writes"
RESTLESS = "the cluster does not stop writing, so only the first of those writes are checked"
UNWATCHED = "Events, Leases, other kinds that plans cannot use, objects outside the test and messages were not checked"
UNCOMPARED = "; nor were these writes, since the reference lacks their sender or the trace cannot decide them: "
ADVICE = "look for the bug in the component of the cluster whose job this is"


class _ClusterScene(Scene):
    """The scene of a finding in a whole cluster, whose components' faults and errors no client observes."""

    def __init__(self, cluster: ReplayedCluster, step: int, release: Version | None, *, has_race: bool) -> None:
        self.step = self.first_step = step
        self.faults = {}
        self._take_writes(cluster.setup, [write for write in cluster.recorded if write.step <= step])
        self.start = sum(write.step < step for write in self.recorded)
        self.has_race = has_race
        self.release = release
        self.errors = [
            ErrorResponse(step, len(self.recorded), "update", key, "", HTTPStatus.UNPROCESSABLE_ENTITY, (field,))
            for key, field in self._list_rejectable()
        ]

    def _list_rejectable(self) -> Iterator[tuple[Key, str]]:
        """Yield the fields that validation rejects if a controller with a known bug writes them in this state."""
        for job in self.objects.all("jobs"):
            key = Key("jobs.batch", namespace(job), name(job))
            if not at(job, "status", "startTime"):
                yield key, "status.startTime"
            pods = self.objects.list_controlled("pods", uid(job))
            has_failure = at(job, "status", "failed") or any(at(pod, "status", "phase") == "Failed" for pod in pods)
            if has_failure and 0 < sum(map(is_healthy, pods)) < job["spec"]["parallelism"]:
                yield key, "status.ready"
        for write in self.recorded:
            if write.key.resource == "pods" and write.old and controller(write.new) and not controller(write.old):
                yield write.key, "spec"


def check_trace(
    trace: Trace,
    release: Release | None = None,
    *,
    custom: Collection[str] = (),
    profiles: Collection[str] = (),
    limits: Limits | None = None,
    wait_s: float | None = None,
) -> Account:
    """Check a test. Its `custom` controllers are not compared with the reference, and `profiles` are its further schedulers.

    Without a release, the cluster may follow any supported one. A recording, whose rests are inferred, must have one
    of `wait_s` after its last request. Raises InvalidInput and LimitReached.
    """
    settings = Settings(_list_releases(release), custom, profiles, limits or Limits())
    shared = find_shared_uids(trace)
    trace = separate_uids(trace, shared)
    periods = [*list_periods(trace, trace.rests)]
    with _blame_invalid_objects(trace):
        cluster, results = check_periods(trace, periods, settings)
        confirmed = results.found if has_global_versions(trace) else _confirm_in_other_orders(results.found, trace, settings)
    causes = [*report_shared_uids(shared), *report_repeated_version(trace)]
    account = Account(sorted(results.checked), causes, outside=results.unchecked)
    account.outside |= _name_uncompared(results.uncompared)
    account.used.update(map(name_controller, [*results.actors, ALL] if results.actors else ()))
    for found in results.found:
        if found not in confirmed:
            account.outside[found.finding.property] = UNORDERED
    if any(change.is_listed for period in periods if not period.faults for change in period.changes):
        account.outside |= {rule.id: RELISTED for rule in CHECKER.rules if CONVERGED not in rule.kinds}
    if is_cut(periods[-1], trace):
        account.outside |= {id_: RESTLESS for id_ in account.checked if id_ not in account.outside}
    account.gaps += report_missing_rest(trace, wait_s)
    is_flaw: dict[object, bool] = {}  # Whether a known flaw explains the latest finding of each identity.
    for found in _drop_repetitions(confirmed):
        finding = found.finding
        if may_follow_from_sharing(found, shared):
            account.outside[finding.property] = MAY_CONFUSE
            continue
        if any(is_flaw.get(_identify(cause)) for cause in found.causes):
            continue  # It may follow from that known flaw.
        step = finding.step or 1
        for possible in settings.releases:
            scene = _ClusterScene(cluster, step, parse_version(possible), has_race=len(periods[step - 1].requests) > 1)
            finding = apply_excuses(finding, (*EXCUSES, *RACES), scene.release, scene)
        is_flaw[_identify(finding)] = finding.excuse is not None
        general: AnyFinding = finding
        advice = "" if finding.excuse else ADVICE
        account.findings.append(general._replace(evidence=[*found.evidence, *finding.evidence], advice=advice))
    for reported, line in trace.reported:
        evidence = [Evidence(*line, "the test has found this")]
        account.findings.append(Finding(reported.property, reported.message, reported.code, evidence=evidence, advice=ADVICE))
    account.findings += report_mistypings(trace.mistypings)
    return account


def join_plans(accounts: Iterable[Account]) -> Account:
    """Return the account of several tests of one cluster. A property counts as checked if one of them has checked all of it."""
    joined = Account()
    checked: set[str] = set()
    uncompared: set[str] = set()
    for account in accounts:
        uncompared.update(filter(None, account.outside.get(OTHER_WRITES, "").partition(UNCOMPARED)[2].split(", ")))
        joined.extend(replace(account, findings=drop_known_faults(account.findings, joined.findings)))
        checked |= {*account.checked} - account.outside.keys()
    joined.outside = {id_: reason for id_, reason in joined.outside.items() if id_ not in checked}
    joined.outside |= _name_uncompared(uncompared)
    return joined


def _name_uncompared(effects: Collection[str]) -> dict[str, str]:
    return {OTHER_WRITES: UNWATCHED + (UNCOMPARED + ", ".join(sorted(effects)) if effects else "")}


def list_unmet(trace: Trace, now: float, release: Release | None = None, limits: Limits | None = None) -> list[AnyFinding]:
    """Return what would be wrong if the cluster were at rest at a time. Raises InvalidInput and LimitReached."""
    settings = Settings(_list_releases(release), (), (), limits or Limits())
    shared = find_shared_uids(trace)
    trace = separate_uids(trace, shared)
    with _blame_invalid_objects(trace):
        unmet = check_last_state(trace, list_periods(trace, trace.rests), Rest(now), settings)
    return [found.finding for found in unmet if not may_follow_from_sharing(found, shared)]


def _list_releases(release: Release | None) -> Sequence[Release]:
    """A result names the nearest model of an older release, so a cluster may behave like either."""
    return [*dict.fromkeys((release, choose_release(release).model))] if release else [*SUPPORTED]


def _confirm_in_other_orders(suspects: Sequence[Found], trace: Trace, settings: Settings) -> list[Found]:
    """Return the findings without those writes that are right if their causes were only delivered after them."""
    confirmed = [*suspects]
    for kind in sorted({found.change.kind for found in suspects if found.change}):
        for delay_s in DELAYS_S:
            replay = check_periods(trace, list_periods(trace, trace.rests, {kind: delay_s}), settings)
            wrong = [found.change for found in replay.results.found]
            confirmed = [found for found in confirmed if not found.change or found.change.kind != kind or found.change in wrong]
    return confirmed


def _drop_repetitions(findings: Sequence[Found]) -> Iterator[Found]:
    """Yield the findings in the order of their steps, and a state that stays wrong only at its first rest."""
    last_steps: dict[object, int] = {}
    for found in sorted(findings, key=lambda found: found.finding.step or 0):
        step = found.finding.step or 0
        key = (*map(_identify, (found.finding, *found.causes)),)  # A difference that outlasts its cause is news.
        if found.change or last_steps.get(key) not in (step - 1, step):
            yield found
        last_steps[key] = step


def _identify(finding: AnyFinding) -> object:
    return finding.property, finding.code, finding.objects[:1]


@contextmanager
def _blame_invalid_objects(trace: Trace) -> Iterator[None]:
    """Raise InvalidInput instead of an error that an object has caused which no API server may store."""
    try:
        yield
    except READ_ERRORS as error:
        for change in (*trace.start, *trace.changes):
            for cause in list_rejections(change.new, *find_type(change.kind, change.new)) if change.new else ():
                raise reject_line(change.line, f"{cause.field}: expected a value that is valid for {change.kind}") from error
        raise
