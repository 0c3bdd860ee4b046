"""The members of a simulated cluster, as those who use it reach them."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.systems.etcd.recording import Recording
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.store_port import StorePort
from kubeproof.impl.etcd.requests import Request, Response
from kubeproof.impl.sim.world import World
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import CompactionRequest

Then = Callable[[Response | StoreError], object]


@dataclass(slots=True)
class Members:
    """The members, each with the port at which it answers."""

    world: World
    processes: Sequence[EtcdProcess]
    ports: Sequence[StorePort]
    recording: Recording
    compacted: int = 1
    """The revision of the last compaction: the first from which one can watch."""
    is_full: bool = False
    """Whether the operator has seen the alarm NOSPACE, and has not disarmed it since."""
    checked: set[str] = field(default_factory=set)
    """The properties that a client has had the occasion to check."""
    broken: list[tuple[str, str]] = field(default_factory=list)
    """The properties that the recording cannot show, but its clients have seen violated, with the reason."""

    def running(self, first: int) -> int | None:
        """The number of the next member that runs, beginning with the first one, if there is any."""
        count = len(self.ports)
        order = (each % count for each in range(first, first + count))
        return next((each for each in order if self.processes[each].is_running and self.ports[each].is_running), None)

    def ask(self, place: int, request: Request, then: Then) -> None:
        """Send a request to a member, and record it."""
        port = self.ports[place]
        client = self.recording.invoke(port.name, request)

        def answered(answer: Response | StoreError) -> None:
            self.recording.returned(request, client, answer)
            if isinstance(request, CompactionRequest) and not isinstance(answer, StoreError):
                self.compacted = max(self.compacted, request.revision)
            then(answer)

        port.ask(request, answered)
