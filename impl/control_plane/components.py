"""The components of a control plane besides its API servers, and how each is started."""

from collections.abc import Collection, Iterable
from functools import partial
from typing import NamedTuple

from kubeproof.impl.client.controller import Controller
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Start
from kubeproof.impl.client.workers import PATIENCE, Patience
from kubeproof.impl.cloud import USER_AGENT, Cloud, Options, cloud_controllers
from kubeproof.impl.cloud.provisioner import provisioner
from kubeproof.impl.cloud.resources import Instance, Resources
from kubeproof.impl.control_plane.bugs import AS_RELEASED, Bugs
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER, get_flag_name
from kubeproof.impl.controllers import DEFAULT as DEFAULT_OPTIONS
from kubeproof.impl.controllers import Options as ControllerOptions
from kubeproof.impl.controllers import all_controllers, controllers
from kubeproof.impl.controllers.role_aggregation import ROLE_AGGREGATION
from kubeproof.impl.node.machine import POD_ADDRESSES, Machine
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler import SchedulerProcess
from kubeproof.impl.scheduler.configuration import DEFAULT, Configuration
from kubeproof.impl.scheduler.framework.plugin import Choose

SCHEDULER_PERIOD_S = 1.0
"""The scheduler looks at its queue so often."""


class Master(NamedTuple):
    """A component of a master. Only the one that holds the Lease of this name works; the others stand by."""

    lease: str
    start: Start
    period_s: float | None = None
    """It works so often, even if nothing changes."""


def machines(count: int) -> list[Machine]:
    """The machines of nodes: node-1, node-2 and so on."""
    return [Machine(f"node-{number}", number) for number in range(1, count + 1)]


def cloud_of(nodes: Iterable[Machine]) -> Cloud:
    """A cloud whose instances are these machines."""
    return Cloud(Resources(tuple(sorted(instance(each) for each in nodes))))


def instance(node: Machine) -> Instance:
    """The instance of a machine. A new machine with the same name has the same id, as in Google's cloud."""
    return Instance(node.name, f"kubeproof://{node.name}", address=node.address)


def master(
    cloud: Cloud,
    choose: Choose,
    configuration: Configuration = DEFAULT,
    bugs: Bugs = AS_RELEASED,
    options: ControllerOptions = DEFAULT_OPTIONS,
    patience: Patience = PATIENCE,
    *,
    is_complete: bool = False,
    has_rbac: bool = False,
    is_reversed: bool = False,
    without: Collection[str] = (),
    further: Iterable[Controller] = (),
    release: Release = DEFAULT_RELEASE,
) -> tuple[Master, ...]:
    """The components of a master. `choose` takes one of several nodes that are equally good for a pod.

    A complete master also has what simulated and explored clusters leave out: a provisioner, further controllers, and Events.
    With `is_reversed`, the controllers of each manager take their turns in the opposite order. `without` names controllers
    that run elsewhere, as `--controllers` does, and `further` ones run in the controller manager besides the usual ones.
    """
    in_cloud = cloud_controllers(cloud, Options(cluster_cidr=POD_ADDRESSES), bugs.cloud)
    of_cluster = (all_controllers if is_complete else controllers)(options, bugs.controllers) + tuple(further)
    if is_complete or has_rbac:
        of_cluster += (ROLE_AGGREGATION,)
    if is_complete:
        in_cloud += provisioner(cloud)
    of_cluster = tuple(controller for controller in of_cluster if get_flag_name(controller) not in without)
    in_cloud = tuple(controller for controller in in_cloud if get_flag_name(controller) not in without)
    if is_reversed:
        of_cluster, in_cloud = of_cluster[::-1], in_cloud[::-1]
    manager = partial(ControllerManager, bugs=bugs.client, patience=patience, release=release)
    return (
        Master(CONTROLLER_MANAGER, partial(manager, of_cluster)),
        Master(USER_AGENT, partial(manager, in_cloud, user_agent=USER_AGENT)),
        Master(
            SCHEDULER,
            partial(SchedulerProcess, choose, configuration=configuration.with_release(release), bugs=bugs.scheduler),
            SCHEDULER_PERIOD_S,
        ),
    )
