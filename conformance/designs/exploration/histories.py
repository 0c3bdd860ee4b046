"""Checks the requests on a path against the design, and says what a state must keep of them.

A design speaks of the past, so the objects alone do not decide what can go wrong next. But with its whole history in each state,
no two paths would ever meet. So a state keeps a `Summary`: which versions have been stored and which live reads were sent, but
not in which order. That decides all properties and goals. Only a decision with a live read or with several writes depends on the
order, too, so the search could miss a write that breaks just that. It never reports one wrongly, since each state also carries
the true history of its first path.

designs/checker/checker.py does the checking, once for each summary and each sequence of effects.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from http import HTTPStatus
from typing import NamedTuple

from kubeproof.conformance.designs.checker.checker import DesignChecker, RunCheck
from kubeproof.conformance.designs.checker.exchanges import Served, read_call, read_run, read_versions
from kubeproof.conformance.designs.checker.preconditions import read_request
from kubeproof.conformance.designs.checker.run import CaughtUp, RealVersion, Rest, Sender, Traffic, Unknown
from kubeproof.conformance.designs.checker.tally import Remark, Tally
from kubeproof.conformance.designs.exploration.cluster import Log
from kubeproof.conformance.designs.exploration.server import Exchange
from kubeproof.conformance.designs.exploration.store import Change
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.validation.explanation.rejection import FOLLOWS
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.decisions import Actor, Freshness, Miss, Precondition, Property, Read
from kubeproof.models.typed_store.terms import Exists, walk


@dataclass(eq=False)
class Effect:
    """All that a design can see of a request. Equal effects are the same object. Versions and reads are given as numbers."""

    replaced: frozenset[int] = frozenset()
    stored: frozenset[int] = frozenset()
    remembered: frozenset[int] = frozenset()
    """Its versions, also those of a removal, and its live read."""
    is_own_write: bool = False


class Entry(NamedTuple):
    """An event of a history."""

    event: Served | CaughtUp
    effect: Effect


CAUGHT_UP = Entry(CaughtUp(), Effect())
NO_TRAFFIC = Traffic((), has_all_reads=True)


@dataclass(eq=False)
class Summary:
    """What the rest of a path depends on. `violated` has the properties that it has violated so far."""

    stored: frozenset[int]
    past: frozenset[int]
    violated: frozenset[str]
    parent: Summary | None = None
    entries: Sequence[Entry] = ()
    """With the parent, they make up the first history that had this summary. It stands for all others."""
    writes: int = 0
    run: RunCheck | None = None
    """The state of the checker after that history, once it is needed."""
    successors: dict[tuple[Hashable, ...], Summary] = field(default_factory=dict)


class History(NamedTuple):
    """The entries of the latest step, after those of a shorter history."""

    summary: Summary
    entries: Sequence[Entry] = ()
    earlier: History | None = None

    def list_entries(self) -> list[Entry]:
        """Return all entries, the oldest first."""
        return [*(self.earlier.list_entries() if self.earlier else ()), *self.entries]


@dataclass
class Coverage:
    """What the checks of all paths have come across."""

    taken: Counter[str] = field(default_factory=Counter)
    """For each step of the controller, the number of different situations in which it was taken."""
    applied: set[str] = field(default_factory=set)
    values: defaultdict[tuple[str, str], set[str]] = field(default_factory=lambda: defaultdict(set))
    """By kind and field."""
    unknown: set[str] = field(default_factory=set)
    """Why a field or a kind has no value in the stored objects. A property is violated only by values that are known."""
    namespaces: defaultdict[Kind, set[str]] = field(default_factory=lambda: defaultdict(set))
    """Those of the objects of each kind that is not declared as `namespaced`."""
    undeclared: set[str] = field(default_factory=set)
    """The resources that the controller writes, although no kind has them."""
    refusal: str = ""
    """The first message with which validation or admission has refused a request of the controller."""
    undecided: dict[str, Remark] = field(default_factory=dict)
    """By the cause, a write that could not be checked."""
    uncovered: Remark | None = None
    """An event that breaks an assumption of the proof."""


class Histories:
    """Extends the histories of one search. `actor` is the name of the controller."""

    def __init__(self, checker: DesignChecker, actor: str) -> None:
        self._checker = checker
        self._mapping = checker.mapping
        self._controller = Sender(actor, is_operator=True)
        self.coverage = Coverage(unknown={each.doubt.cause for each in self._mapping.list_unmapped() if each.doubt})
        design = checker.design
        steps = [matcher.step for matcher in checker.own_steps]
        reads = [each for step in steps for each in step.earlier if isinstance(each, Read | Miss)]
        self._read_live = {
            self._mapping.by_kind[each.version.kind].resource
            for each in reads
            if each.freshness is not Freshness.CACHED and each.version.kind in self._mapping.by_kind
        }
        self._depends_on_order = bool(self._read_live) or any(step.previous for step in steps)
        self._checks_others = any(map(_is_about_others, design.properties.values()))
        self._goals_read_past = any(map(_reads_past, design.goals.values()))
        self._numbers: dict[Hashable, int] = {}
        self._effects: dict[Hashable, Effect] = {}
        self._summaries: dict[Hashable, Summary] = {}
        self._own: dict[Exchange, Entry | None] = {}
        self._others: dict[Sequence[Exchange], list[Entry]] = {}
        self._missed: dict[Hashable, frozenset[str]] = {}
        self.empty = History(Summary(frozenset(), frozenset(), frozenset(), run=RunCheck(checker)))

    # ---- requests as entries

    def read_log(self, log: Log) -> list[Entry]:
        """Return what the design can see of the controller's requests."""
        entries = []
        is_new_turn = False
        for each in log:
            if each is None:
                is_new_turn = True
            elif isinstance(each, Exchange):
                if each not in self._own:
                    self._own[each] = self._read_own(each)
                if entry := self._own[each]:
                    if is_new_turn and entry.effect.is_own_write:
                        entries.append(CAUGHT_UP)
                        is_new_turn = False
                    entries.append(entry)
        return entries

    def read_others(self, exchanges: tuple[Exchange, ...], name: str) -> list[Entry]:
        """Return what the design can see of one step of another client. It has at most one write for each object."""
        if exchanges not in self._others:
            merged: dict[Hashable, tuple[Exchange, Change]] = {}
            for exchange in exchanges:
                for change in self._select_mapped(exchange.changes):
                    uid = at(change.new.value or change.before, "metadata", "uid")
                    first, earlier = merged.get(uid, (exchange, change))
                    merged[uid] = first if change.new.value else exchange, Change(earlier.old, change.new)
            sender = Sender(name, is_operator=False)
            entries = [self._make_entry(sender, exchange, [change], name) for exchange, change in merged.values()]
            self._others[exchanges] = [entry for entry in entries if entry.effect.replaced != entry.effect.stored]
        return self._others[exchanges]

    def _read_own(self, exchange: Exchange) -> Entry | None:
        changes = self._select_mapped(exchange.changes)
        others = [each for each in exchange.changes if each not in changes]
        self.coverage.undeclared.update(each.new.folder for each in others if each.before or each.new.value)
        response = exchange.response
        if response.code in (HTTPStatus.FORBIDDEN, HTTPStatus.UNPROCESSABLE_CONTENT) and not self.coverage.refusal:
            self.coverage.refusal = response.body["message"]
        call = read_call(exchange.request, response.code, response.body, 0, self._mapping)
        if call is None:
            return self._make_entry(self._controller, exchange, changes, "") if changes else None
        request = call.verb, call.resource, call.key, call.subresource, exchange.request.url, call.code
        is_live = call.resource in self._read_live
        if not call.is_write:
            return self._make_entry(self._controller, exchange, (), request, is_read=True) if is_live else None
        if read_request(call, self._mapping).precondition is not Precondition.RESOURCE_VERSION:
            found = self._mapping.read(call.resource, call.response, 0) if call.has_succeeded else None
            sent = request, call.content_type, exchange.request.body, found and self._number(found)
            return self._make_entry(self._controller, exchange, changes, sent, is_write=True)
        # With a resourceVersion, a request has no other effect than the one that it shows.
        entry = self._make_entry(self._controller, exchange, changes, request, is_write=True)
        return entry if is_live or entry.effect.replaced != entry.effect.stored else None

    def _select_mapped(self, changes: Iterable[Change]) -> list[Change]:
        return [each for each in changes if each.new.folder in self._mapping.by_resource and (each.before or each.new.value)]

    def _make_entry(
        self,
        sender: Sender,
        exchange: Exchange,
        changes: Sequence[Change],
        request: Hashable,
        *,
        is_read: bool = False,
        is_write: bool = False,
    ) -> Entry:
        writes = [(each.new.folder, each.before, each.new.value) for each in changes]
        pairs = [read_versions(*write, 0, self._mapping) for write in writes]
        key = request, exchange.request.method, *[version and self._number(version) for pair in pairs for version in pair]
        if key not in self._effects:
            replaced = frozenset([self._number(old) for old, _ in pairs if old])
            latest = {new.key: new for _, new in pairs if new}
            stored = frozenset([self._number(new) for new in latest.values() if not new.is_absent])
            remembered = [self._number(new) for _, new in pairs if new] + ([self._count(request)] if is_read else [])
            self._effects[key] = Effect(replaced, stored, frozenset(remembered), is_write)
        return Entry(Served(sender, exchange.request, exchange.response, writes), self._effects[key])

    def _number(self, version: RealVersion) -> int:
        texts = map(repr, version.values.values())
        key = version.kind, version.key, version.is_absent, version.foreign_finalizers, version.owners, version.labels, *texts
        if key not in self._numbers:
            self._cover_version(version)
        return self._count(key)

    def _cover_version(self, version: RealVersion) -> None:
        coverage = self.coverage
        for name, value in version.values.items():
            coverage.values[version.kind.label, name].add(repr(value))
            if isinstance(value, Unknown):
                coverage.unknown.add(value.cause)
        if version.namespace and "namespace" not in version.kind.fields:
            coverage.namespaces[version.kind].add(version.namespace)

    def _count(self, key: Hashable) -> int:
        return self._numbers.setdefault(key, len(self._numbers) + 1)

    # ---- checks

    def extend(self, history: History, entries: Sequence[Entry], *, has_fault: bool) -> History:
        """Return a history after a step. Until it `has_fault`, the controller must act on current objects."""
        if not entries:
            return history
        key = has_fault, *[entry.effect for entry in entries]
        before = history.summary
        after = before.successors.get(key)
        if after is None:
            after = before.successors[key] = self._check_step(before, entries, has_fault=has_fault)
        return History(after, entries, history)

    def violates(self, history: History, name: str, *, has_fault: bool) -> bool:
        """Return whether a history violates a property. If the order matters, the first history of its summary is no proof."""
        if name not in history.summary.violated:
            return False
        if name != FOLLOWS or not self._depends_on_order:
            return True
        return any(each.property == name for each in self.check(history.list_entries(), has_fault=has_fault).violations)

    def foresee(self, history: History, entries: Sequence[Entry]) -> History:
        """Return a history after a step that may be beyond the bounds, and so is not checked."""
        return History(self._apply(history.summary, entries, history.summary.violated), entries, history)

    def find_missed_goals(self, summary: Summary, *, is_foreseen: bool = False) -> frozenset[str]:
        """Return the goals that are false at the end of a history. One that `is_foreseen` puts no goal to the test."""
        key = summary if self._goals_read_past else summary.stored, is_foreseen
        if key not in self._missed:
            run = self._resume(summary, counts=not is_foreseen).fork(may_lag=True, counts=not is_foreseen)
            tally = run.follow([Rest(summary.writes)], NO_TRAFFIC)
            if not is_foreseen:
                self.coverage.applied |= tally.applied
            self._missed[key] = frozenset([each.property for each in tally.violations])
        return self._missed[key]

    def check(self, entries: Iterable[Entry], *, has_fault: bool, rests: bool = False) -> Tally:
        """Check a whole history. If it `rests` at its end, the goals must hold there."""
        events = _list_events(entries, has_fault=has_fault)
        return self._checker.check(*read_run([*events, *([Rest(0)] if rests else [])], self._mapping))

    def _check_step(self, before: Summary, entries: Sequence[Entry], *, has_fault: bool) -> Summary:
        if not (self._checks_others or any(entry.effect.is_own_write for entry in entries)):
            return self._apply(before, entries, before.violated)
        run, tally = self._follow(before, entries, has_fault=has_fault, counts=True)
        self._cover(tally)
        after = self._apply(before, entries, before.violated.union(each.property for each in tally.violations))
        if after.entries is entries:
            after.run = run
        return after

    def _follow(self, before: Summary, entries: Sequence[Entry], *, has_fault: bool, counts: bool) -> tuple[RunCheck, Tally]:
        run = self._resume(before, counts=counts).fork(may_lag=has_fault, counts=counts)
        return run, run.follow(*read_run(_list_events(entries, has_fault=has_fault), self._mapping, before.writes))

    def _resume(self, summary: Summary, *, counts: bool) -> RunCheck:
        """Return the checker's state at the end of the first history that had a summary."""
        if summary.run is None:
            assert summary.parent is not None
            summary.run, tally = self._follow(summary.parent, summary.entries, has_fault=True, counts=counts)
            self.coverage.uncovered = self.coverage.uncovered or tally.uncovered
        return summary.run

    def _cover(self, tally: Tally) -> None:
        coverage = self.coverage
        coverage.taken.update(tally.taken.keys() | tally.repeated)
        coverage.applied |= tally.applied
        coverage.undecided = tally.first_undecided | coverage.undecided
        coverage.uncovered = coverage.uncovered or tally.uncovered

    def _apply(self, before: Summary, entries: Sequence[Entry], violated: frozenset[str]) -> Summary:
        stored = before.stored
        past = before.past
        for _, effect in entries:
            stored = stored - effect.replaced | effect.stored
            past |= effect.remembered
        key = stored, past, violated
        if key not in self._summaries:
            writes = before.writes + sum(len(event.writes) for event, _ in entries if isinstance(event, Served))
            self._summaries[key] = Summary(*key, before, entries, writes)
        return self._summaries[key]


def _list_events(entries: Iterable[Entry], *, has_fault: bool) -> list[Served | CaughtUp]:
    return [entry.event for entry in entries if not (has_fault and entry is CAUGHT_UP)]


def _is_about_others(declared: Property) -> bool:
    """Return whether the write of another client than the controller can violate a property."""
    return declared.trigger is None or {*declared.trigger.actors} != {Actor.CONTROLLER}


def _reads_past(declared: Property) -> bool:
    return bool(declared.past) or any(isinstance(part, Exists) and part.is_past for part in walk(declared.condition))
