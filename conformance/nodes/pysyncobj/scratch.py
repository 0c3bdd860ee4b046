"""Confirms that paths found by exploring PySyncObj are real, by replaying them from scratch in a fresh Python process.

Exploration loads states into the library's private attributes, which might produce behaviour that the library never has. In the
replay nothing is loaded. Each member is one object that starts from its own file journal, also after a restart, and receives
the messages that the others have really sent. After each step its state, disk, messages and violated properties must equal
those of the exploration.

This module sends the schedules to the process (scratch_process.py), and compares the results.
"""

import pickle
import subprocess
import sys
from collections.abc import Hashable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.explore.counterexample import Way
from kubeproof.conformance.explore.system import Event as ModelEvent
from kubeproof.conformance.explore.system import Message, Step
from kubeproof.conformance.nodes.cluster import BREAK, RECEIVE, Delivered
from kubeproof.conformance.nodes.member import Member, Panicked, advance_member
from kubeproof.conformance.nodes.narration import format_briefly
from kubeproof.conformance.nodes.node import Answer, Event, Node, Sent
from kubeproof.conformance.nodes.pysyncobj.process import Settings
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.credentials import conceal_output

PROCESS = "kubeproof.conformance.nodes.pysyncobj.scratch_process"
TIMEOUT_S = 120.0


class ScheduledStep(NamedTuple):
    """The cause of a member's step, and the receivers of its messages. Members are numbered from 1, in BREAK's argument too."""

    number: int
    cause: Event | Delivered
    receivers: tuple[int, ...]


class ReplayedStep(NamedTuple):
    """The result of the step. `panic` is the message of a member that has panicked."""

    answer: Answer | None
    panic: str | None = None


def retake(node: Node, settings: Settings, ways: Sequence[Way], *, over_tcp: bool = False) -> None:
    """Replay paths. InvalidInput names the first step with a different result. For `over_tcp` see over_tcp_members.py."""
    expected = [list(_generate_local_steps(path)) for path in ways]
    replays = _run_in_fresh_process(
        node.name, settings, [[scheduled for _, scheduled, _ in steps] for steps in expected], over_tcp
    )
    for steps, results in zip(expected, replays, strict=True):
        members = {number: Member(number, node.initial(number)) for number in range(1, settings.members + 1)}
        for (position, scheduled, step), result in zip(steps, results, strict=True):
            if difference := _compare_step(node, members, scheduled, step, result):
                where = f"step {position}: member {scheduled.number}: {difference}"
                raise InvalidInput(node.name, None, f"diverges in a replay from scratch: {where}")


def _generate_local_steps(path: Way) -> Iterator[tuple[int, ScheduledStep, Step]]:
    """Yield the local steps, except those of members that have panicked before."""
    dead = set()
    for position, (action, _) in enumerate(path, 1):
        for component, cause, step in action.taken:
            if component in dead:
                continue
            receivers = tuple([message.to + 1 for message in step.sends])
            yield position, ScheduledStep(component + 1, _convert_cause(cause), receivers), step
            if isinstance(step.state, Panicked):
                dead.add(component)


def _convert_cause(cause: ModelEvent | Message) -> Event | Delivered:
    if isinstance(cause, Message):
        assert isinstance(cause.body, Delivered)
        return cause.body
    argument = cause.argument + 1 if cause.name == BREAK and isinstance(cause.argument, int) else cause.argument
    return Event(cause.name, argument)


def _run_in_fresh_process(
    name: str, settings: Settings, schedules: list[list[ScheduledStep]], over_tcp: bool
) -> list[list[ReplayedStep]]:
    """Run the schedules in a fresh process, and return the results."""
    try:
        process = subprocess.run(
            [sys.executable, "-m", PROCESS],
            input=pickle.dumps((settings, schedules, over_tcp)),
            capture_output=True,
            timeout=TIMEOUT_S,
            check=True,
        )
    except subprocess.TimeoutExpired as error:
        raise InvalidInput(name, None, f"takes more than {TIMEOUT_S:g} s to replay a path from scratch") from error
    except subprocess.CalledProcessError as error:
        last = (error.stderr.decode(errors="replace").strip().splitlines() or ["nothing"])[-1]
        raise InvalidInput(name, None, f"cannot replay a path from scratch: {conceal_output(last)}") from error
    results: list[list[ReplayedStep]] = pickle.loads(process.stdout)
    return results


def _compare_step(
    node: Node, members: dict[int, Member], scheduled: ScheduledStep, step: Step, replayed: ReplayedStep
) -> str | None:
    """Describe the first difference from the explored step, and update the member."""
    if replayed.panic is not None or isinstance(step.state, Panicked):
        return _describe_first_difference({"panic": getattr(step.state, "reason", None)}, {"panic": replayed.panic})
    if replayed.answer is None:
        return None
    assert isinstance(step.state, Member)
    member = members[scheduled.number]
    event = scheduled.cause.name if isinstance(scheduled.cause, Event) else RECEIVE
    before = node.observe(member.number, member.state)
    reached = node.observe(member.number, replayed.answer.state)
    members[scheduled.number] = advance_member(member, before, reached, replayed.answer, event)
    return _describe_first_difference(
        _collect_fields(step.state, _list_sends(step)), _collect_fields(members[scheduled.number], replayed.answer.sends)
    )


def _list_sends(step: Step) -> tuple[Sent, ...]:
    return tuple([message.body.message for message in step.sends if isinstance(message.body, Delivered)])


def _collect_fields(member: Member, sends: tuple[Sent, ...]) -> Mapping[str, Hashable]:
    """Return all values that must be equal. Messages to different members have no order."""
    local: Mapping[str, Hashable] = member.state._asdict()  # type: ignore[attr-defined]
    by_receiver = tuple(sorted(sends, key=lambda sent: sent.to))
    return {**local, "acknowledged": member.acknowledged, "broken": member.broken, "sends": by_receiver}


def _describe_first_difference(was: Mapping[str, Hashable], now: Mapping[str, Hashable]) -> str | None:
    name = next((name for name in was if was[name] != now[name]), None)
    return None if name is None else f"{name}: was {format_briefly(was[name])}, now {format_briefly(now[name])}"
