"""Follows one run, and decides for each write of the operator whether a decision of the design explains it.

Other clients are never wrong to write. But they may break an assumption of the proof (assumptions.py). The properties of the
design then no longer count as holding, and are still violated if the stored objects make them false.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from copy import copy
from math import inf

from kubeproof.conformance.designs.checker.assumptions import Change, select_checks
from kubeproof.conformance.designs.checker.causes import Causes
from kubeproof.conformance.designs.checker.mapping import DesignMapping
from kubeproof.conformance.designs.checker.past import Past
from kubeproof.conformance.designs.checker.properties import PropertyMonitor
from kubeproof.conformance.designs.checker.reach import imagine_write, insert_idle_calls, list_sent_fields
from kubeproof.conformance.designs.checker.reads import LiveReads
from kubeproof.conformance.designs.checker.run import (
    Call,
    CaughtUp,
    Event,
    HiddenWrite,
    RealVersion,
    RealWrite,
    Rest,
    Restore,
    Sender,
    Traffic,
    Truth,
    UndeclaredWrites,
    Unknown,
    disjoin,
)
from kubeproof.conformance.designs.checker.search import Bindings
from kubeproof.conformance.designs.checker.steps import Failure, StepMatcher
from kubeproof.conformance.designs.checker.tally import Remark, StaleWrite, Tally, Violation
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import KEPT
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models.logic.deadline import check_time
from kubeproof.models.logic.formulas import Formula
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.assumptions import DECLARED_WRITES
from kubeproof.models.typed_store.decisions import Actor, Precondition, Property, Verb
from kubeproof.models.typed_store.outline import Outline

UNIDENTIFIED = "the design does not name the operator: give it a `sender`"
NO_REQUEST = "no audit log has the request, which may be the operator's"
_CORRECT = "correct the operator; or if the write is intended, describe it in the design, and prove that again"
_PROVE = "run `kubeproof prove` on the design: it finds the shortest way to violate this property, if the design has one"
_DECLARE = "prevent what has broken the assumption; or describe it in the design, and prove that again"
_REACH = (
    "if `kubeproof prove` proves this goal, the operator has omitted a decision: check its watches and retries, or raise"
    " --patience if it waits for a timer"
)


class DesignChecker:
    """A design, prepared to check any number of runs. The constructor raises InvalidInput for a mistake in its mapping."""

    def __init__(self, found: DesignFile) -> None:
        self.file = found
        self.design = found.design
        self.mapping = DesignMapping(found)
        self.outline = Outline.of(self.design)
        self.assumptions = select_checks(self.outline, found.assumptions)
        matchers = [StepMatcher(step, self.outline) for step in self.outline.steps]
        self.own_steps = [matcher for matcher in matchers if matcher.step.decision.actor is Actor.CONTROLLER]
        self._matchers: defaultdict[tuple[Actor, Kind, Verb], list[StepMatcher]] = defaultdict(list)
        for matcher in matchers:
            write = matcher.step.write
            self._matchers[matcher.step.decision.actor, write.kind, write.verb].append(matcher)

    def check(self, events: Sequence[Event], traffic: Traffic, lag_max: float = inf) -> Tally:
        """Check a run. No longer lag than `lag_max` counts as the cause of a hazard."""
        return RunCheck(self, self._identify_operators(events), lag_max).follow(events, traffic)

    def meets_goals(self, stored: Iterable[RealVersion]) -> bool:
        """Return whether no goal is certainly false for some objects."""
        past = Past()
        for version in (*self.mapping.list_unmapped(), *stored):
            past.add(version)
        return all(PropertyMonitor(goal).check_store(past) is None for goal in self.design.goals.values())

    def get_matchers(self, actor: Actor, write: RealWrite) -> Sequence[StepMatcher]:
        """Return the steps of an actor with the kind and the verb of a write."""
        return self._matchers[actor, write.new.kind, write.verb]

    def allows(self, actors: Iterable[Actor], write: RealWrite, past: Past) -> Truth:
        """Return whether one of some actors may make a write."""
        return disjoin(matcher.explains(write, past) for actor in actors for matcher in self.get_matchers(actor, write))

    def _identify_operators(self, events: Sequence[Event]) -> set[str]:
        """Return those of the unidentified clients that have made a write which only a controller may make."""
        operators: set[str] = set()
        if not any(isinstance(event, RealWrite) and _is_unidentified(event.request.sender) for event in events):
            return operators
        past = Past()
        for event in (*self.mapping.list_unmapped(), *events):
            if isinstance(event, RealVersion):
                past.add(event)
            elif isinstance(event, RealWrite):
                sender = event.request.sender
                if _is_unidentified(sender) and sender.name not in operators and self._is_reserved(event, past):
                    operators.add(sender.name)
                if _is_unidentified(sender):
                    past.own_writes[event.new] = event, True
                past.add(event.new)
        return operators

    def _is_reserved(self, write: RealWrite, past: Past) -> bool:
        if write.changes_nothing is not False or self.allows([Actor.USER, Actor.COLLECTOR], write, past) is not False:
            return False
        return self.allows([Actor.CONTROLLER], write, past) is not False


def _is_unidentified(sender: Sender) -> bool:
    return sender.is_operator is None and bool(sender.name)


def _explain_anonymity(write: RealWrite) -> str:
    return UNIDENTIFIED if write.request.sender.name else NO_REQUEST


class RunCheck:
    """The state of the check of one run. `operators` are the clients that their writes have identified."""

    def __init__(self, checker: DesignChecker, operators: Collection[str] = (), lag_max: float = inf) -> None:
        self._checker = checker
        self._lag_max = lag_max
        self._caught_up = -1
        """The time up to which the operator certainly knows all versions."""
        self._causes = Causes()
        self._operators = operators
        self._past = Past()
        self._tally = Tally(inferred=sorted(operators))
        self._monitors = [*map(PropertyMonitor, checker.design.properties.values())]
        self._goals = [*map(PropertyMonitor, checker.design.goals.values())]
        self._shared = self._monitors, self._goals
        self._is_restored = False
        self._breaches: dict[str, Remark] = {}
        """By their sentences, since one that lasts, such as an undeclared finalizer, is found again in each later version."""
        self._own_calls: list[Call] = []
        self._reads = LiveReads(checker.mapping, Traffic((), has_all_reads=True))
        for version in checker.mapping.list_unmapped():
            self._take(version)

    def follow(self, events: Sequence[Event], traffic: Traffic) -> Tally:
        """Check the next part of the run, which has these requests."""
        self._own_calls = [*self._own_calls, *(call for call in traffic.calls if self._is_operator(call.sender))]
        self._reads = LiveReads(self._checker.mapping, traffic._replace(calls=self._own_calls))
        for event in insert_idle_calls(events, traffic):
            check_time()
            self._take(event)
        return self._finish()

    def fork(self, *, may_lag: bool, counts: bool) -> RunCheck:
        """Return a copy with an empty tally, for one of several continuations. If caches `may_lag`, they may have any version.

        The copies share their monitors, so a property has applied in all of them once it has in one that `counts`.
        """
        other = copy(self)
        other._monitors, other._goals = self._shared if counts else ([], [*map(copy, self._shared[1])])
        other._past = self._past.copy()
        other._tally = Tally()
        other._causes = self._causes.copy()
        other._breaches = dict(self._breaches)
        if may_lag:
            other._caught_up = -1
        return other

    def _take(self, event: Event | Call) -> None:
        match event:
            case RealVersion():
                self._check_assumptions(Change(self._checker.outline, self._past, event))
                self._add(event)
            case Call() if self._is_operator(event.sender):
                if write := imagine_write(event, self._checker.mapping, self._past):
                    self._check_idle(self._add_sent_fields(write))
                elif not event.has_succeeded:
                    self._tally.refused += 1
            case Rest():
                self._check_goals(event.place)
            case CaughtUp():
                self._caught_up = self._past.now
            case Restore():
                self._note_breach(DECLARED_WRITES, event.place, "the store has lost writes, as by a restore from a backup")
                self._is_restored = True
            case RealWrite():
                self._take_write(event)
            case HiddenWrite() if self._is_operator(event.request.sender) is not False:
                self._leave_open(event, event.unknown.cause)
            case UndeclaredWrites() if self._is_operator(event.sender):
                self._tally.undeclared[event.resource] += event.number

    def _finish(self) -> Tally:
        tally = self._tally
        tally.has_unknown_objects = bool(self._past.doubts)
        for monitor in (*self._monitors, *self._goals):
            name = monitor.declared.name
            if monitor.has_applied:
                tally.applied.add(name)
            doubts = [doubt for kind, doubt in self._past.doubts.items() if kind in monitor.kinds]
            if monitor in self._goals and not tally.has_rested:
                tally.unchecked[name] = "a goal is checked only where `kubeproof operator` or `explore` has converged"
            elif tally.uncovered:
                tally.unchecked[name] = f"a proof does not cover the run, since {tally.uncovered.text}"
            elif doubts:
                tally.unchecked[name] = f"it is evaluated only on the known objects, since {doubts[0].cause}"
            elif monitor.has_applied:
                tally.checked.add(name)
            else:
                tally.unchecked[name] = "the run has no write or object that it is about"
        return tally

    def _is_operator(self, sender: Sender) -> bool | None:
        if _is_unidentified(sender) and self._operators:
            return sender.name in self._operators
        return sender.is_operator

    def _take_write(self, write: RealWrite) -> None:
        is_operator = self._is_operator(write.request.sender)
        change = Change(self._checker.outline, self._past, write.new, write)
        actor = None
        if write.changes_nothing is True and not (is_operator and write.ends_grace_period):
            if is_operator and not write.completes_removal:
                self._check_idle(self._add_sent_fields(write))
        elif is_operator:
            actor = Actor.CONTROLLER
            change = change._replace(is_overtaken=self._is_overtaken(write))
            self._check_operator(self._add_sent_fields(write))
        else:
            actor, is_undeclared = self._check_other(write, may_be_operator=is_operator is None)
            change = change._replace(is_undeclared=is_undeclared)
        self._check_assumptions(change)
        if actor:
            self._check_trigger(write, actor)
        if is_operator is not False:
            self._past.own_writes[write.new] = write, is_operator or Unknown(_explain_anonymity(write))
        self._add(write.new, write)

    def _add_sent_fields(self, write: RealWrite) -> RealWrite:
        """With a UID, it is harmless to repeat a field that never changes."""
        fields = [*list_sent_fields(write, self._checker.mapping)]
        for field, keys in fields:
            if field.key_type and keys:  # A decision may choose a key that no version has, in order to remove it.
                self._past.values[field.key_type].update(dict.fromkeys(sorted(keys)))
        has_uid = write.request.precondition is Precondition.UID
        return write._replace(
            sent={each: keys for each, keys in fields if not has_uid or self._checker.outline.list_changers(each)}
        )

    def _is_overtaken(self, write: RealWrite) -> bool:
        matchers = self._checker.get_matchers(Actor.CONTROLLER, write) if self._checker.design.is_fenced else ()
        possible = [matcher for matcher in matchers if matcher.explains(write, self._past)]
        return bool(possible) and all(matcher.is_overtaken(write, self._past) for matcher in possible)

    def _check_idle(self, write: RealWrite) -> None:
        """Check a request of the operator that has changed no field in this run."""
        matchers = self._checker.get_matchers(Actor.CONTROLLER, write)
        is_harmless = write.request.precondition is Precondition.RESOURCE_VERSION or (
            write.verb is Verb.UPDATE and not write.sent
        )
        truths = {} if is_harmless else {each.label: each.explains(write, self._past, self._reads) for each in matchers}
        fitting = [label for label, truth in truths.items() if (truth.is_external if isinstance(truth, Unknown) else truth)]
        if is_harmless or fitting:
            self._tally.stutters += 1
            self._tally.repeated.update(fitting)
        elif isinstance(doubt := disjoin([*truths.values()]), Unknown):
            self._leave_open(write, doubt.cause)
        else:
            self._reject(write, matchers)

    def _check_operator(self, write: RealWrite) -> None:
        matchers = self._checker.get_matchers(Actor.CONTROLLER, write)
        truths = {matcher.label: matcher.explains(write, self._past, self._reads) for matcher in matchers}
        certain = [label for label, truth in truths.items() if truth is True]
        in_cluster = [label for label, truth in truths.items() if isinstance(truth, Unknown) and truth.is_external]
        self._tally.attempted.update(label for label, truth in truths.items() if truth)
        fitting = [matcher for matcher in matchers if matcher.label in (*certain, *in_cluster)]
        stale = self._find_staleness(write, fitting)
        if stale and stale.time <= self._caught_up and all(matcher in fitting for matcher in matchers if truths[matcher.label]):
            self._reject_stale(write, next(matcher for matcher in fitting if matcher.label == stale.decision))
            return
        if stale:
            self._tally.stale.append(stale)
            if stale.lag <= self._lag_max:
                self._causes.stale[write.new] = stale
        self._tally.taken.update(certain or in_cluster)
        if certain:
            self._tally.accepted += 1
            possible = [matcher for matcher in matchers if truths[matcher.label]]
            if len(possible) == 1:
                possible[0].note_sequel(write, self._past)
        elif in_cluster:
            self._tally.external += 1
        elif isinstance(doubt := disjoin([*truths.values(), not write.sent and write.changes_nothing]), Unknown):
            self._leave_open(write, doubt.cause)
        else:
            self._reject(write, matchers)

    def _find_staleness(self, write: RealWrite, fitting: Iterable[StepMatcher]) -> StaleWrite | None:
        """Return the least lag with which one of some steps explains a write, unless one of them needs none."""
        times = {}
        for matcher in fitting:
            time = matcher.find_outdating(write, self._past)
            if time is None:
                return None
            times[matcher.label] = time
        if not times:
            return None
        label = max(times, key=times.__getitem__)
        lag = self._past.measure_age(times[label], write.request.period)
        return StaleWrite(Remark(write.request.place, str(write)), label, times[label], lag)

    def _check_other(self, write: RealWrite, *, may_be_operator: bool) -> tuple[Actor | None, bool]:
        """Return the actor of another client's write, if that is known, and whether the design certainly lacks this write."""
        truths = []
        for actor in Actor.COLLECTOR, Actor.USER:
            truths.append(self._checker.allows([actor], write, self._past))
            if truths[-1] is True:
                return actor, False
        is_undeclared = not write.changes_nothing and not any(truths)
        if may_be_operator:
            self._leave_open(write, _explain_anonymity(write))
        elif is_undeclared:
            return Actor.COLLECTOR if write.request.is_by_collector else Actor.USER, True
        return None, is_undeclared

    def _leave_open(self, write: RealWrite | HiddenWrite, cause: str) -> None:
        self._tally.undecided[cause] += 1
        self._tally.first_undecided.setdefault(cause, Remark(write.request.place, str(write)))

    def _check_assumptions(self, change: Change) -> None:
        if change.version.doubt:
            return
        place = change.write.request.place if change.write else change.version.place
        for assumption, check in self._checker.assumptions.items():
            for text in check.list_breaches(change):
                self._note_breach(assumption, place, text)

    def _note_breach(self, assumption: Hypothesis, place: int, text: str) -> None:
        self._tally.broken.add(assumption.name)
        breach = self._breaches.setdefault(text, Remark(place, f"{text} (against the assumption {assumption.name})"))
        self._tally.uncovered = self._tally.uncovered or breach

    def _reject(self, write: RealWrite, matchers: Sequence[StepMatcher]) -> None:
        self._tally.rejected += 1
        if self._tally.rejected > KEPT:
            return
        violation = self._describe_rejection(write)
        if matchers:
            failures = {matcher.label: matcher.list_failures(write, self._past, self._reads) for matcher in matchers}
            nearest = min(failures, key=lambda label: _measure_distance(failures[label]))
            self._tally.attempted.add(nearest)
            reason, origin, versions, _, formula = failures[nearest][0]
            violation = violation._replace(
                code=nearest,
                cause=f"the nearest decision is {nearest}, but {reason}",
                advice=self._qualify_advice(_CORRECT, formula),
                declaration=self._checker.file.cite(origin),
                versions=[*map(_cite_version, versions)],
            )
        self._tally.violations.append(violation)

    def _reject_stale(self, write: RealWrite, nearest: StepMatcher) -> None:
        self._tally.rejected += 1
        violation = self._describe_rejection(write)._replace(
            code=nearest.label,
            cause=f"the nearest decision is {nearest.label}, but its guards hold only for outdated objects, and no cache lags",
            declaration=self._checker.file.cite(nearest.step.write.origin),
        )
        self._tally.violations.append(violation)

    def _describe_rejection(self, write: RealWrite) -> Violation:
        kind = write.new.kind
        return Violation(
            FOLLOWS,
            f"{write.verb} {kind.label}",
            write.request.place,
            kind.resource,
            write.new.key,
            f"{write}, which no decision of the design {self._checker.design.name} allows",
            f"no decision of a controller {write.verb}s a {kind.label}",
            _CORRECT,
            self._checker.file.cite(kind.origin),
        )

    def _qualify_advice(self, advice: str, failed: Formula | None) -> str:
        """A right copy of base64 looks like a plain text that the operator has forgotten to encode, so only the user can tell."""
        field = None if failed is None else self._checker.mapping.find_undecoded(failed)
        if field is None:
            return advice
        return (
            f"{advice}. But if {field} holds base64 and the Secret stores the same text, this may be a false alarm, since"
            " kubeproof decodes only the Secret. In that case, leave both fields out of the design, which then cannot check them"
        )

    # ---- properties

    def _add(self, version: RealVersion, write: RealWrite | None = None) -> None:
        before = self._past.now
        # A request that may have changed nothing does not tell since when its version is stored.
        self._past.add(version, write.request.period if write and write.changes_nothing is False else None)
        if version.doubt or self._past.now == before:
            return
        self._tally.filled.update(f"{version.kind.label}.{name}" for name, value in version.values.items() if value)
        for monitor in self._select_active(self._monitors):
            if monitor.declared.name in self._checker.design.hazards:
                for breach in self._causes.follow_breaches(monitor, version, self._past):
                    self._report_change(monitor, breach, version, write)
            else:
                self._report_change(monitor, monitor.check_state(version, self._past), version, write)
        for goal in self._goals:
            if not goal.has_applied:  # What a goal is about, such as a terminating object, may not last until a rest.
                goal.check_state(version, self._past)

    def _check_trigger(self, write: RealWrite, actor: Actor) -> None:
        for monitor in self._select_active(self._monitors):
            self._report_change(monitor, monitor.check_write(write, actor, self._past), write.new, write)

    def _check_goals(self, place: int) -> None:
        self._tally.has_rested = True
        for goal in self._select_active(self._goals):
            if (bindings := goal.check_store(self._past)) is not None:
                version = next((each for each in bindings.values() if isinstance(each, RealVersion)), None)
                self._report(goal.declared, bindings, Remark(place, "the operator has stopped writing"), version)

    def _select_active(self, monitors: Iterable[PropertyMonitor]) -> list[PropertyMonitor]:
        if self._is_restored:  # No request shows what a restore has lost.
            return []
        # A hazard that a fault explains must not hide a later violation that none explains.
        hazards = self._checker.design.hazards
        violated = {each.property for each in self._tally.violations if not (each.stale_write and each.property in hazards)}
        return [monitor for monitor in monitors if monitor.declared.name not in violated]

    def _report_change(
        self, monitor: PropertyMonitor, bindings: Bindings | None, version: RealVersion, write: RealWrite | None
    ) -> None:
        if bindings is not None:
            event = Remark(write.request.place, str(write)) if write else Remark(version.place, f"{version} is read")
            self._report(monitor.declared, bindings, event, version)

    def _report(self, declared: Property, bindings: Bindings, event: Remark, version: RealVersion | None) -> None:
        stale_write = self._causes.find(declared, bindings, version, self._past)
        if stale_write and any(each.property == declared.name for each in self._tally.violations):
            return
        versions = [(variable.name, value) for variable, value in bindings.items() if isinstance(value, RealVersion)]
        versions.sort(key=lambda pair: pair[0])
        objects = join_with_and(dict.fromkeys(str(value) for _, value in versions)) or "the stored objects"
        noun, advice = ("goal", _REACH) if declared.name in self._checker.design.goals else ("property", _PROVE)
        cause = f"the design requires: {declared.sentence}" if declared.sentence else f"the design declares this {noun}"
        if breach := self._tally.uncovered:
            cause = f"{cause.removesuffix('.')}; a proof does not cover this run, since {breach.text}"
            advice = _DECLARE
        violation = Violation(
            declared.name,
            "",
            event.place,
            version.kind.resource if version else "",
            version.key if version else "",
            f"{event.text}, and the {noun} {declared.name} is false for {objects}",
            cause,
            self._qualify_advice(advice, declared.condition),
            self._checker.file.cite(declared.origin),
            [*map(_cite_version, versions)],
            [*self._breaches.values()],
            stale_write,
        )
        self._tally.violations.append(violation)


def _measure_distance(failures: Sequence[Failure]) -> tuple[int, int]:
    """A decision that has the effect of a write is nearer than any that has not."""
    return sum(failure.is_of_effect for failure in failures), len(failures)


def _cite_version(bound: tuple[str, RealVersion]) -> Remark:
    name, version = bound
    revision = f" at resourceVersion {version.revision}" if version.revision else ""
    return Remark(version.place, f"{name} is {version}{revision}")
