"""Turns the failures of one cluster into problems. Outages that need the same change have one cause, and share a block."""

import json
from collections.abc import Hashable, Iterable, Iterator, Sequence
from math import inf
from typing import NamedTuple

from msgspec import structs

from kubeproof.conformance.commands.failover.outages import NAMED_MAX, state_condition
from kubeproof.conformance.commands.failover.procedures import state_origin
from kubeproof.conformance.report.diagnosis import Fix, Note, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.failover import Concern, Excess, FailoverDetails
from kubeproof.conformance.run.results.verdict import Verdict

SENTENCE_MAX = 86
"""With the first word and the brackets around its id, the line then has 100 columns."""


class _Case(NamedTuple):
    """An excess in one failure."""

    row: FailoverDetails
    excess: Excess

    @property
    def changes(self) -> list[str]:
        return [remedy.what for remedy in self.excess.remedies]

    @property
    def seconds(self) -> float:
        bounds = [self.row.times[name].worst for name in self.excess.measures]
        return max((inf if bound is None else bound for bound in bounds), default=0.0)

    @property
    def losses(self) -> list[tuple[str, str]]:
        """The failures in which its process is lost, each with its limit."""
        return [(failure, self.excess.property) for failure in self.row.within]

    @property
    def root(self) -> _Case:
        """The lack of API writes, if that may never end and this one only follows from it."""
        writes = self.row.times["api-writes"]
        main = next((excess for excess in self.row.excesses if "api-writes" in excess.measures), None)
        own = [self.row.times[name] for name in self.excess.measures]
        if main is None or not own or main.verdict not in (Verdict.VIOLATED, self.excess.verdict):
            return self
        if main.hazard and not self.excess.hazard:
            return self
        if writes.worst is None:
            follows = all((times.cause if times.worst is None else times.doubt) == writes.cause for times in own)
        else:
            follows = bool(writes.doubt) and all(times.worst is not None and times.doubt == writes.doubt for times in own)
        return _Case(self.row, main) if follows else self


def list_problems(rows: Sequence[FailoverDetails]) -> Iterator[Problem]:
    """Yield a problem for each cause of excesses that the user has not accepted, and for each concern."""
    groups = _group_cases(rows)
    owners = {cases[0].changes[0]: cases[0] for cases in groups if cases[0].changes and not cases[0].excess.hazard}
    for cases in groups:
        for case in cases:
            for change in case.changes:
                owners.setdefault(change, cases[0])
    problems = [_describe_cause(cases, owners) for cases in groups]
    blamed = {place for problem in problems if problem.fixes for place in problem.places if place.line}
    for concern in _list_concerns(rows):
        problem = _describe_concern(concern, owners)
        alike = [case.excess for change, case in owners.items() if concern.hazard and concern.fix.startswith(change)]
        if any(not concern.property or (excess.verdict is Verdict.VIOLATED and not excess.hazard) for excess in alike):
            continue  # A block that is at least as bad has the same fix.
        if (number := _find_same_cause(concern, groups)) is not None:
            problems[number] = _join_problems(problems[number], problem)
        elif problem.heading not in (Heading.WARNING, Heading.HAZARD) or blamed.isdisjoint(problem.places):
            yield problem
        elif problem.why and concern.fix not in owners and not concern.is_effect:
            yield structs.replace(problem, fixes=())  # It adds a fact, but the block about the same line has the fix.
    yield from problems


def _find_same_cause(concern: Concern, groups: Sequence[Sequence[_Case]]) -> int | None:
    """Return the number of the group whose cause also has this effect. An effect that fails the check keeps its own block."""
    if not concern.is_effect or concern.property:
        return None
    return next((number for number, cases in enumerate(groups) if cases[0].excess.reason == concern.reasons[0]), None)


def _join_problems(of_outage: Problem, of_effect: Problem) -> Problem:
    """Return one block for two effects of one cause. The worse one leads, and the fix has what each of them needs."""
    main, other = sorted((of_outage, of_effect), key=lambda problem: problem.heading.rank)
    fixes = main.fixes or other.fixes
    if main.fixes and other.fixes:
        first, second = main.fixes[0], other.fixes[0]
        both = Fix(
            f"{first.what}; also, {second.what}",
            is_tested=first.is_tested and second.is_tested,
            drawback=_join_drawbacks((first.drawback, second.drawback)),
        )
        fixes = (both, *main.fixes[1:])
    return structs.replace(
        main,
        ids=tuple(dict.fromkeys((*main.ids, *other.ids))),
        why=(*main.why, f"also, {other.sentence}"),
        fixes=fixes,
        notes=(*main.notes, Note("further effects", (other.sentence, *other.why))),
    )


def _list_concerns(rows: Sequence[FailoverDetails]) -> list[Concern]:
    """Return each concern once. The effects of one line become one concern, which names their failures."""
    concerns: list[Concern] = []
    effects: dict[Hashable, dict[str, Concern]] = {}
    for row in rows:
        for concern in row.concerns:
            if concern.is_accepted:
                continue
            if concern.is_effect:
                effects.setdefault((*concern.places, concern.property), {}).setdefault(row.clause, concern)
            elif concern not in concerns:
                concerns.append(concern)
    for by_clause in effects.values():
        first, *further = by_clause
        main = by_clause[first]
        likewise = [f"the same happens {state_condition(further)}"] if further else []
        concerns.append(structs.replace(main, sentence=f"{main.sentence} if {first}", reasons=[*main.reasons, *likewise]))
    return concerns


def _group_cases(rows: Sequence[FailoverDetails]) -> list[list[_Case]]:
    """Return the cases of each cause. The worst cause comes first, and so does the worst case of each."""
    cases = [_Case(row, excess) for row in rows for excess in row.excesses if not excess.is_accepted]
    # If the cluster cannot do without a process or its machine, the other ways in which that process fails are no news.
    fatal = {(case.row.failure, case.excess.property) for case in cases if case.seconds == inf}
    cases = [case for case in cases if not case.row.is_implied or fatal.isdisjoint(case.losses)]
    cases.sort(key=lambda case: (case.excess.verdict is not Verdict.VIOLATED, case.root != case, -case.seconds))
    groups: dict[Hashable, list[_Case]] = {}
    for case in cases:
        if not case.excess.hazard:
            root = case.root
            groups.setdefault(root.changes[0] if root.changes else root.excess.reason or root.excess.effect, []).append(case)
    # A hazard gets a block of its own only if the fixes before it leave it.
    told = {change: key for key, own in reversed(groups.items()) for case in own for change in case.changes}
    for case in cases:
        if case.excess.hazard and case.root == case:
            further = [change for change in case.changes if change not in told]
            if case.changes and not further:
                key = max((told[change] for change in case.changes), key=[*groups].index)
            elif not case.changes and case.excess.reason in groups:
                key = case.excess.reason
            else:
                key = case.excess.hazard, *further[:1]
            groups.setdefault(key, []).append(case)
            told |= dict.fromkeys(further, key)
    return [*groups.values()]


def _describe_cause(cases: Sequence[_Case], owners: dict[str, _Case]) -> Problem:
    main = cases[0]
    kinds: dict[Hashable, list[_Case]] = {}
    for case in cases:
        if case.root == case:
            effect = (*case.excess.measures, case.seconds == inf) if case.excess.measures else case.excess.effect
            kinds.setdefault((case.excess.verdict, case.excess.hazard, effect), []).append(case)
    alike, *others = kinds.values()
    hazards = [own for own in others if own[0].excess.hazard]
    others = [own for own in others if not own[0].excess.hazard] + hazards[:1]
    id_ = main.excess.hazard or main.excess.property
    why = [main.excess.reason, main.excess.doubt]
    procedure = main.row.procedure
    if procedure and procedure.beside:
        why.append(procedure.risk)
    if procedure and procedure.origin and all(case.row.procedure for case in alike):
        why.append(state_origin(procedure))
    first, *further = _list_clauses(alike)
    sentence = f"{main.excess.effect} if {first}"
    if main.excess.property == "pods-replaced" and not main.excess.measures:  # A workload is not timed in any failure.
        sentence = main.excess.effect
    elif len(sentence) + len(id_) > SENTENCE_MAX:
        sentence = main.excess.effect
        why[0] = ", ".join(filter(None, (state_condition([first, *further]), why[0])))
    elif further:
        why.insert(1, f"the same happens {state_condition(further)}")
    why += [f"also, {own[0].excess.effect} {state_condition(_list_clauses(own))}" for own in others]
    remedies = [remedy for case in cases for remedy in case.excess.remedies if owners[remedy.what] is main]
    places = [place for remedy in remedies for place in remedy.places]
    if main.excess.place and not any(place.line or place.what for place in places):
        places.append(main.excess.place)
    return Problem(
        Heading.HAZARD if main.excess.hazard else Heading[main.excess.verdict.name],
        sentence,
        ids=(id_,),
        places=_select_places(places),
        why=tuple(filter(None, why)),
        fixes=(_combine_changes(cases, owners),) if main.changes else tuple(_list_last_resorts(cases)),
    )


def _list_clauses(cases: Iterable[_Case]) -> list[str]:
    return [*dict.fromkeys(case.row.clause for case in cases)]


def _select_places(places: Sequence[Place]) -> tuple[Place, ...]:
    return tuple(dict.fromkeys([place for place in places if place.line or place.what] or places))


def _combine_changes(cases: Sequence[_Case], owners: dict[str, _Case]) -> Fix:
    """Return all that some cases need. A change that another block has is only referred to."""
    main = cases[0]

    def name_case(case: _Case) -> str:
        if case.excess.property == main.excess.property:
            return f'"{case.row.failure}"'
        return f'{case.excess.property} in "{case.row.failure}"'

    def state(changes: Iterable[str]) -> str:
        texts = [change if owners[change] is main else f"apply the fix for {name_case(owners[change])}" for change in changes]
        return ", and ".join(dict.fromkeys(texts))

    parts = [state(main.changes)]
    told = {*main.changes}
    for case in cases:
        if further := [change for change in case.changes if change not in told]:
            parts.append(f"for {name_case(case)}, also {state(further)}")
            told.update(further)
    if missed := [case for case in cases if case.excess.shortest]:
        case = max(missed, key=lambda case: case.excess.shortest or 0)
        parts.append(f"{name_case(case)} then takes up to {case.excess.shortest} s, and no change that was tried meets the limit")
    drawbacks = [remedy.drawback for case in cases for remedy in case.excess.remedies if owners[remedy.what] is main]
    return Fix(
        "; ".join(parts),
        is_tested=len(parts) == 1 and all(case.excess.is_tested for case in cases),
        drawback=_join_drawbacks(drawbacks),
    )


def _join_drawbacks(drawbacks: Iterable[str]) -> str:
    """Name each drawback once. That of one change may already be a list, with further ones for only some failures."""
    clauses = [clause for drawback in drawbacks if drawback for clause in drawback.split(", and ")]
    return ", and ".join(dict.fromkeys(clauses))


def _list_last_resorts(cases: Sequence[_Case]) -> Iterator[Fix]:
    """Yield what is left if no setting shortens an outage."""
    excess = cases[0].excess
    if not (excess.verdict is Verdict.VIOLATED or excess.hazard) or not excess.measures:
        return
    if excess.verdict is not Verdict.VIOLATED and any(concern.is_unread for concern in cases[0].row.concerns):
        return  # No setting is tried until the unread input is settled.
    from kubeproof.impl.scheduler.plugins.volume_binding import NOT_NEAR  # The command starts without the scheduler.

    if NOT_NEAR in excess.reason:  # This is kube-scheduler's message.
        yield Fix("use storage that the remaining nodes can attach: the pod can run only where its PersistentVolume is")
    failures = [*dict.fromkeys(case.row.failure for case in cases)]
    names = json.dumps(failures[:NAMED_MAX], ensure_ascii=False)
    others = ", and likewise the other failures" if len(failures) > NAMED_MAX else ""
    yield Fix(f"if you can live with this, add `accept: {names}` to your cluster file{others}; no setting that was tried helps")


def _describe_concern(concern: Concern, owners: dict[str, _Case]) -> Problem:
    heading = Heading.WARNING
    if concern.property:
        heading = Heading.VIOLATED
    elif concern.is_unread:
        heading = Heading.UNKNOWN
    elif concern.hazard:
        heading = Heading.HAZARD
    id_ = concern.property or concern.hazard
    fix = Fix(concern.fix, code=tuple(concern.description), is_tested=concern.is_tested)
    return Problem(
        heading,
        concern.sentence,
        ids=(id_,) if id_ else (),
        places=_select_places(concern.places),
        why=tuple(concern.reasons),
        fixes=() if concern.fix in owners or not concern.fix else (fix,),
    )
