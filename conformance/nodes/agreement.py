"""Differential testing of a Raft program against impl/raft, for `kubeproof compare`: both must take the same steps.

The reference is explored first. Each distinct step of one member becomes a `Question`: what does the program do in this state,
given this event or message? If the outcomes agree, the program's new state is paired with the reference's, and later questions
start from there. States that can be reached only through a difference are not compared.

Ticks and randomized timeouts are inputs of a step, so they are not compared. Only the leader's check for an active quorum
executes a real tick, and the other effects of ticks are separate events. For a follower under a leader's lease, the ticks since
that leader's last message are compared.

These parts of the state are not compared either:

- what a former leader knew about the progress of its followers, because the next election resets it;
- unlimited windows, and the size of uncommitted entries, because no decision depends on them;
- the option `vote_request_after_write` and the injected bugs, which only the reference has;
- log lines, which `kubeproof interaction` compares instead.
"""

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.nodes.child import Child, State
from kubeproof.conformance.nodes.encoding import convert_event
from kubeproof.conformance.nodes.node import Panic
from kubeproof.conformance.nodes.outcome import (
    Cause,
    Died,
    Difference,
    Outcome,
    Reached,
    convert_delivery,
    encode_reference_outcome,
    find_difference,
)
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.raft.model.client import Ask
from kubeproof.conformance.systems.raft.model.member import Members
from kubeproof.conformance.systems.raft.model.state import Running

MemberState = tuple[int, Running]
"""A member's number and its state."""


class Question(NamedTuple):
    """A local step of the reference: the member, its state before the step, the cause, and the result."""

    number: int
    before: Running
    cause: Cause
    step: system.Step


# ---- questions


def generate_questions(exploration: Exploration, members: Members) -> Iterator[Question]:
    """Yield all local steps of members that an exploration has taken. The steps that lead to a state precede those from it."""
    steps: dict[MemberState, list[Question]] = defaultdict(list)
    named: dict[MemberState, set[tuple[str, system.Step]]] = defaultdict(set)
    for component, before, cause, step in exploration.taken_steps():
        if not isinstance(before, Running):
            continue
        if isinstance(cause, system.Event):
            named[component + 1, before].add((cause.name, step))
        else:
            steps[component + 1, before].append(Question(component + 1, before, cause, step))
    for key, taken in named.items():
        steps[key] += _recover_events(members, key, taken)
    return _order_breadth_first(exploration.model.system.initial(), steps)


def _recover_events(members: Members, key: MemberState, taken: set[tuple[str, system.Step]]) -> Iterator[Question]:
    """Yield the events with their arguments. An exploration keeps only their names."""
    number, before = key
    for event in members.events(number - 1, before):
        step = members.step(number - 1, before, event)
        if step is not None and (event.name, step) in taken:
            yield Question(number, before, event, step)


def _order_breadth_first(initial: Iterable[system.Local], steps: Mapping[MemberState, Iterable[Question]]) -> Iterator[Question]:
    waiting = deque((number, state) for number, state in enumerate(initial, 1) if isinstance(state, Running))
    seen = set(waiting)
    while waiting:
        for question in steps.get(waiting.popleft(), ()):
            yield question
            if isinstance(question.step.state, Running) and (reached := (question.number, question.step.state)) not in seen:
                seen.add(reached)
                waiting.append(reached)


# ---- comparison


@dataclass
class Agreement:
    """The comparison of a program with the reference: the number of questions `asked`, and the differences so far.

    `behind` counts questions that were not asked, since their states are reached only through differences.
    """

    members: Members
    child: Child
    asked: int = 0
    behind: int = 0
    differences: list[Difference] = field(default_factory=list)
    _known: dict[MemberState, State] = field(default_factory=dict)

    def run(self, questions: Iterable[Question], limits: Limits) -> None:
        """Compare the initial states, then ask all questions."""
        for number, state in enumerate(self.members.initial(), 1):
            if isinstance(state, Running):
                theirs = _cast_state(self.child.initial(number))
                self._compare(number, None, "init", system.Step(state), Reached(theirs.told, ()), theirs)
        for question in questions:
            limits.check()
            self._ask(question)

    def _ask(self, question: Question) -> None:
        """Ask a question, if the program has reached the state where it begins."""
        number, before, cause, step = question
        program_state = self._known.get((number, before))
        if program_state is None:
            self.behind += 1
            return
        self.asked += 1
        theirs, reached = take_program_step(self.child, number, program_state, cause)
        self._compare(number, program_state.told, cause, step, theirs, reached)

    def _compare(
        self, number: int, before: bytes | None, cause: Cause | str, step: system.Step, theirs: Outcome, reached: State | None
    ) -> None:
        """Record a difference between the two outcomes, or else pair the states that they reach."""
        found = find_difference(number, before, cause, encode_reference_outcome(self.members, number, step), theirs)
        if found is not None:
            self.differences.append(found)
        elif reached is not None and isinstance(step.state, Running):
            self._known.setdefault((number, step.state), reached)


def take_program_step(child: Child, number: int, before: State, cause: Cause) -> tuple[Outcome, State | None]:
    """Take a step of a program. Return its outcome, and the state that it reaches."""
    try:
        if isinstance(cause, system.Event) or isinstance(cause.body, Ask):
            response = child.step(number, before, convert_event(cause))
        else:
            response = child.receive(number, before, *convert_delivery(cause))
    except Panic as panic:
        return Died(str(panic)), None
    if response is None:
        return None, None
    reached = _cast_state(response.state)
    return Reached(reached.told, response.sends), reached


def _cast_state(state: object) -> State:
    assert isinstance(state, State)
    return state
