"""A second, more literal model of a ReplicaSet during a failover, which serves to cross-check the main one.

The model in `system` is fast because it abstracts from the memory of each process. This one keeps the informers, work queues
and caches of every controller manager and scheduler, and delivers every watch event. It is far slower. Tests use it as the
oracle of the fast model, and `kubeproof explore failover` uses it for the option `every_order` and for bugs in caches.
It is also the default for the simplest settings without a `workload` (see `system.model`).

Its only faults are `crash`, `pause` and `partition`. It has no kubelets, no timers and no bound on delays, and checks only
`no_lost_pod`.
"""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from kubeproof.conformance.explore.system import Event, Model, Property, Recoverable, Symmetry
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import PREVENTIONS
from kubeproof.conformance.systems.kubernetes.model.api import Api, Sent, Stored, View
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs
from kubeproof.conformance.systems.kubernetes.model.clusters.controllers import REPLICA_SET
from kubeproof.conformance.systems.kubernetes.model.clusters.scheduler import is_within_capacity
from kubeproof.conformance.systems.kubernetes.model.lazy_delivery import LazyDelivery
from kubeproof.conformance.systems.kubernetes.model.leadership import LEASES, Leading, Leases
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.model import CHAIN_MAX, describe, set_release
from kubeproof.conformance.systems.kubernetes.model.narration import narrate
from kubeproof.conformance.systems.kubernetes.model.normalization import drop_stale_status
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT, LABELS, create_node, create_object
from kubeproof.conformance.systems.kubernetes.model.programs import API, LAG, LATE, Component, Program, Programs, Suspended
from kubeproof.conformance.systems.kubernetes.model.scheduling import SchedulerProgram, Scheduling
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.client.bugs import Bugs as ClientBugs
from kubeproof.impl.client.requests import PODS, REPLICA_SETS
from kubeproof.impl.controllers.bugs import Bugs as ControllerBugs
from kubeproof.impl.controllers.replica_set import replica_set
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.scheduler.bugs import Bugs as SchedulerBugs

POD = {
    "metadata": {"labels": LABELS},
    "spec": {
        "containers": [{"name": "c", "image": "app", "resources": {"requests": {"cpu": "1"}}}],
        "terminationGracePeriodSeconds": 0,
        "tolerations": [{"operator": "Exists"}],
    },
}


def model(
    masters: int,
    nodes: int,
    replicas: int,
    faults: int,
    deletions: int,
    scalings: int,
    lag: int,
    fault: str,
    *,
    symmetry: bool,
    every_order: bool,
    bugs: Sequence[str],
    release: Release = DEFAULT_RELEASE,
) -> Model:
    """Build the model. Control-plane nodes suffer `fault` up to `faults` times, while users delete pods and scale.

    A component may lag by up to `lag` changes of a kind; further writes wait until it catches up. With `every_order`, it
    observes each change in a separate step. Otherwise see `lazy_delivery`.
    """
    template = {"selector": {"matchLabels": LABELS}, "template": POD, "replicas": replicas}
    setup = (
        ACCOUNT,
        *[create_node(f"node-{number}") for number in range(nodes)],
        create_object(REPLICA_SETS, "web", spec=template),
    )
    programs: dict[str, Program] = {LEASES: Leases(2, pauses=fault == "pause")}
    injected = Bugs(bugs, release=release)
    controllers = (replica_set(injected.apply_to(ControllerBugs())),)
    manager = Manager(lambda _: controllers, injected.apply_to(ClientBugs()), lag=lag, is_normalized=True)
    scheduler = SchedulerProgram(
        injected.apply_to(SchedulerBugs()), lag=lag, choices=nodes, ticks=False, is_normalized=True, waits=False
    )
    for master in range(masters):
        for lock, (name, component) in enumerate({"manager": manager, "scheduler": scheduler}.items()):
            program = component if every_order else LazyDelivery(component, drop_stale_status)
            may_crash = fault in ("crash", "partition")
            programs[f"{name} {master}"] = Leading(set_release(program, release), f"{name} {master}", lock, may_crash=may_crash)

    def generate_operations(view: View) -> Iterator[tuple[Event, Sent]]:
        if deletions:
            for pod in view.all("pods"):
                yield Event("delete pod", costs="deletions"), send("DELETE", PODS.path(DEFAULT, pod["metadata"]["name"]))
        if scalings:
            for count in (replicas - 1, replicas + 1):
                yield Event("scale", costs="scalings"), send("PATCH", REPLICA_SET, {"spec": {"replicas": count}})

    watches = {name: program.paths for name, program in programs.items()}
    server = Api(setup, watches, is_normalized=True, operations=generate_operations, release=release)
    budgets = {"crashes": 0, "pauses": 0, "deletions": deletions, "scalings": scalings, LATE: 1 if fault == "partition" else 0}
    budgets["pauses" if fault == "pause" else "crashes"] = faults if fault != "none" else 0
    system = Programs({API: server, **programs}, has_late_writes=fault == "partition")
    return Model(
        system,
        system.names,
        messages_max=0,
        chain_max=CHAIN_MAX,
        budgets=budgets,
        symmetry=_define_symmetry(masters) if symmetry else None,
        observable=tuple(_define_hazards(server, replicas)),
        recoverable=(_define_recovery(server, tuple(budgets)),),
        describe=describe,
        narrate=partial(narrate, system),
        preventions=PREVENTIONS,
        bounds={LAG: lag},
        faults=("crashes", "pauses", LATE),
        set_by={"pauses" if fault == "pause" else "crashes": "faults"},
    )


def _define_hazards(server: Api, replicas: int) -> Iterator[Property]:
    def has_no_surplus(state: Any) -> bool:
        if not isinstance(state, Stored):
            return True
        view = View(server, state)
        wanted: int = view.all("replicasets")[0]["spec"]["replicas"]
        return len(view.all("pods")) <= max(replicas, wanted)

    def has_no_overcommit(state: Any) -> bool:
        return not isinstance(state, Stored) or is_within_capacity(View(server, state), None)

    def has_one_leader(one: Any, other: Any) -> bool:
        one, other = (each.before if isinstance(each, Suspended) else each for each in (one, other))
        return not (_is_active(one) and _is_active(other) and type(one) is type(other))

    yield Property("more_pods", "There are more pods than were ever requested.", has_no_surplus)
    yield Property("two_leaders", "Two schedulers or controller managers both act as leader.", has_one_leader, 2)
    yield Property("overcommitted_node", "A node has more pods than it has capacity for.", has_no_overcommit)


def _is_active(state: Any) -> bool:
    return isinstance(state, Scheduling) or (isinstance(state, Managing) and state.workers is not None)


def _define_recovery(server: Api, without: tuple[str, ...]) -> Recoverable:
    def are_all_bound(*states: Any) -> bool:
        view = View(server, states[0])
        pods = view.all("pods")
        return len(pods) == view.all("replicasets")[0]["spec"]["replicas"] and all(pod["spec"].get("nodeName") for pod in pods)

    return Recoverable(
        "no_lost_pod", "All replicas can get a node again, without further faults.", are_all_bound, without=without
    )


def _define_symmetry(masters: int) -> Symmetry:
    """Return the symmetry of the control-plane nodes, which are interchangeable together with their components."""
    # Components 0 and 1 are the API server and the Leases. Then each node has a manager and a scheduler.
    blocks = tuple([(2 + 2 * master, 3 + 2 * master) for master in range(masters)])

    def rename(value: Any, numbers: tuple[int, ...]) -> Any:
        masters = {old: (numbers[block[0]] - 2) // 2 for old, block in enumerate(blocks)}
        names = {f"{name} {old}": f"{name} {new}" for old, new in masters.items() for name in ("manager", "scheduler")}
        return _permute(value, numbers, names)

    return Symmetry((blocks,), rename)


def _permute(value: Any, numbers: tuple[int, ...], names: Mapping[str, str]) -> Any:
    """Permute the control-plane nodes in a state or message. Only Leases and their requests name them."""
    if isinstance(value, Component):
        return Component(numbers[value])
    if isinstance(value, str):
        return names.get(value, value)
    if isinstance(value, Managing | Scheduling | Stored | Sent):
        return value
    if isinstance(value, tuple):
        parts = [_permute(part, numbers, names) for part in value]
        return type(value)(*parts) if hasattr(value, "_fields") else tuple(parts)
    return value
