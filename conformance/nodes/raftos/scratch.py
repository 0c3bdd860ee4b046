"""Confirms that paths found by exploring raftos are real, by replaying them from scratch in a fresh Python process.

Exploration loads a saved state into a new node for every step, which might produce behaviour that the library never has. In the
replay nothing is loaded. Each node starts once, and again at each restart from the files that it has written itself. After each
step, its state and the messages that it sends must equal those of the exploration.
"""

from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context

from kubeproof.conformance.explore.counterexample import Way
from kubeproof.conformance.explore.system import Event, Message
from kubeproof.conformance.nodes.cluster import Delivered
from kubeproof.conformance.nodes.member import Member, Panicked
from kubeproof.conformance.nodes.node import RESTART
from kubeproof.conformance.nodes.node import Event as NodeEvent
from kubeproof.conformance.nodes.raftos.process import FakeEnvironment, Process
from kubeproof.conformance.nodes.raftos.release import RELEASE
from kubeproof.conformance.run.results.result import InvalidInput


def retake(members: int, ways: Sequence[Way]) -> None:
    """Replay paths. InvalidInput names the first step with a different result."""
    with ProcessPoolExecutor(1, get_context("spawn")) as fresh:
        for difference in fresh.map(find_first_difference, [members] * len(ways), ways):
            if difference is not None:
                raise InvalidInput(RELEASE.name, None, f"diverges in a replay from scratch: {difference}")


def find_first_difference(members: int, path: Way) -> str | None:
    """Describe the first step with a different result. Return None if there is none."""
    cluster = _Cluster(members)
    for position, (action, _) in enumerate(path, 1):
        for component, cause, step in action.taken:
            expected = step.state.state if isinstance(step.state, Member) else step.state
            sends = tuple([message.body.message for message in step.sends if isinstance(message.body, Delivered)])
            got = cluster.take(component + 1, cause)
            if got != (expected, sends):
                return f"step {position}: was {(expected, sends)}, now {got}"
    return None


def format_panic(error: Exception) -> str:
    """Format the exception that makes a node panic."""
    return f"{type(error).__name__}: {error}"


class _Cluster:
    """Nodes that share a loop and a disk, on which each has files of its own."""

    def __init__(self, members: int) -> None:
        self._members = members
        self._surroundings = FakeEnvironment()
        self._processes: dict[int, Process] = {}
        self._dead: dict[int, Panicked] = {}

    def take(self, number: int, cause: Event | Message) -> tuple[object, tuple[object, ...]]:
        """Take a step. Returns the state that it reaches, and the messages sent. A node that has panicked ignores it."""
        if number not in self._dead:
            try:
                self._prepare_step(number, cause)()
            except Exception as error:
                self._dead[number] = Panicked(number, format_panic(error))
        if number in self._dead:
            return self._dead[number], ()
        return self._processes[number].read(), self._processes[number].take_sent()

    def _prepare_step(self, number: int, cause: Event | Message) -> Callable[[], None]:
        if number not in self._processes:
            self._start(number)
        process = self._processes[number]
        if isinstance(cause, Message):
            assert isinstance(cause.body, Delivered)
            sender, message = cause.body
            return lambda: process.receive(sender, message.body)
        if cause.name == RESTART:
            return lambda: self._start(number)
        return lambda: process.fire_event(NodeEvent(cause.name, cause.argument))

    def _start(self, number: int) -> None:
        self._processes[number] = Process(number, self._members, self._surroundings)
        self._processes[number].start()
