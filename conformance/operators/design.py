"""Checks the writes of each test against the user's design, for `kubeproof operator --spec FILE.py`.

A test has every write of the cluster with its request, so only the design itself can leave something unknown. A write that no
decision explains fails its test like a violated rule of Kubernetes. So does a goal that is false when a step has converged,
unless the design declares it as a hazard, and a fault that this names explains it. The checker is in designs/checker/.
"""

from collections.abc import Iterable, Iterator, Mapping
from functools import cached_property
from pathlib import Path

from kubeproof.conformance.designs.checker import wording
from kubeproof.conformance.designs.checker.causes import is_hazard, make_excuse
from kubeproof.conformance.designs.checker.checker import DesignChecker
from kubeproof.conformance.designs.checker.exchanges import OPERATOR_SENDER, read_call
from kubeproof.conformance.designs.checker.mapping import normalize_resource
from kubeproof.conformance.designs.checker.preconditions import read_request
from kubeproof.conformance.designs.checker.run import (
    Call,
    Event,
    Period,
    Request,
    Rest,
    Sender,
    Traffic,
    UndeclaredWrites,
    list_writes,
)
from kubeproof.conformance.designs.checker.tally import Remark, Tally, Violation
from kubeproof.conformance.designs.checker.watches import describe_watches, list_missing_watches
from kubeproof.conformance.operators.harness.inputs import DETOURS, Fault
from kubeproof.conformance.operators.harness.record import (
    OPERATOR,
    Exchange,
    Key,
    Record,
    RuleFinding,
    State,
    Witness,
)
from kubeproof.conformance.operators.hazards import collect_conditions
from kubeproof.conformance.proofs.custom_file import DesignFile, import_declaration, is_file_name
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.campaign import DesignCoverage
from kubeproof.conformance.run.results.findings import Excuse, Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.logs.facts.owners import COLLECTOR
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.writes import identify_actor
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS

_SETUP = Request(-1, Sender("the setup", is_operator=False), "create")
_UNDECLARED_EVENTS = (*DETOURS, "foreground")
"""The faults with which the harness itself may break an assumption of the design."""


class DesignOracle:
    """The design FILE.py[:NAME]. A copy that is sent to another machine imports the file there."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.total = Tally()
        """The sum of all tests, which only the campaign's own process keeps."""

    def __getstate__(self) -> dict[str, object]:
        return {"name": self.name}

    @cached_property
    def checker(self) -> DesignChecker:
        """The imported design. Raises InvalidInput."""
        if not is_file_name(self.name):
            raise InvalidInput("--spec", None, f"expected FILE.py[:NAME] with a Design, got {self.name!r}")
        with import_declaration(self.name) as found:
            if not isinstance(found, DesignFile):
                raise InvalidInput(
                    *found.locate(""), "expected a Design, whose kinds say which objects are meant; got a Specification"
                )
            return DesignChecker(found)

    @property
    def files(self) -> list[Path]:
        """The files with the declarations of the design. Raises InvalidInput."""
        design = self.checker.design
        origins = [design.origin]
        origins += [kind.origin for kind in design.kinds.values()]
        origins += [decision.origin for decision in design.decisions.values()]
        origins += [claim.origin for claim in (*design.properties.values(), *design.goals.values())]
        origins += [watch.origin for watch in design.watches]
        return sorted({Path(origin.file) for origin in origins})

    @property
    def hazards(self) -> dict[str, Excuse[Record]]:
        """The declared hazards, by the names of their properties and goals."""
        return {name: make_excuse(name, hazard.cause) for name, hazard in self.checker.design.hazards.items()}

    def check(self, record: Record, setup: Mapping[Key, Object]) -> tuple[Record, Tally]:
        """Return a record with the findings and the gaps of its writes, and their numbers."""
        calls = self._read_calls(record)
        tally = self.checker.check([*self._list_events(record, setup, calls)], Traffic([*calls.values()], has_all_reads=True))
        self._compare_watches(record, calls.values(), tally)
        findings = []
        for violation in tally.violations:
            if excuse := _find_excuse(violation, record):
                tally.excused[violation.property] = excuse.text
            else:
                hazard = self.hazards.get(violation.property) if self._is_explained_by_fault(violation, record) else None
                findings.append(_make_finding(violation, record)._replace(excuse=hazard))
        gaps = [Gap(GapKind.UNSETTLED, wording.state_undecided(tally, cause), (FOLLOWS,)) for cause in tally.undecided]
        checked = record._replace(rule_findings=(*record.rule_findings, *findings), gaps=(*record.gaps, *gaps))
        return checked.mark_violations(findings), tally

    def meets_goals(self, objects: State) -> bool:
        """Return whether no goal is false for the objects of a cluster."""
        versions = (self.checker.mapping.read(normalize_resource(key.resource), value, 0) for key, value in objects.items())
        return not self.checker.design.goals or self.checker.meets_goals(filter(None, versions))

    def _is_explained_by_fault(self, violation: Violation, record: Record) -> bool:
        """An operator that lacks a guard also seems to act on outdated objects. So the test must have injected a fault before."""
        if violation.property in self.checker.design.goals:
            latest = violation.place + 1  # Its place is the last write before the rest.
        else:
            latest = violation.stale_write.remark.place if violation.stale_write else violation.place
        faults = zip(record.test.faults, record.reached, strict=False)
        earlier = [fault for fault, start in faults if start is not None and start <= latest]
        return is_hazard(self.checker.design, violation, collect_conditions(earlier))

    def _read_calls(self, record: Record) -> dict[int, Call]:
        """Return the operator's requests for the resources of the design, by the identities of their messages."""
        positions = {id(write.request): position for position, write in enumerate(record.writes)}
        first_own = _count_writes_before_upgrade(record)
        is_upgrade = record.test.has_fault("upgrade")
        calls = {}
        # A test may end between a write and its response.
        unanswered = [Exchange(0, write.request, 200) for write in record.writes if write.actor == OPERATOR]
        for exchange in {id(each.request): each for each in (*unanswered, *record.exchanges)}.values():
            time = positions.get(id(exchange.request), exchange.position - 0.5)
            call = read_call(exchange.request, exchange.code, exchange.response, time, self.checker.mapping)
            if call and time < len(record.writes) and not (is_upgrade and call.is_write and time < first_own):
                calls[id(exchange.request)] = call
        return calls

    def _compare_watches(self, record: Record, calls: Iterable[Call], tally: Tally) -> None:
        """A program may open a watch when it first needs it, so only a whole run without faults shows that one is missing."""
        mapping = self.checker.mapping
        opened = [call for call in calls if call.verb == "watch" and call.has_succeeded]
        tally.watched = {each.kind.label for call in opened for each in mapping.by_resource[call.resource]}
        if record.test.faults or record.ending.reason != "completed":
            return
        written = []
        for position, write in enumerate(record.writes):
            value = write.new or write.old
            if value and (version := mapping.read(normalize_resource(write.key.resource), value, position)):
                written.append((version, value))
        tally.violations += list_missing_watches(self.checker, opened, written)

    def _list_events(self, record: Record, setup: Mapping[Key, Object], calls: Mapping[int, Call]) -> Iterator[Event]:
        mapping = self.checker.mapping
        for key, value in setup.items():
            yield from list_writes(_SETUP, None, mapping.read(normalize_resource(key.resource), value, 0))
        first_own = _count_writes_before_upgrade(record)
        # Nothing can be created in a namespace that is deleted, which a design does not know.
        rests = {count for step, count in record.converged if step and Fault("delete-namespace", step) not in record.test.faults}
        for position, write in enumerate(record.writes):
            if write.actor != OPERATOR:
                sender = Sender(write.actor, is_operator=False)
            elif position < first_own:
                sender = Sender("the older version", is_operator=False)
            else:
                sender = OPERATOR_SENDER
            resource = normalize_resource(write.key.resource)
            old = mapping.read(resource, write.old, position)
            new = mapping.read(resource, write.new, position)
            if old and write.new is None:
                new = old.mark_absent(position)
            if call := calls.get(id(write.request)):
                request = read_request(call, mapping)._replace(place=position)
            else:
                is_by_collector = identify_actor(write.actor) == COLLECTOR
                request = Request(position, sender, write.verb, is_by_collector=is_by_collector)
            request = request._replace(period=Period(position, position))
            if old or new:
                yield from list_writes(request, old, new)
            else:
                yield UndeclaredWrites(sender, write.key.resource)
            if position + 1 in rests:
                yield Rest(position)

    def make_account(self, *, has_tests: bool) -> Account:
        """Return what the tests have left open together."""
        total = self.total
        account = Account(outside={name: reason for name, reason in total.unchecked.items() if name not in total.checked})
        if has_tests:
            account.gaps += [Gap(GapKind.UNREAD, lack, (FOLLOWS,)) for lack in wording.list_lacks(self.checker, total)]
        return account

    def describe_coverage(self, runs: str) -> DesignCoverage:
        """Return what some `runs` have compared."""
        total = self.total
        remarks = [*wording.describe_goals(self.checker, total), *wording.list_scope(self.checker, total, runs)]
        remarks += describe_watches(self.checker, total)
        remarks += [f"outside the proof, {name} was false in a test in which {event}" for name, event in total.excused.items()]
        if total.uncovered:
            remarks.append(f"a proof of the design does not cover all tests: in one, {total.uncovered.text}")
        remarks += wording.describe_assumptions(self.checker, total, runs)
        decisions = wording.count_steps(self.checker, total)
        return DesignCoverage(self.checker.design.name, decisions, wording.state_claim(self.checker, total), remarks)


def _find_excuse(violation: Violation, record: Record) -> Remark | None:
    """Return the event with which the harness has broken an assumption. What the operator or the plan does excuses nothing."""
    faults = zip(record.test.faults, record.reached, strict=False)
    starts = [position for fault, position in faults if fault.kind in _UNDECLARED_EVENTS and position is not None]
    for breach in violation.breaches:
        if breach.place == _SETUP.place:
            is_excuse = violation.place == _SETUP.place
        elif record.writes[breach.place].actor == OPERATOR:
            is_excuse = breach.place < _count_writes_before_upgrade(record)
        else:
            is_excuse = any(start <= breach.place for start in starts)
        if is_excuse:
            return breach
    return None


def _count_writes_before_upgrade(record: Record) -> int:
    """The design describes the present version of the operator, and not the one that it replaces."""
    for fault, position in zip(record.test.faults, record.reached, strict=False):
        if fault.kind == "upgrade":
            return len(record.writes) if position is None else position
    return 0


def _make_finding(violation: Violation, record: Record) -> RuleFinding:
    declaration = violation.declaration
    place = f"{declaration.file}:{declaration.line}" if declaration.line else declaration.file
    cause = f"{violation.cause} ({place})"
    if violation.versions:
        cause += f", where {join_with_and(text for _, text in violation.versions)}"
    position = max(violation.place, 0)
    write = record.writes[position] if record.writes else None
    namespace, _, name = violation.key.partition("/")
    return Finding(
        violation.property,
        violation.sentence,
        violation.code,
        (Key(violation.resource, namespace, name),) if name else (),
        write.step if write else 0,
        (Witness(position, write),),
        advice=violation.advice,
        cause=cause,
    )
