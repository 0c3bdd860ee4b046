"""Passes the writes and the rests of a whole cluster to the rules, the reference and the specifications, in one order.

A write or an object that a rule rejects is not also compared, so that one cause has one finding.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import partial
from math import inf
from typing import NamedTuple

from kubeproof.conformance.conform.explanations import EXPLAINED
from kubeproof.conformance.conform.specifications import check_refinement
from kubeproof.conformance.operators.harness.record import Key, RecordedWrite, RuleFinding, Witness
from kubeproof.conformance.operators.harness.rules import ESTABLISHED_BY
from kubeproof.conformance.operators.harness.server import derive_object_key
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.findings import Finding
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.explain.calls import ALL
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, controller, is_deleted, uid
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import SCHEDULER, Write
from kubeproof.conformance.systems.kubernetes.oracles.deciding import ORACLES
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, describe, is_violated, select_rules_with, state_breach
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER
from kubeproof.conformance.systems.kubernetes.rules.rule import (
    CONFORM,
    CONVERGED,
    Check,
    Mismatch,
    Rule,
    any_of,
    each_of,
    list_mismatches,
)
from kubeproof.conformance.systems.kubernetes.whole import failovers, reference
from kubeproof.conformance.systems.kubernetes.whole.actors import CLUSTER, OF_WORKLOAD, OwnRequests, list_actors
from kubeproof.conformance.systems.kubernetes.whole.completion import OwnerLinks, complete, identify
from kubeproof.conformance.systems.kubernetes.whole.exemptions import (
    PARTS,
    describe_unwatched,
    find_absence,
    find_lack,
    find_neglect,
)
from kubeproof.conformance.systems.kubernetes.whole.periods import SKEW_S, Period, estimate_offset_s
from kubeproof.conformance.systems.kubernetes.whole.store import WatchedStore
from kubeproof.conformance.systems.kubernetes.whole.trace import NOWHERE, Change, Rest, Trace
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.control_plane.names import ACCOUNTS, ALL_ACCOUNTS
from kubeproof.impl.release import Release

CHECKER = Checker(select_rules_with(CONFORM))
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
AFTER_FAILOVER = "it does not hold after a failover, and Kubernetes does not guarantee that it recovers"


class Settings(NamedTuple):
    """The releases that a cluster may follow, its custom controllers and further schedulers, and the limits of the check."""

    releases: Sequence[Release]
    custom: Collection[str]
    profiles: Collection[str]
    limits: Limits


class Found(NamedTuple):
    """A finding, the lines that show it, and the change that it is about unless it was made at rest."""

    finding: RuleFinding
    evidence: Sequence[Evidence]
    change: Change | None = None


class Replay:
    """One pass over a trace. Step N is the period that rest N ends."""

    def __init__(self, trace: Trace, settings: Settings) -> None:
        self.found: list[Found] = []
        self.checked: set[str] = set()
        self.unchecked: dict[str, str] = {}
        self.setup: dict[Key, Object] = {}
        self.recorded: list[RecordedWrite] = []
        self._trace = trace
        self._settings = settings
        self._store = WatchedStore(trace)
        flags = Flags(scheduler_names=(DEFAULT_SCHEDULER, *settings.profiles))
        self._history = History(skew_s=SKEW_S, store=self._store, flags=flags)
        self._links = OwnerLinks([change.new for change in (*trace.start, *trace.changes) if change.new])
        self._offset_s = estimate_offset_s(trace)
        self._latest: dict[str, tuple[Key, Change]] = {}
        """By uid, the key and the latest change of each object."""
        self._accepted: dict[int, Change] = {}
        """By position, the writes that have kept all rules."""
        self._damaged: set[Key] = set()
        self._step = 0
        self._stale_until = -inf
        for change in (*_presume_namespaces(trace), *trace.start):
            write = self._make_write(change)
            self._history.add(write)
            self.setup[derive_object_key(write)] = write.value
        self._first = self._observed = self._history.count

    def check(self, periods: Iterable[Period]) -> None:
        """Check each write and each rest."""
        for period in periods:
            self.take(period, is_checked=not any(change.is_listed for change in period.changes))
            if period.rest:
                self._end_period(period, period.rest)
        self._check_specifications()

    def take(self, period: Period, *, is_checked: bool) -> None:
        """Add the writes of the next period."""
        self._step += 1
        requests = OwnRequests(period.requests)
        history = self._history
        for change in period.changes:
            self._settings.limits.check()
            is_failover = change.time <= self._stale_until or any(time <= change.time for time in period.faults)
            history.now = max(history.now, change.time + self._offset_s)
            history.observed = history.read = self._first if is_failover else self._observed
            write = self._make_write(change)._replace(is_acknowledged=not is_failover)
            sent = requests.find_cause(change, write)
            actors = [sent.actor] if sent else list_actors(write, history)
            if sent:
                write = write._replace(request=Request(sent.method, sent.path))
            version = history.add(write._replace(actor=actors[0]))
            results: dict[str, Check] = {}
            # The first actor is tried again if none may make the write, since the finding is about that one.
            for actor in (*actors, actors[0]) if is_checked else ():
                version.write = write._replace(actor=actor)
                results = self._check_write(version.write, change, is_failover=is_failover)
                if not any(map(is_violated, results.values())):
                    if not is_failover:
                        self._accepted[len(self.recorded)] = change
                    break
            self._record(version.write, is_own=sent is not None)
            for id_, result in results.items():
                self.found += [self._describe_write(id_, each, version.write, change) for each in self._note(id_, result)]

    def list_unmet(self, rest: Rest) -> list[Found]:
        """Return what keeps the present state from being converged."""
        history = self._history
        history.now = max(history.now, rest.time + self._offset_s)
        history.observed = history.read = history.count
        found = []
        # A missing pod says more than a wrong count of pods.
        for rule in sorted(CHECKER.rules, key=lambda rule: CONFORM in rule.needs):
            if CONVERGED in rule.kinds:
                mismatches = self._note(rule.id, self._check_converged(rule, rest))
                found += [self._describe_state(rule.id, mismatch, rest) for mismatch in mismatches]
        wrong = [value for each in found for value in each.finding.evidence[0].values]
        for result in self._compare_state({*map(uid, wrong), *map(controller, wrong)}):
            found += [self._describe_state(EXPLAINED, mismatch, rest) for mismatch in self._note(EXPLAINED, result)]
        for sent, result in failovers.check_durability(self._trace, history, rest.time):
            for mismatch in self._note(failovers.DURABLE, result):
                message = f"{sent.method} {sent.path} is acknowledged, and then lost: {describe(mismatch)}"
                finding: RuleFinding = Finding(
                    failovers.DURABLE, message, mismatch.code, (Key(sent.kind, *sent.key),), self._step
                )
                found.insert(0, Found(finding, [Evidence(*sent.line, "the request"), *_cite_rest(rest)]))
        return found

    # ---- writes

    def _make_write(self, change: Change) -> Write:
        old, new = [value and self._trace.fields.fill(change.kind, self._links.link(value)) for value in (change.old, change.new)]
        write = Write(CLUSTER, change.kind, old, new, time=self._history.now)
        self._latest[uid(write.value)] = derive_object_key(write), change
        return write

    def _record(self, write: Write, *, is_own: bool) -> None:
        recorded = RecordedWrite(
            step=self._step,
            actor=write.actor,
            verb="evict" if write.request.path.endswith("/eviction") else write.change.removesuffix("s"),
            key=derive_object_key(write),
            old=write.old,
            new=write.new,
            replica=0 if is_own else 1,
            controller="" if is_own else write.actor,
            observed=self._history.observed - self._first,
        )
        self.recorded.append(recorded)

    def _check_write(self, write: Write, change: Change, *, is_failover: bool) -> dict[str, Check]:
        history = self._history
        rules = CHECKER.about(write.kind, write.actor, write.change)
        checks = {rule.id: partial(rule.holds, write, history) for rule in rules}
        if is_failover:
            checks = {id_: check for id_, check in checks.items() if id_ in failovers.UNFENCED_RULES}
            faults = sum(time <= change.time for time in self._trace.faults)
            checks[failovers.BOUNDED] = partial(failovers.check_damage, write, history, faults)
        results = {id_: self._run(id_, check) for id_, check in checks.items()}
        if not is_failover and not any(map(is_violated, results.values())):
            results[EXPLAINED] = self._compare(write.actor, partial(reference.compare_write, write))
        return results

    def _check_specifications(self) -> None:
        refinement = check_refinement(self.setup, self.recorded, [*ACCOUNTS, SCHEDULER])
        for oracle in ORACLES:
            if lack := find_lack(self._trace, oracle.name, (*oracle.kinds, *oracle.cached)):
                self.unchecked[oracle.name] = lack
        lacking = {*self.unchecked}
        if self._accepted:
            self.checked |= refinement.checked
        self.unchecked = {**refinement.unchecked, **self.unchecked}
        for finding in refinement.findings:
            change = self._accepted.get(finding.evidence[0].position)
            if change is None:
                self.unchecked.setdefault(finding.property, "it forbids a write that breaks a rule, or is part of a failover")
            elif finding.property not in lacking:
                self.found.append(Found(finding, [Evidence(*change.line, "this write")], change))

    # ---- rests

    def _end_period(self, period: Period, rest: Rest) -> None:
        self._stale_until = max([self._stale_until, *[time + failovers.BACKOFF_S for time in period.faults]])
        is_recovery = bool(period.faults) or rest.time <= self._stale_until
        for found in self.list_unmet(rest):
            finding = found.finding
            is_guaranteed = finding.property in (*failovers.RECOVERING_RULES, failovers.DURABLE)
            if not is_guaranteed and (is_recovery or self._damaged.intersection(finding.objects)):
                self._damaged.update(finding.objects)
                self.unchecked[finding.property] = AFTER_FAILOVER
            else:
                self.found.append(found)
        self._observed = self._history.count

    def _check_converged(self, rule: Rule, rest: Rest) -> Check:
        actors = {ALL_ACCOUNTS.get(name, name) for name in ESTABLISHED_BY[rule.id]}
        if actors <= self._trace.absent:
            self.unchecked[rule.id] = f"the cluster has no {min(actors)}"
            return None
        if rest.is_short and not PERIODIC.isdisjoint(actors):
            return None
        # Either kind alone is enough to publish a Service.
        if rule.id == "endpoints_are_ready_pods" and reference.PUBLISHERS.keys() & self._trace.listed_at:
            self._store.spared = reference.PUBLISHERS
        self._history.unsettled = ""
        result = self._run(rule.id, partial(rule.holds, None, self._history))
        self._store.spared = ()
        if self._history.unsettled:
            self.unchecked[rule.id] = self._history.unsettled
        if not isinstance(result, Mismatch):
            return result
        present = []
        for mismatch in list_mismatches(result):
            kind = self._latest[uid(mismatch.about)][1].kind if mismatch.about else ""
            if absence := find_absence(self._trace, kind, mismatch.code, actors):
                self.unchecked[rule.id] = absence
            elif mismatch.about and (neglect := find_neglect(self._trace, kind, mismatch.about, mismatch.code, rest.time)):
                self.unchecked[rule.id] = neglect
            else:
                present.append(mismatch)
        return each_of(present)

    def _compare_state(self, wrong: Collection[str]) -> Iterator[Check]:
        watched = self._trace.listed_at
        comparisons = [(OF_WORKLOAD[kind], kind, partial(reference.compare_workload, kind)) for kind in reference.CONTROLLERS]
        for kind in reference.PUBLISHERS:
            if kind in watched:
                comparisons.append((PARTS[kind], "services", partial(reference.compare_ports, kind)))
        if "pods" in watched:
            yield from map(reference.compare_unbound, self._history.objects.all("pods"))
        for actor, kind, compare in comparisons:
            for owner in self._history.objects.all(kind) if kind in watched else ():
                self._settings.limits.check()
                if uid(owner) not in wrong and not is_deleted(owner):
                    yield self._compare(actor, partial(compare, owner))

    # ---- results

    def _compare(self, actor: str, compare: Callable[..., Check]) -> Check:
        """Run a comparison with the reference, for which any of the possible releases will do."""
        if actor in self._trace.absent or not {actor, ALL}.isdisjoint(self._settings.custom):
            return None
        results = (compare(self._history, release, self._trace.fields) for release in self._settings.releases)
        return self._run(EXPLAINED, partial(any_of, results))

    def _run(self, id_: str, check: Callable[[], Check]) -> Check:
        lack = find_lack(self._trace, id_)
        if not lack:
            try:
                return check()
            except Unrecorded as missing:
                lack = describe_unwatched(str(missing))
        self.unchecked.setdefault(id_, lack)
        return None

    def _note(self, id_: str, result: Check) -> list[Mismatch]:
        if result is not None:
            self.checked.add(id_)
        return list_mismatches(result)

    def _describe_write(self, id_: str, mismatch: Mismatch, write: Write, change: Change) -> Found:
        finding = self._make_finding(id_, mismatch, write)
        evidence = [Evidence(*change.line, "this write")]
        if mismatch.about and uid(mismatch.about) != uid(write.value):
            evidence += self._cite_object(mismatch.about)
        sentence = state_breach(describe(None, write))
        return Found(finding._replace(sentence=sentence, cause=describe(mismatch)), evidence, change)

    def _describe_state(self, id_: str, mismatch: Mismatch, rest: Rest) -> Found:
        return Found(self._make_finding(id_, mismatch, None), [*self._cite_object(mismatch.about), *_cite_rest(rest)])

    def _make_finding(self, id_: str, mismatch: Mismatch, write: Write | None) -> RuleFinding:
        values = [mismatch.about, *mismatch.related, write.value if write else None]
        objects = {self._latest[uid(value)][0]: value for value in values if value}
        witness = Witness(len(self.recorded), None, tuple(objects.values()))
        if write:
            witness = witness._replace(position=len(self.recorded) - 1, write=self.recorded[-1])
        return Finding(id_, describe(mismatch, write), mismatch.code, tuple(objects), self._step, (witness,))

    def _cite_object(self, value: Object | None) -> list[Evidence]:
        if value is None:
            return []
        key, change = self._latest[uid(value)]
        return [Evidence(*change.line, f"the state of {key}")]


def _cite_rest(rest: Rest) -> list[Evidence]:
    return [] if rest.line == NOWHERE else [Evidence(*rest.line, "the cluster is at rest")]


def _presume_namespaces(trace: Trace) -> Iterator[Change]:
    """Yield the namespaces that objects name, and that no list or watch has shown."""
    changes = [*trace.start, *trace.changes]
    shown = {change.key[1] for change in changes if change.kind == "namespaces"}
    for name in sorted({change.key[0] for change in changes} - {"", *shown}):
        value = complete("namespaces", {"metadata": {"name": name}})
        identify(value, None, 0)
        yield Change("namespaces", ("", name), None, value, "", 0, NOWHERE)
