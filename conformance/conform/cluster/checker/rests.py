"""Checks that a whole cluster has converged at a rest: by the rules, by the reference, and for lost writes.

An object that a rule rejects is not also compared, so that one cause has one finding. With `--accepted` it is, since the user
may accept that finding.
"""

from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial

from kubeproof.conformance.conform.cluster.checker.cluster import ReplayedCluster
from kubeproof.conformance.conform.cluster.checker.results import CHECKER, Found, Results
from kubeproof.conformance.conform.cluster.comparison import failovers, reference
from kubeproof.conformance.conform.cluster.comparison.controllers import PUBLISHERS, SUBJECTS, is_kept
from kubeproof.conformance.conform.cluster.comparison.exemptions import PARTS, find_absence, find_neglect
from kubeproof.conformance.conform.cluster.comparison.pending import compare_pending
from kubeproof.conformance.conform.cluster.trace.periods import LONG_REST_S
from kubeproof.conformance.conform.cluster.trace.store import isolate_object, spare_kinds
from kubeproof.conformance.conform.cluster.trace.trace import NOWHERE, Rest
from kubeproof.conformance.conform.explanations import EXPLAINED
from kubeproof.conformance.operators.harness.control_plane.rules import ESTABLISHED_BY, WITHOUT_ROW
from kubeproof.conformance.operators.harness.record import Key, RuleFinding
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.settings.acceptance import is_accepting
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS, Object, controller, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER
from kubeproof.conformance.systems.kubernetes.rules.checker import describe
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    CONFORM,
    CONVERGED,
    Check,
    Mismatch,
    Rule,
    each_of,
    list_mismatches,
)
from kubeproof.impl.control_plane.names import ALL_ACCOUNTS

PERIODIC = frozenset(
    {
        "attachdetach-controller",
        "cronjob-controller",
        "horizontal-pod-autoscaler",
        "namespace-controller",
        "node-controller",
        "persistent-volume-binder",
        "resourcequota-controller",
        SCHEDULER,
    }
)
"""These have passes or backoffs that outlast a short rest."""
CONVERGED_RULES = sorted((rule for rule in CHECKER.rules if CONVERGED in rule.kinds), key=lambda rule: CONFORM in rule.needs)
"""The rules that only tests have come last, since a missing pod says more than a wrong count of pods."""


def check_rest(rest: Rest, cluster: ReplayedCluster, results: Results) -> list[Found]:
    """Return what keeps the present state from being converged, lost writes first."""

    def describe_all(id_: str, check: Check) -> Iterator[Found]:
        for mismatch in results.count(id_, check):
            yield Found(cluster.make_finding(id_, mismatch), [*cluster.cite(mismatch.about), *_cite_rest(rest)])

    found: list[Found] = []
    for rule in CONVERGED_RULES:
        found += describe_all(rule.id, _check_converged(rule, rest, cluster, results))
    wrong: dict[str, list[RuleFinding]] = {}  # By uid, the findings about an object or about one that it controls.
    for each in found:
        for value in each.finding.evidence[0].values:
            for its_uid in filter(None, (uid(value), controller(value))):
                wrong.setdefault(its_uid, []).append(each.finding)
    for check, its_uid in _compare_state(rest, cluster, wrong, results):
        differences = [each._replace(causes=wrong.get(its_uid, ())) for each in describe_all(EXPLAINED, check)]
        found += differences
        if differences and its_uid:
            wrong[its_uid] = [*wrong.get(its_uid, ()), *(each.finding for each in differences)]
    lost = [*_list_lost_writes(rest, cluster, results)]
    return [*reversed(lost), *found]


def _check_converged(rule: Rule, rest: Rest, cluster: ReplayedCluster, results: Results) -> Check:
    if rule.id not in ESTABLISHED_BY:
        results.unchecked[rule.id] = WITHOUT_ROW
        return None
    actors = {ALL_ACCOUNTS.get(name, name) for name in ESTABLISHED_BY[rule.id]}
    if actors <= cluster.trace.absent:
        results.unchecked[rule.id] = f"the cluster has no {min(actors)}"
        return None
    check = _run_rule(rule, actors, rest, cluster, results)
    if not _may_be_pending(actors, rest):
        return check
    if isinstance(check, Mismatch):
        results.unchecked[rule.id] = f"a step was unfinished when the next began: pause for {LONG_REST_S:g} s after each"
    return None


def _may_be_pending(actors: Collection[str], rest: Rest) -> bool:
    """Whether some actors may still have work at a rest. A check then cannot fail, and so does not count if it passes."""
    return rest.is_short and not PERIODIC.isdisjoint(actors)


def _run_rule(rule: Rule, actors: Collection[str], rest: Rest, cluster: ReplayedCluster, results: Results) -> Check:
    trace = cluster.trace
    history = cluster.view_at_rest(rest)
    # Either kind alone is enough to publish a Service.
    if rule.id == "endpoints_are_ready_pods" and PUBLISHERS.keys() & trace.listed_at:
        history = replace(history, store=spare_kinds(history.store, PUBLISHERS))
    check = results.run(rule.id, partial(rule.holds, None, history))
    if check is None and trace.mistypings.first:
        check = each_of(_check_each_object(rule, history, cluster, results))
    if history.unsettled:
        results.unchecked[rule.id] = history.unsettled
    if not isinstance(check, Mismatch):
        return check
    kept: list[Check] = []
    for mismatch in list_mismatches(check):
        if mismatch.about and cluster.is_presumed(mismatch.about):  # It is no part of the test, and the others have passed.
            kept.append(True)
        elif exemption := _find_exemption(mismatch, actors, rest, cluster):
            results.unchecked[rule.id] = exemption
        else:
            kept.append(mismatch)
    return each_of(kept)


def _check_each_object(rule: Rule, history: History, cluster: ReplayedCluster, results: Results) -> Iterator[Mismatch]:
    """Yield the mismatches of a rule that rest on no field of a wrong type, although it has read one for some other object.

    Such a mismatch occurs again, without that read, if its object is the only one of its kind. That proves nothing for pods,
    which compete with each other.
    """
    try:
        suspects = list_mismatches(rule.holds(None, history))
    except (Unrecorded, *READ_ERRORS):
        return
    for suspect in suspects:
        if suspect.about and (kind := cluster.get_kind(suspect.about)) != "pods":
            alone = replace(history, store=isolate_object(history.store, kind, make_object_key(suspect.about)))
            if suspect in list_mismatches(results.run(rule.id, partial(rule.holds, None, alone))):
                yield suspect


def _find_exemption(mismatch: Mismatch, actors: Collection[str], rest: Rest, cluster: ReplayedCluster) -> str:
    """Return why the `actors` are not to blame for a mismatch, or ""."""
    if not mismatch.about:
        return find_absence(cluster.trace, "", mismatch.code, actors)
    kind = cluster.get_kind(mismatch.about)
    absence = find_absence(cluster.trace, kind, mismatch.code, actors)
    return absence or find_neglect(cluster.trace, kind, mismatch.about, mismatch.code, rest.time)


def _compare_state(rest: Rest, cluster: ReplayedCluster, wrong: Collection[str], results: Results) -> Iterator[tuple[Check, str]]:
    """Compare the objects of the watched kinds with the reference. Yield each check, with the uid of any owner.

    The caller adds to the uids of the objects that are `wrong` meanwhile.
    """
    history = cluster.view_at_rest(rest)
    watched = cluster.trace.listed_at
    for pod in history.objects.all("pods") if "pods" in watched else ():
        yield results.run(EXPLAINED, partial(reference.compare_unbound, pod)), ""
    for actor, kind, is_converging, compare in _list_comparisons(watched):
        # A kind without any object may be served and still count as unwatched (store.py).
        if not history.store.latest.get(kind) or kind not in watched:
            continue
        if actor in cluster.trace.absent:
            continue
        for owner in filter(is_converging, history.objects.all(kind)):
            results.settings.limits.check()
            if (uid(owner) in wrong and not is_accepting()) or cluster.is_presumed(owner):
                continue
            check = results.compare(actor, partial(compare, owner), history)
            if _may_be_pending([actor], rest):
                if isinstance(check, Mismatch):
                    results.uncompared.add(f"those that {actor} had not yet made after a short pause")
            elif not (
                isinstance(check, Mismatch) and find_neglect(cluster.trace, kind, owner, check.code.partition(" ")[0], rest.time)
            ):
                yield check, uid(owner)


def _list_comparisons(watched: Collection[str]) -> Iterator[tuple[str, str, Callable[[Object], bool], Callable[..., Check]]]:
    """Yield each comparison with its actor, its kind, and the test for the objects to which it applies."""
    for kind in PUBLISHERS:
        if kind in watched:
            yield PARTS[kind], "services", is_kept, partial(reference.compare_ports, kind)
    for subject in SUBJECTS:
        for kind in subject.kinds:
            yield subject.actor, kind, subject.is_converging, partial(reference.compare_converged, subject, kind)
    yield SCHEDULER, "pods", is_kept, compare_pending
    yield "resourcequota-controller", "resourcequotas", is_kept, reference.compare_quota


def _list_lost_writes(rest: Rest, cluster: ReplayedCluster, results: Results) -> Iterator[Found]:
    with cluster.trace.mistypings.observe() as misread:
        checks = [*failovers.check_durability(cluster.trace, cluster.view_at_rest(rest), rest.time)]
    if misread:
        results.unchecked[failovers.DURABLE] = misread[0]
        return
    for sent, check in checks:
        for mismatch in results.count(failovers.DURABLE, check):
            message = f"{sent.method} {sent.path} is acknowledged, and then lost: {describe(mismatch)}"
            finding: RuleFinding = Finding(failovers.DURABLE, message, mismatch.code, (Key(sent.kind, *sent.key),), cluster.step)
            yield Found(finding, [Evidence(*sent.line, "the request"), *_cite_rest(rest)])


def _cite_rest(rest: Rest) -> list[Evidence]:
    return [] if rest.line == NOWHERE else [Evidence(*rest.line, "the cluster is at rest")]
