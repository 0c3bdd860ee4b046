"""The clients' shared connection to a simulated etcd cluster.

Clients, watchers and the administrator use it to find a running member, and to send requests that are recorded for the history
checker. It also holds what they know together, such as the last compaction, and the violations that they notice themselves.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.systems.etcd.recording import Recording
from kubeproof.impl.control_plane.etcd import EtcdProcess
from kubeproof.impl.control_plane.store_port import StorePort
from kubeproof.impl.etcd.requests import Request, Response
from kubeproof.impl.sim.world import World
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import CompactionRequest

ResponseCallback = Callable[[Response | StoreError], object]


@dataclass(slots=True)
class Members:
    """The members, each with the port at which it serves clients."""

    world: World
    processes: Sequence[EtcdProcess]
    ports: Sequence[StorePort]
    recording: Recording
    compacted: int = 1
    """The revision of the last compaction: the first from which one can watch."""
    is_full: bool = False
    """Whether the administrator has observed the alarm NOSPACE, and has not disarmed it since."""
    checked: set[str] = field(default_factory=set)
    """The properties that a client has had the occasion to check."""
    broken: list[tuple[str, str]] = field(default_factory=list)
    """The violations that clients have observed but the trace cannot reveal, as pairs of a property and a reason."""

    def find_running(self, first: int) -> int | None:
        """Return the index of the next running member, round-robin from `first`, or None if all are down."""
        count = len(self.ports)
        for offset in range(count):
            index = (first + offset) % count
            if self.processes[index].is_running and self.ports[index].is_running:
                return index
        return None

    def send(self, index: int, request: Request, then: ResponseCallback) -> None:
        """Send a request to a member, record it with its response, and pass that to `then`."""
        port = self.ports[index]
        client = self.recording.invoke(port.name, request)

        def handle_response(response: Response | StoreError) -> None:
            self.recording.write_return(request, client, response)
            if isinstance(request, CompactionRequest) and not isinstance(response, StoreError):
                self.compacted = max(self.compacted, request.revision)
            then(response)

        port.ask(request, handle_response)
