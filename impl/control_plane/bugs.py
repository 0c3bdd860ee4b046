"""The documented bugs of all parts of a cluster together."""

from collections.abc import Collection, Iterable
from dataclasses import fields, replace
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.bugs import AS_RELEASED as SERVER_AS_RELEASED
from kubeproof.impl.apiserver.bugs import Bugs as ServerBugs
from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.cloud import Bugs as CloudBugs
from kubeproof.impl.cloud.bugs import AS_RELEASED as CLOUD_AS_RELEASED
from kubeproof.impl.controllers.bugs import AS_RELEASED as CONTROLLERS_AS_RELEASED
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.election.bugs import Bugs as ElectionBugs
from kubeproof.impl.etcd.bugs import Bugs as EtcdBugs
from kubeproof.impl.node import Bugs as NodeBugs
from kubeproof.impl.scheduler.bugs import AS_RELEASED as SCHEDULER_AS_RELEASED
from kubeproof.impl.scheduler.bugs import Bugs as SchedulerBugs
from kubeproof.impl.store.bugs import Bugs as StoreBugs


class Bugs(NamedTuple):
    """The switches of each part."""

    server: ServerBugs = ServerBugs()
    client: ClientBugs = ClientBugs()
    controllers: ControllerBugs = ControllerBugs()
    cloud: CloudBugs = CloudBugs()
    scheduler: SchedulerBugs = SchedulerBugs()
    node: NodeBugs = NodeBugs()
    election: ElectionBugs = ElectionBugs()
    etcd: EtcdBugs = EtcdBugs()
    store: StoreBugs = StoreBugs()


NO_BUGS = Bugs()
AS_RELEASED = Bugs(controllers=CONTROLLERS_AS_RELEASED, cloud=CLOUD_AS_RELEASED, scheduler=SCHEDULER_AS_RELEASED)
"""The bugs that the components of Kubernetes have (impl/release.py)."""

NAMES = tuple(field.name for part in NO_BUGS for field in fields(part))
"""The names of all switches."""
RELEASED_NAMES = tuple(
    field.name for part in (SERVER_AS_RELEASED, *AS_RELEASED) for field in fields(part) if getattr(part, field.name)
)
"""The names of those that the release has, also in its API server."""


def switched_on(names: Collection[str]) -> Bugs:
    """The bugs with these names."""
    parts: Iterable[Any] = NO_BUGS
    return Bugs(*[replace(part, **{field.name: True for field in fields(part) if field.name in names}) for part in parts])
