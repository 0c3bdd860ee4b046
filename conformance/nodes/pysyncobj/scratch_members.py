"""A cluster of live PySyncObj objects that follows a given schedule of events, to confirm a path that the explorer has found.

Unlike in exploration, no state is ever loaded into a member: it keeps running from step to step, and has a real journal file.
Messages are passed in memory, and only if their sender has really sent them. scratch.py compares the results with the explored
ones, and over_tcp_members.py replaces the transport by real sockets.
"""

import pickle
from collections.abc import Hashable
from pathlib import Path
from types import TracebackType

from kubeproof.conformance.nodes.cluster import BREAK, Delivered
from kubeproof.conformance.nodes.node import RESTART, Answer, Event, Observed, Sent
from kubeproof.conformance.nodes.pysyncobj import versions
from kubeproof.conformance.nodes.pysyncobj.node import PySyncObj, convert_sent
from kubeproof.conformance.nodes.pysyncobj.process import Local, Process, Settings, freeze_message
from kubeproof.conformance.nodes.pysyncobj.scratch import ReplayedStep, ScheduledStep


class NotDelivered(Exception):
    """The schedule delivers a message that is not available."""


class Members:
    """All members of a cluster, with journals in a folder. Messages are passed directly between them."""

    def __init__(self, settings: Settings, folder: Path) -> None:
        self._settings = settings
        self._module = versions.load(settings.version)
        self._node = PySyncObj(*settings)
        self._journals = {number: folder / f"journal{number}" for number in range(1, settings.members + 1)}
        self._processes = {number: self._start(number) for number in self._journals}
        self._sent: dict[tuple[int, int, Hashable], bytes] = {}

    def __enter__(self) -> Members:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        for process in self._processes.values():
            process.destroy()

    def take(self, scheduled: ScheduledStep) -> ReplayedStep:
        """Run the next step of the schedule."""
        number, cause, receivers = scheduled
        between: list[Observed] = []
        try:
            if isinstance(cause, Delivered):
                self._receive(number, cause.sender, cause.message)
                between.append(self._node.observe(number, self._read_state(number)))
                self._processes[number].tick()
            elif cause.name == BREAK:
                assert isinstance(cause.argument, int)
                self._break(number, cause.argument)
                return ReplayedStep(None)
            elif cause.name == RESTART:
                self._restart(number)
            else:
                self._fire_event(number, cause)
        except Exception as error:
            return ReplayedStep(None, f"{type(error).__name__}: {error}")
        return ReplayedStep(Answer(self._read_state(number), self._collect_sent(number, receivers), tuple(between)))

    # ---- starts and messages

    def _start(self, number: int) -> Process:
        return Process(self._module, self._settings, number, self._journals[number])

    def _restart(self, number: int) -> None:
        self._processes[number].destroy()
        self._processes[number] = self._start(number)
        self._processes[number].tick()

    def _break(self, one: int, other: int) -> None:
        """Break a connection. This needs no action: the schedule delivers none of the messages in flight."""

    def _fire_event(self, number: int, event: Event) -> None:
        self._node.happen(self._processes[number], number, event)

    def _receive(self, number: int, sender: int, message: Sent) -> None:
        """Deliver a message as it was sent."""
        if (sender, number, message.body) not in self._sent:
            raise NotDelivered(f"member {sender} has not sent this message")
        self._processes[number].receive(sender, pickle.loads(self._sent[sender, number, message.body]))

    def _collect_sent(self, number: int, receivers: tuple[int, ...]) -> tuple[Sent, ...]:  # noqa: ARG002 (over TCP they matter)
        posted = self._processes[number].posted
        self._processes[number].posted = []
        for to, message in posted:
            self._sent[number, to, freeze_message(message)] = pickle.dumps(message)
        return tuple([convert_sent(to, message) for to, message in posted])

    def _read_state(self, number: int) -> Local:
        """Read the state of a member, with the log that is on its disk."""
        journal = self._module.createJournal(str(self._journals[number]))
        try:
            return self._processes[number].read(journal.getRaftCommitIndex())._replace(log=tuple(journal[:]))
        finally:
            journal._destroy()
