"""Describes the steps of a failover counterexample in English.

A step reads like "scheduler-1 crashes; its Lease expires, and scheduler-2 becomes leader". It depends on the steps before it
only through the `names`. Each step also gets a machine-readable form (`transcript`). `labels` has shorter words for the steps
that could come next.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence

from msgspec.structs import replace

from kubeproof.conformance.explore.system import Action, Event, Local, Narrated
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.failover_model.checks import work_queue
from kubeproof.conformance.systems.kubernetes.failover_model.checks.history import BUDGET_EXCEEDED, count_healthy_pods
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import (
    CLAIM_PROTECTION,
    COLLECTORS,
    POD_COLLECTOR,
)
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import EVICTION_PATH, rebuild_request
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import (
    EVICTION,
    KUBELET,
    MANAGER,
    NO_RESPONSE,
    NODE_MONITOR,
    RELEASE,
    SCHEDULER,
    USER,
    Task,
)
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import list_running_containers, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS, CLAIMS, QUOTAS, Items
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP, NETWORK, REPLICA, Delay, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults, steps
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Change, Effect, Exchange
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.maintenance import describe_change, list_consequences
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS, Names
from kubeproof.conformance.systems.kubernetes.failover_model.wording.transcript import transcribe_move
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.sentences import Clause, Target, compose_sentence
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.pods import has_ended, is_deleted

FORCE_DELETE = "force delete pod"
"""The name of a move of `unbounded`."""
_KINDS = {
    "replicasets": "ReplicaSet",
    "deployments": "Deployment",
    "statefulsets": "StatefulSet",
    "daemonsets": "DaemonSet",
    "jobs": "Job",
    "cronjobs": "CronJob",
    BUDGETS: "PodDisruptionBudget",
    QUOTAS: "ResourceQuota",
    "services": "Service",
}
_CASCADES = {"orphan": "orphan", "foregroundDeletion": "foreground"}
"""The values of kubectl's --cascade, by the finalizers that they add."""
_CONTROLLERS = _KINDS | {
    NODE_MONITOR: NODE_MONITOR,
    EVICTION: EVICTION,
    RELEASE: "Job",
    CLAIM_PROTECTION: "PVC protection",
    "services": "EndpointSlice",
}
COLLECTIONS = {name: f"{kind}s" for name, kind in _KINDS.items()} | {
    "pods": "pods",
    "controllerrevisions": "ControllerRevisions",
    "endpointslices": "EndpointSlices",
    CLAIMS: "PersistentVolumeClaims",
}


def narrate(
    get_move: Callable[[State, Event], Move], names: Names, path: Sequence[tuple[tuple[Local, ...], Action]]
) -> list[Narrated]:
    """Describe each step of a path, which starts with these names. Its `actor` and `args` are for the Run, and keep them."""
    narrated: list[Narrated] = []
    shown = replace(names, first_number=1)
    for (state,), action in path:
        event = action.taken[0].cause
        assert isinstance(state, State)
        assert isinstance(event, Event)
        move = get_move(state, event)
        recorded = narrate_move(names, state, move)
        args = transcribe_move(names, state, move, not narrated) | {"sentence": recorded.sentence}
        step = narrate_move(shown, state, move)._replace(actor=recorded.actor, args=args)
        if _is_key_move(state, move) or len(narrated) == len(path) - 1:
            conflict = step.conflict if move.task.kind == KUBELET else ""
            step = step._replace(gist=conflict or _shorten_move(shown, state, move) or step.sentence)
        if move.name == faults.PAUSE != move.fault:
            step = step._replace(cause="a leader that is cut off")
        elif move.loss:
            step = step._replace(cause=move.loss.name, client=move.loss.client)
        narrated.append(step._replace(fault=faults.NODE if move.name == steps.DISCONNECT else move.fault or ""))
        names = names.follow(state, move)
        shown = shown.follow(state, move)
    return narrated


def _is_key_move(state: State, move: Move) -> bool:
    """Whether a move is a fault, a user's action, a delay, or a step of a component that has one."""
    if move.fault or move.name == steps.DISCONNECT or move.task.process == USER:
        return True
    if move.begun is not None and move.begun.holder != BACKUP:
        return True
    return any(delay.task.kind == move.task.kind and delay.holder != BACKUP for delay in state.delays)


def _shorten_move(names: Names, state: State, move: Move) -> str:
    """Return the sentence of a move without what the kind of its fault implies, or nothing if all of it is needed."""
    if move.change or move.effect is None or move.observed or move.after.past.idle:
        return ""
    loses_response = move.name in (faults.API_SERVER, faults.ETCD_LEADER)
    if move.begun and move.begun.is_in_flight and not loses_response:
        return ""
    names = names.include(state, move)
    writes = list_clauses(move.task.kind, move.effect)
    text = ""
    if move.name == faults.RESTORE and (undone := _list_rollbacks(move.effect.outside)):
        text = compose_sentence("the restore", undone)
        if move.fault == faults.MACHINE:
            text = f"{describe_quorum_loss(names, state, move)}; {text}"
    elif move.name == faults.PAUSE and not writes:
        fault = "is cut off, and stays active" if move.fault != faults.PAUSE else "is paused"
        text = f"{names.name_process(move.task)} {fault} until {names.name_successor(move)} takes over; nothing fences it"
    elif loses_response and writes:
        text = compose_sentence(name_role(move.task), writes)
    elif move.name == steps.STALE and writes and not state.past.former:
        text = compose_sentence(f"{name_role(move.task)}, with a stale cache,", writes)
    return names.replace_tokens(text)


def narrate_move(names: Names, state: State, move: Move) -> Narrated:
    """Describe one move, given the names in the state before it."""
    during = names.include(state, move)
    actor, text = describe_move(during, state, move)
    if move.change:
        text = "; ".join([text, *list_consequences(during, state, move)])
    if move.name == FORCE_DELETE:
        text += "; its containers may run on"
    if BUDGET_EXCEEDED in move.after.marks:
        text += f"; {_explain_eviction(state)}"
    if move.observed:
        pods = format_count(move.observed, "earlier creation")
        text += f"; its watch still lags, but delivers {pods}, which it takes for what it expects"
    if move.begun is not None and not move.begun.is_in_flight:
        text += f"; {_describe_lag(during, move.begun)}"
    if (idle := move.after.past.idle) and not state.past.idle:
        text += f"; no event requeues {_KINDS[idle.kind]} {idle.name}"
    text += "".join([f"; then {_describe_removal(removal)}" for removal in move.removals])
    conflict = _describe_duplicates(move.after)
    return Narrated(actor, during.replace_tokens(text), conflict and names.follow(state, move).replace_tokens(conflict))


def describe(state: State) -> str:
    """Return how many pods there are in each phase."""
    pods = [item.value for item in state.items if item.collection == "pods"]
    phases = Counter(["Terminating" if is_deleted(pod) else pod["status"]["phase"] for pod in pods])
    return "pods: " + (", ".join(f"{number} {phase}" for phase, number in sorted(phases.items())) or "none")


def describe_move(names: Names, state: State, move: Move) -> tuple[str, str]:
    """Return the actor of a move, and the main part of its sentence."""
    if move.change:
        return describe_change(names, state, move)
    assert move.effect is not None
    process = names.name_mover(move)
    subject = name_actor(move.task, process)
    writes = list_clauses(move.task.kind, move.effect)
    action = compose_sentence(subject, writes)
    match move.name:
        case steps.BEGIN:
            assert move.begun is not None
            opening = f"{action}, and" if writes else subject
            return process, f"{opening} is about to {describe_unsent(move.begun.items)}"
        case steps.ARRIVE if move.holder == NETWORK:
            return "apiserver", compose_sentence(f"a delayed request of {name_role(move.task)}", writes)
        case steps.ARRIVE:
            return process, compose_sentence(f"{subject} resumes and", writes)
        case steps.STALE:
            assert move.ended is not None
            return process, compose_sentence(f"{subject}, with a stale cache of {COLLECTIONS[move.ended.collection]},", writes)
        case steps.CATCH_UP if move.holder == BACKUP:
            return "etcd", "an administrator takes a new backup of etcd"
        case steps.CATCH_UP if move.holder == REPLICA:
            return "apiserver", "the API server that lags catches up"
        case steps.CATCH_UP:
            return process, f"the cache of {subject} catches up"
        case steps.TICK:
            return "clock", f"the next scheduled time of CronJob {names.workload} comes"
        case work_queue.RESYNC:
            return process, f"the informers of {process} resync, as they do every 12 to 24 hours"
        case steps.EXIT:
            return process, f"{process} fails to renew its Lease, and exits"
        case steps.DISCONNECT | steps.RECONNECT:
            ((before, after),) = move.effect.outside
            node = (after or before).name  # type: ignore[union-attr]
            verb = "loses" if after else "regains"
            return names.name_process(Task(KUBELET, node=node)), f"the kubelet on {node} {verb} its connection to the API servers"
        case name if name == FORCE_DELETE:
            (exchange,) = move.effect.exchanges
            assert exchange.before is not None
            return process, f"a user deletes pod {exchange.before.name} with --force"
        case name if name in TAKEOVERS:
            text = (f"{action}; then " if writes else "") + _describe_takeover(names, move)
            if move.begun is not None:
                unsent = describe_unsent(move.begun.items)
                successor = names.name_successor(move)
                text += f"; {successor} lists from an API server that lacks that binding, and is about to {unsent}"
            return process, text
        case faults.API_SERVER | faults.ETCD_LEADER:
            return _describe_lost_response(names, move, action if writes else "", state)
        case faults.STOP:
            assert move.loss is not None
            return "apiserver", f"{move.loss.cause}; {move.loss.effect}"
        case faults.RESTORE:
            return "etcd", f"{describe_quorum_loss(names, state, move)}; {_describe_restore(move.effect.outside)}"
    return process, action


def describe_quorum_loss(names: Names, state: State, move: Move) -> str:
    """Return why etcd has to be restored."""
    if move.loss:
        return f"{move.loss.cause}; {move.loss.effect}"
    if state.past.roster and state.past.roster.leader is None:
        return "etcd has no quorum"
    if move.fault != faults.MACHINE:
        return "etcd loses its quorum"
    # The machines are interchangeable, so they have no names.
    lost = state.past.lost_machines + 1
    one_of = f"{'one' if lost == 1 else 'another'} of the {names.masters} control-plane nodes"
    machine = "the only control-plane node" if names.masters == 1 else one_of
    left = f"{names.masters - lost} of {format_count(names.masters, 'member')}"
    return f"{machine} is lost with its member of etcd; with {left}, etcd loses its quorum"


def _describe_takeover(names: Names, move: Move) -> str:
    old = names.name_process(move.task)
    new = names.name_successor(move)
    if move.name == faults.REPLACE:
        return f"the last control-plane node is lost with {old}; no API server responds until an administrator replaces it"
    if move.name == faults.PAUSE != move.fault:
        return f"{old} is cut off from the API servers; its Lease expires, and {new} becomes leader before {old} steps down"
    cause = {
        faults.CRASH: f"{old} crashes",
        faults.PAUSE: f"{old} is paused",
        faults.PARTITION: f"{old} is cut off from the API servers and exits",
        faults.MACHINE: f"the control-plane node of {old} is lost",
    }[move.name]
    text = f"{cause}; its Lease expires, and {'it restarts as' if new == old else f'{new} becomes'} leader"
    return f"{text}; {old} can resume at any time, and still acts as leader" if move.name == faults.PAUSE else text


def _describe_lost_response(names: Names, move: Move, action: str, state: State) -> tuple[str, str]:
    actor = "apiserver"
    cause = "an API server is lost, and its clients reconnect to one that may lag"
    if move.name == faults.ETCD_LEADER:
        actor = "etcd"
        cause = "etcd elects a new leader"
    elif move.after.past.lost_machines > state.past.lost_machines:
        member = " and its member of etcd" if names.etcd == faults.STACKED else ""
        cause = f"a control-plane node is lost with its API server{member}"
    clauses = [cause]
    if action:
        clauses.append(f"meanwhile {action}")
    if move.begun is not None and move.begun.is_in_flight:
        clauses.append("that request is still in flight")
    return actor, "; ".join(clauses)


def _explain_eviction(state: State) -> str:
    """Return why the API server allows an eviction that exceeds the budget: it reads the budget's status, and counts no pods."""
    (budget,) = select_collection(state.items, BUDGETS)
    status = budget.value["status"]
    believed = f"currentHealthy: {status['currentHealthy']}, disruptionsAllowed: {status['disruptionsAllowed']}"
    healthy = count_healthy_pods(state.items) - 1
    return (
        f"the API server allows that, since the status of PodDisruptionBudget {budget.name} is outdated ({believed}); "
        f"the eviction leaves {format_count(healthy, 'healthy pod')}, "
        f"and the budget requires {budget.value['spec']['minAvailable']}"
    )


def _describe_lag(names: Names, delay: Delay) -> str:
    if delay.holder == BACKUP:
        return "the latest backup was taken before that"
    if delay.holder == REPLICA:
        return "one of the API servers lags, and misses that"
    actor = name_actor(delay.task, names.name_process(delay.task, delay.holder))
    if delay.task.kind == CLAIM_PROTECTION:
        return f"{actor} does not see this yet, as its watch of pods lags, and it reuses an earlier LIST of them"
    return f"{actor} does not see this yet, as its watch of {COLLECTIONS[delay.collection]} lags"


def name_actor(task: Task, process: str) -> str:
    """Return who runs a task, as the subject of a sentence."""
    if task.process == MANAGER:
        return f"{name_role(task)} in {process}"
    return process if task.kind == SCHEDULER else name_role(task)


def name_role(task: Task) -> str:
    """Return the component that runs a task, whatever its process is."""
    if task.kind in COLLECTORS:
        return "the garbage collector"
    if task.kind == POD_COLLECTOR:
        return "the pod garbage collector"
    if task.process == MANAGER:
        return sentences.name_controller(_CONTROLLERS[task.kind])
    return {USER: "a user", SCHEDULER: "the scheduler"}.get(task.process, f"the kubelet on {task.node}")


def list_clauses(kind: str, effect: Effect) -> list[Clause]:
    """Return what a task of this kind does to containers and objects."""
    clauses = [*map(_describe_containers, effect.outside)] if kind == KUBELET else []
    return [*filter(None, [*clauses, *_describe_writes(effect.exchanges)])]


def _describe_writes(exchanges: Iterable[Exchange]) -> Iterator[Clause | None]:
    """Yield the writes that have changed an object, and those that have failed."""
    for exchange in exchanges:
        request = rebuild_request(exchange.request)
        code = exchange.served.code
        before, after = (item.value if item else None for item in (exchange.before, exchange.served.after))
        if code == NO_RESPONSE.code:
            write = (
                sentences.describe_object_change(before, after)
                if exchange.has_changed
                else sentences.describe_write_request(request)
            )
            assert write is not None
            detail = f"{write.detail} without getting a response".strip()
            if exchange.has_changed:
                yield write._replace(detail=detail, new_image="")
            else:
                yield Clause("try", write.object.prefix(f"to {write.verb}"), detail)
        elif request.path.endswith(EVICTION_PATH):
            yield sentences.describe_write_request(request)
        elif exchange.has_changed:
            yield _describe_change(before, after)
        elif code >= 400:
            yield sentences.describe_write_request(request, exchange.served.to_response())


def _describe_change(before: Object | None, after: Object | None) -> Clause:
    if before and after and after["kind"] == "Pod" and has_ended(after) and not has_ended(before):
        pod = sentences.read_target(after)
        phase = after["status"]["phase"].lower()
        if reason := after["status"].get("reason"):
            return Clause("mark", pod, f"{phase} ({reason})", gist=phase, status_reason=reason)
        return Clause("mark", pod, phase)
    if before and after and is_deleted(after) and not is_deleted(before):
        for finalizer in after["metadata"].get("finalizers", ()):
            if finalizer in _CASCADES:
                return Clause("delete", sentences.read_target(after), f"with --cascade={_CASCADES[finalizer]}")
    if before and after and after["kind"] in ("Job", "CronJob"):
        return sentences.describe_object_change(_simplify_status(before), _simplify_status(after))
    return sentences.describe_object_change(before, after)


def _simplify_status(owner: Object) -> Object:
    """Return a Job with only the status of each condition, or a CronJob with only the names of its active Jobs."""
    status = dict(owner.get("status") or {})
    if "conditions" in status:
        status["conditions"] = {condition["type"]: condition["status"] for condition in status["conditions"]}
    if owner["kind"] == "CronJob" and status.get("active"):
        status["active"] = " and ".join(job["name"] for job in status["active"])
    return {**owner, "status": status}


def _describe_containers(change: Change) -> Clause | None:
    before, after = change
    was_running, is_running = (item is not None and not item.value["status"] for item in change)
    containers = Target("the containers of pod", (after or before).name)  # type: ignore[union-attr]
    if after is not None and after.value["status"].get("exitCode") == 0 and was_running:
        return Clause("observe", containers, "exit with code 0")
    if was_running == is_running:
        return None
    return Clause("start" if is_running else "stop", containers)


def _describe_removal(effect: Effect) -> str:
    node = next(item.node for item in effect.named[0])
    return compose_sentence(f"the kubelet on {node}", list_clauses(KUBELET, effect))


def describe_unsent(requests: Items) -> str:
    """Return what requests would do, as in "bind pod web-1 to node-0"."""
    writes = [write for write in map(sentences.describe_write_request, map(rebuild_request, requests)) if write]
    texts = [f"{write.verb} {write.object} {write.detail}".strip() for write in writes]
    return join_with_and(
        [text if texts.count(text) == 1 else f"{text} ({texts.count(text)} times)" for text in dict.fromkeys(texts)]
    )


def _list_rollbacks(changes: Iterable[Change]) -> list[Clause]:
    old: dict[str, Object] = {}
    new: dict[str, Object] = {}
    for before, after in changes:
        if before:
            old[before.key] = before.value
        if after:
            new[after.key] = after.value
    return [_describe_rollback(old.get(key), new.get(key)) for key in old | new]


def _describe_restore(changes: Iterable[Change]) -> str:
    undone = _list_rollbacks(changes)
    effect = compose_sentence("which", undone) if undone else "which has all writes"
    return f"an administrator restores the backup, {effect}; all components restart"


def _describe_rollback(current: Object | None, restored: Object | None) -> Clause:
    """Return what a restore does to an object. The status of a pod follows from its binding."""
    if (
        current
        and restored
        and current["kind"] == "Pod"
        and current["spec"].get("nodeName")
        and not restored["spec"].get("nodeName")
    ):
        also = ", and its deletion" if is_deleted(current) and not is_deleted(restored) else ""
        return Clause("lose", sentences.read_target(current).prefix("the binding of"), f"to {current['spec']['nodeName']}{also}")
    return sentences.describe_object_change(current, restored)


def _describe_duplicates(state: State) -> str:
    """Return which pods have containers that run more than once, and where."""
    nodes: dict[str, list[str]] = {}
    for containers in list_running_containers(state.items):
        nodes.setdefault(containers.name, []).append(containers.node)
    twice = {name: hosts for name, hosts in nodes.items() if len(hosts) > 1}
    return "; ".join(f"containers of pod {name} run on {' and on '.join(hosts)}" for name, hosts in twice.items())
