"""Runs the reference's controllers, scheduler and kubelets in the same process as the API server of `kubeproof serve`.

They make it a whole cluster, in which a Deployment gets running pods. `assemble_control_plane` assembles the components.
`Components` drives them in the server's event loop: after each change, when a timer is due, and once a second. They call the
handler directly, without HTTP, and yield in between so that external clients are served.
"""

import asyncio
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import partial
from random import Random
from zoneinfo import ZoneInfo

from kubeproof.conformance.serve.handler import Handler
from kubeproof.conformance.systems.kubernetes.in_process.driver import Processes
from kubeproof.impl.client.process import Start
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.control_plane.components import cloud_of, machines, master
from kubeproof.impl.controllers import DEFAULT as CONTROLLER_OPTIONS
from kubeproof.impl.controllers.template_hash import Hashed, keep
from kubeproof.impl.node import Kubelet
from kubeproof.impl.node.machine import Machine
from kubeproof.impl.node.stand_in import Rule, StandIn
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.configuration import DEFAULT, Configuration

PERIOD_S = 1


def assemble_control_plane(
    nodes: int | Sequence[Machine],
    random: Random,
    configuration: Configuration = DEFAULT,
    without: Collection[str] = (),
    root_ca: str = CONTROLLER_OPTIONS.root_ca,
    rules: Sequence[Rule] = (),
    *,
    hashed: Hashed = keep,
    is_reversed: bool = False,
    cloud: Cloud | None = None,
    release: Release = DEFAULT_RELEASE,
) -> tuple[Start, ...]:
    """Return the starters of the controllers, the scheduler and a kubelet for each node. The nodes are instances of `cloud`.

    `without` names the components (by their leases) and single controllers that run elsewhere. `root_ca` has the certificates
    with which pods verify the API server. `rules` say how the containers of some images behave. With `is_reversed`, components
    and controllers take their turns in the opposite order.
    """
    node_machines = machines(nodes) if isinstance(nodes, int) else nodes
    for machine in node_machines:
        configure_machine(machine, rules, release)
    options = CONTROLLER_OPTIONS._replace(root_ca=root_ca, time_zones=ZoneInfo, hashed=hashed)
    cloud = cloud or cloud_of(node_machines)
    components = master(
        cloud,
        random.choice,
        configuration,
        options=options,
        is_complete=True,
        is_reversed=is_reversed,
        without=without,
        release=release,
    )
    starts = [component.start for component in components if component.lease not in without]
    starts += [partial(Kubelet, machine) for machine in node_machines]
    return tuple(reversed(starts) if is_reversed else starts)


def configure_machine(machine: Machine, rules: Sequence[Rule], release: Release) -> None:
    """Make a machine one of a served cluster."""
    machine.behaviours = StandIn(rules).behaviour
    machine.writes_events = True
    machine.kubelet_version = release.git_version


class Components(Processes):
    """Each component is a process of its own. `now` returns the time in seconds."""

    def __init__(self, components: Iterable[Start], handler: Handler, now: Callable[[], float]) -> None:
        self._handler = handler
        self._changed = asyncio.Event()
        super().__init__(lambda request: handler.handle(request)[1], now, self._changed.set)
        for number, start in enumerate(components):
            self.start(str(number), start)

    async def run(self) -> None:
        """Run until the task is cancelled. Requests of other clients are served in between."""
        loop = asyncio.get_running_loop()
        due = loop.time() + PERIOD_S
        while True:
            self._changed.clear()
            for _ in self.settle():
                await asyncio.sleep(0)
            try:
                async with asyncio.timeout_at(min(due, loop.time() + self._compute_idle_s())):
                    await self._changed.wait()
            except TimeoutError:
                if loop.time() < due:
                    continue
                due = loop.time() + PERIOD_S
                for _ in self.sync():
                    await asyncio.sleep(0)

    def _compute_idle_s(self) -> float:
        """Return the time until the next timer of a component."""
        return max(0.0, self.next_time() - self._now())

    def _take_turn(self, name: str) -> Iterator[None]:
        """Run a component. An error in one does not end the others (client-go, HandleCrash)."""
        try:
            yield from super()._take_turn(name)
        except Exception as error:
            self._handler.handle_crash(self._running[name].user_agent, error)
