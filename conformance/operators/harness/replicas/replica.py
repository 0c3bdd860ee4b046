"""The state that the harness keeps for one replica, that is, one start of the operator under test.

Each standby, and each restart in a test, is a new replica (launcher.py). This class ties its processes to its API endpoint, and
tracks what it has observed. It also has the switches by which faults distort its view of the cluster: stalled watches (`held`),
stale lists (`stale`) and expired watches (`compacted`).
"""

import re
import signal
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Literal

from kubeproof.conformance.operators.harness.control_plane.endpoint import Endpoint, Stream
from kubeproof.conformance.operators.harness.control_plane.in_process import InProcess
from kubeproof.conformance.operators.harness.sandbox.environment import Launch, name_host
from kubeproof.conformance.operators.harness.sandbox.pod import Host
from kubeproof.conformance.operators.harness.sandbox.process import ProcessTree
from kubeproof.conformance.operators.harness.sandbox.routes import Target
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.watch import Event

ALL = "*"
# The milestones of a replica's start, in addition to the resources that it watches.
CONNECTED = "(reads objects)"
LEADS = "(leads)"
CAMPAIGNS = "(requests the lock)"
SERVES_WEBHOOKS = "(serves webhooks)"
EPHEMERAL_MIN = 32768
"""A port from here on was chosen by the system: Linux starts here, macOS at 49152."""


@dataclass(eq=False)
class Replica:
    """Replicas are numbered from 1 in the order of their start."""

    number: int
    launch: Launch
    host: Host
    endpoint: Endpoint
    process: ProcessTree | InProcess
    pod: int = 1
    """The number of its pod, which a restart keeps."""
    role: Literal["leader", "standby", "former", "peer"] = "standby"
    """What the test has appointed it to be. It is `former` from the loss of its lock until it must have stepped down.

    Without an election, a `peer` is as active as the leader.
    """
    is_older: bool = False
    """Whether it runs the version before an upgrade."""
    milestones: set[str] = field(default_factory=set)
    uids: set[str] = field(default_factory=set)
    """The UIDs of the objects that it was sent."""
    observed: int = 0
    """The number of the test's writes that it has certainly observed, and has had the time to act on."""
    held: set[str] = field(default_factory=set)
    """The resources whose watches are stalled, or ALL."""
    stale: dict[str, int] = field(default_factory=dict)
    """The revision at which a resource is listed if the request allows any."""
    compacted: int = 0
    """Watches from an older revision end with 410."""
    stubs: Mapping[Target, ProcessTree] = field(default_factory=dict)
    """The running stubs of the test, for whose responses it may wait."""
    webhook_port: int | None = None
    is_paused: bool = False
    is_killed: bool = False
    is_stopping: bool = False
    """Whether it has got SIGTERM."""
    is_waiting: bool = False
    """Whether it has finished its start, or has stepped down, and has not acquired a lock since."""
    may_exit: bool = False
    """Whether the test has cut it off from the lock or has failed its write of that, and it has not been leader since."""
    is_ready: bool = True
    """Whether a Service leads to it."""

    @property
    def host_name(self) -> str:
        """The name of its pod."""
        return name_host(self.pod)

    @property
    def pod_name(self) -> str:
        """The name under which it looks for its Pod. POD_NAME is the convention of the Operator SDK."""
        return self.launch.environment.get("POD_NAME") or self.host_name

    @property
    def is_running(self) -> bool:
        """Whether it is neither paused nor killed."""
        return not (self.is_paused or self.is_killed)

    @property
    def processes(self) -> list[ProcessTree | InProcess]:
        """All that must sleep for it to be idle."""
        return [self.process, *self.stubs.values()]

    def is_named_in(self, name: str) -> bool:
        """Whether the name of an object has that of its pod. `operator-2` is not in `operator-25`, nor in `operator-2b7f`."""
        return re.search(rf"{re.escape(self.host_name)}(?![0-9a-z])", name) is not None

    def is_held(self, stream: Stream) -> bool:
        """Whether a watch is stalled."""
        return ALL in self.held or stream.resource in self.held

    def observe(self, body: object) -> None:
        """Note the uids in an object or a list that the replica is sent."""
        if isinstance(body, dict):
            items: list[Object] = body["items"] if isinstance(body.get("items"), list) else [body]
            self.uids.update(item.get("metadata", {}).get("uid", "") for item in items if isinstance(item, dict))

    def send(self, stream: Stream, event: Event) -> None:
        """Deliver an event."""
        self.observe(event.object)
        stream.send(event)

    def find_shared_listeners(self) -> set[tuple[str, int]]:
        """Return the addresses and ports on which it listens in the network of this machine."""
        return set() if self.host.has_own_network else self.process.find_listeners()

    def select_fixed_ports(self, listeners: Iterable[tuple[str, int]]) -> tuple[int, ...]:
        """Return the ports of its listeners that another replica would need, too."""
        return tuple(sorted({port for _, port in listeners if port < EPHEMERAL_MIN} - self.launch.ports))

    def pause(self) -> None:
        """Stop all its processes, as a frozen machine does."""
        self.is_paused = True
        self.held = {ALL}
        self.process.signal(signal.SIGSTOP)

    def resume(self) -> None:
        """Resume its processes. Its watches remain stalled."""
        self.is_paused = False
        self.process.signal(signal.SIGCONT)

    def terminate(self) -> None:
        """Start a clean shutdown, as a kubelet does when the pod is deleted."""
        self.is_stopping = True
        self.process.signal(signal.SIGTERM)

    def kill(self) -> None:
        """End its processes and connections."""
        self.is_killed = True
        self.process.kill()
        self.endpoint.close()
        self.host.close()
