"""Shows a state of the failover model: the control plane, what lags behind the store, and the nodes with their pods.

The picture differs from a real cluster in three ways. The model does not know on which machine a leader runs, so Leases are
drawn apart from the machines. A fault and the takeover after it are one step. And a failed pod that no controller needs
disappears, whereas Kubernetes keeps it.
"""

from collections import Counter
from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from kubeproof.conformance.interactive.views.parts import (
    Cache,
    Difference,
    Etcd,
    FailoverView,
    Lease,
    Machine,
    Node,
    Part,
    Pod,
    Process,
    Request,
    StoredObject,
)
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.reductions import reduce_for_budget
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import Task, select_relevant
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import list_running_containers, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS, OUTAGES, Item, Items
from kubeproof.conformance.systems.kubernetes.failover_model.states.roster import Roster
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import (
    BACKUP,
    FORMER,
    NETWORK,
    REPLICA,
    Delay,
    State,
    select_stored,
)
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.wording.labels import describe_requests
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import Names
from kubeproof.conformance.systems.kubernetes.failover_model.wording.narration import COLLECTIONS, name_role
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.pods import is_deleted, is_ready

_SPEC = ("replicas", "parallelism", "completions", "minAvailable", "maxUnavailable", "concurrencyPolicy")
_STATUS = ("succeeded", "failed")
"""The fields that the summary of an object has, if they are set."""


def make_failover_view(names: Names, state: State, capacity: int | None) -> FailoverView:
    """Return the view of a state that has these names, and whose nodes each have a capacity of so many pods."""
    names = names.include(state)
    others = [item for item in select_stored(state.items) if item.collection not in ("nodes", "pods")]
    pods = _list_pods(names, state.items)
    nodes = []
    for node in select_collection(state.items, "nodes"):
        nodes.append(_show_node(names, state.items, node, pods.pop(node.name, []), capacity))
    lagging = [(delay, holder) for delay, holder in names.holders if not delay.is_in_flight]
    return FailoverView(
        machines=_show_machines(names, state.past.roster),
        etcd=_show_roster(names, state.past.roster) if state.past.roster else _show_etcd(names),
        leases=[_show_lease(names, task) for task in faults.LEADERS.values()],
        objects=[
            StoredObject(name=_name_object(names, item), kind=item.value["kind"], summary=_summarize(names, item))
            for item in others
        ],
        caches=_number_repeats([_show_cache(names, state.items, *held) for held in lagging]),
        requests=_number_repeats([request for held in names.holders for request in _show_requests(names, *held)]),
        nodes=sorted(nodes, key=_order_by_name),
        # A finished pod whose node the search has forgotten is among them, too.
        unscheduled=sorted([pod for others in pods.values() for pod in others], key=_order_by_name),
    )


def _show_machines(names: Names, roster: Roster | None) -> list[Machine]:
    if roster is None or not roster.is_stacked:
        return [Machine(name=names.name_replica("cp", number), is_lost=number in names.lost) for number in range(names.masters)]
    machines = [
        Machine(
            name=names.name_replica("cp", names.number_machine(position)),
            is_lost=machine.status == "lost",
            is_stopped=machine.status == "stopped",
            is_backend=machine.is_backend,
            lacks_member=machine.status == "running" and not machine.votes,
        )
        for position, machine in enumerate(roster.machines)
    ]
    return sorted(machines, key=_order_by_name)


def _show_roster(names: Names, roster: Roster) -> Etcd:
    machines = {
        names.name_replica("etcd", names.number_machine(position)): machine for position, machine in enumerate(roster.machines)
    }
    members = {name: machine for name, machine in machines.items() if machine.role}
    return replace(
        _show_etcd(names),
        members=[names.name_replica("etcd", number) for number in range(len(machines))],
        lost=[name for name, member in members.items() if member.status == "lost"],
        leader="" if roster.leader is None else [*machines][roster.leader],
        learners=tuple(name for name, member in members.items() if member.role == "learner"),
        stopped=tuple(name for name, member in members.items() if member.status != "lost" and not member.runs_member),
        absent=tuple(name for name in machines if name not in members),
    )


def _show_etcd(names: Names) -> Etcd:
    lost = names.lost if names.etcd == faults.STACKED else ()
    return Etcd(
        name="etcd",
        topology=names.etcd,
        members=[names.name_replica("etcd", number) for number in range(names.masters)],
        lost=[names.name_replica("etcd", number) for number in lost],
        leader=names.name_replica("etcd", names.etcd_leader),
        elections=names.elections,
        restores=names.restores,
    )


def _show_lease(names: Names, task: Task) -> Lease:
    kind = task.process
    holder = names.name_process(task)
    former = {process for delay, process in names.holders if delay.holder == FORMER and delay.task.process == kind}
    if kind in names.paused:
        former.add(names.name_process(task, FORMER))
    believers = [holder, *sorted(former)]
    processes = []
    for number in range(names.masters):
        name = names.name_replica(kind, number)
        if name == holder:
            processes.append(Process(name=name, role="leader"))
        elif name in believers:
            processes.append(Process(name=name, role="paused"))
        else:
            processes.append(Process(name=name, role="lost" if name in names.lost_processes else "standby"))
    return Lease(name=kind, holder=holder, believers=believers, processes=processes)


def _show_cache(names: Names, items: Items, delay: Delay, process: str) -> Cache:
    if delay.holder == BACKUP:
        objects = _compare(names, delay.items, select_stored(items))
        return Cache(name="the latest backup", kind="backup", holder=BACKUP, controller="", collection="", objects=objects)
    holder = "an API server" if delay.holder == REPLICA else process
    controller = name_role(delay.task)
    collection = COLLECTIONS[delay.collection]
    return Cache(
        name=f"{collection} of {delay.task.name} in {holder}",
        kind="apiserver" if delay.holder == REPLICA else "informer",
        holder=holder,
        controller=controller,
        collection=collection,
        objects=_compare(names, delay.items, select_relevant(items, delay.task, delay.collection)),
    )


def _is_current(cached: Item, stored: Item) -> bool:
    return cached is stored or (stored.collection == "pods" and cached is reduce_for_budget(stored))


def _compare(names: Names, cached: Items, stored: Items) -> list[Difference]:
    old = {item.key: item for item in cached}
    new = {item.key: item for item in stored}
    differences = []
    for key, item in (old | new).items():
        in_cache = _summarize(names, old[key]) if key in old else None
        in_store = _summarize(names, new[key]) if key in new else None
        is_stale = key not in old or key not in new or not _is_current(old[key], new[key])
        if is_stale and in_cache == in_store:
            in_cache = f"{in_cache} ({'an older version' if old[key].uid == new[key].uid else 'an earlier pod of this name'})"
        differences.append(Difference(name=_name_object(names, item), cached=in_cache, stored=in_store, is_stale=is_stale))
    return sorted(differences, key=_order_by_name)


def _show_requests(names: Names, delay: Delay, sender: str) -> Iterator[Request]:
    if not delay.is_in_flight:
        return
    controller = names.replace_tokens(name_role(delay.task))
    for summary in map(names.replace_tokens, describe_requests(names, delay)):
        is_sent = delay.holder == NETWORK
        yield Request(name=f"{sender}: {summary}", sender=sender, controller=controller, summary=summary, is_sent=is_sent)


def _show_node(names: Names, items: Items, node: Item, pods: list[Pod], capacity: int | None) -> Node:
    return Node(
        name=names.name_token(node.name),
        capacity=capacity,
        is_ready=fields.has(node.value, "Ready"),
        is_connected=all(outage.name != node.name for outage in select_collection(items, OUTAGES)),
        taints=[f"{taint['key']}:{taint['effect']}" for taint in node.value.get("spec", {}).get("taints") or ()],
        pods=_number_repeats(sorted(pods, key=_order_by_name)),
    )


def _list_pods(names: Names, items: Items) -> dict[str, list[Pod]]:
    """Return the stored pods, and the containers that run without one, by the token of their node."""
    running = {(containers.uid, containers.node): containers for containers in list_running_containers(items)}
    pods: dict[str, list[Pod]] = {}
    for item in select_collection(items, "pods"):
        pod = Pod(
            name=names.replace_tokens(item.name),
            status=_format_status(item.value),
            owner=item.owner.replace(":", " ", 1),
            image=fields.image(item.value),
            is_ready=is_ready(item.value),
            is_running=running.pop((item.uid, item.node), None) is not None,
        )
        pods.setdefault(item.node, []).append(pod)
    for item in running.values():
        name = names.replace_tokens(item.name)
        stray = Pod(name=name, status="", owner="", image=fields.image(item.value), is_ready=False, is_running=True)
        pods.setdefault(item.node, []).append(stray)
    return pods


def _format_status(pod: Object) -> str:
    status = pod["status"]
    if is_deleted(pod):
        return "Terminating"
    return str(status.get("reason") or {"Succeeded": "Completed"}.get(status["phase"], status["phase"]))


def _name_object(names: Names, item: Item) -> str:
    return f"{item.value['kind']} {names.replace_tokens(item.name)}"


def _summarize(names: Names, item: Item) -> str:
    return names.replace_tokens(", ".join(_list_facts(item)) or "exists")


def _list_facts(item: Item) -> Iterator[str]:
    value = item.value
    spec = value.get("spec") or {}
    status = value.get("status") or {}
    if item.collection == "pods":
        yield f"{_format_status(value)} on {item.node}" if item.node else _format_status(value)
        if is_ready(value):
            yield "ready"
        return
    if item.collection == "nodes":
        yield "ready" if fields.has(value, "Ready") else "not ready"
        return
    if is_deleted(value):
        yield "being deleted"
    yield from (f"{name} {spec[name]}" for name in _SPEC if name in spec)
    if "template" in spec:
        yield f"image {fields.image(spec['template'])}"
    if item.collection == "replicasets" and item.owner:
        yield f"available {status.get('availableReplicas', 0)}"
    yield from (f"{name} {status[name]}" for name in _STATUS if name in status)
    if item.collection == BUDGETS:  # A state omits counts of 0, which are what refuses an eviction.
        yield from (f"{name} {status.get(name, 0)}" for name in ("currentHealthy", "disruptionsAllowed"))
    for outcome, uids in status.get("uncountedTerminatedPods", {}).items():
        yield f"uncounted {outcome} {len(uids)}"
    yield from (condition["type"] for condition in status.get("conditions", ()) if condition["status"] == "True")
    if item.collection == "cronjobs":
        yield f"active [{', '.join(job['name'] for job in status.get('active', ()))}]"
    for owner in value["metadata"].get("ownerReferences", ()):
        yield f"owned by {owner['kind']} {owner['name']}"


def _number_repeats[Named: Part](parts: Iterable[Named]) -> list[Named]:
    """Return the parts with a number after each name that has occurred before."""
    seen = Counter[str]()
    numbered = []
    for part in parts:
        seen[part.name] += 1
        numbered.append(part if seen[part.name] == 1 else replace(part, name=f"{part.name} ({seen[part.name]})"))
    return numbered


def _order_by_name(part: Part) -> tuple[int, str]:
    """Sort web-9 before web-10."""
    return len(part.name), part.name
