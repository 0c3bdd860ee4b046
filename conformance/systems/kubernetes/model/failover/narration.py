"""Describes the steps of a failover counterexample in English.

Symmetry reduction renumbers pods and nodes at every step, and a state does not say which replica is leader. A reader needs
stable names. So `_Narrator` walks along the path, follows the renamings, and counts the changes of leader. The result reads
like "scheduler-0 is paused; its Lease expires, and scheduler-1 becomes leader". Each step also gets a machine-readable form
(`transcript`).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import count

from kubeproof.conformance.explore.system import Action, Event, Local, Narrated
from kubeproof.conformance.systems.kubernetes.model.failover import faults, steps, work_queue
from kubeproof.conformance.systems.kubernetes.model.failover.controllers import CLAIM_PROTECTION, COLLECTORS
from kubeproof.conformance.systems.kubernetes.model.failover.effects import Change, Effect, Exchange
from kubeproof.conformance.systems.kubernetes.model.failover.items import BUDGETS, CLAIMS, TOKEN, Items
from kubeproof.conformance.systems.kubernetes.model.failover.server import EVICTION_PATH, rebuild_request
from kubeproof.conformance.systems.kubernetes.model.failover.state import BACKUP, CURRENT, FORMER, NETWORK, REPLICA, Delay, State
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move
from kubeproof.conformance.systems.kubernetes.model.failover.syncs import (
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
from kubeproof.conformance.systems.kubernetes.model.failover.transcript import Transcript
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import NAME, list_running_containers
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.sentences import Clause, compose_sentence
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.pods import has_ended, is_deleted

_KINDS = {
    "replicasets": "ReplicaSet",
    "deployments": "Deployment",
    "statefulsets": "StatefulSet",
    "jobs": "Job",
    "cronjobs": "CronJob",
    BUDGETS: "PodDisruptionBudget",
}
_CONTROLLERS = _KINDS | {NODE_MONITOR: NODE_MONITOR, EVICTION: EVICTION, RELEASE: "Job", CLAIM_PROTECTION: "PVC protection"}
_COLLECTIONS = {name: f"{kind}s" for name, kind in _KINDS.items()} | {
    "pods": "pods",
    "controllerrevisions": "ControllerRevisions",
    CLAIMS: "PersistentVolumeClaims",
}


def narrate(
    moves: Callable[[State], list[Move]], masters: int, etcd: str, fault: str, path: Sequence[tuple[tuple[Local, ...], Action]]
) -> list[Narrated]:
    """Describe each step of a path."""
    narrator = _Narrator(masters, etcd, fault)
    narrated = []
    for (state,), action in path:
        event = action.taken[0].cause
        assert isinstance(state, State)
        assert isinstance(event, Event)
        assert isinstance(event.argument, int)
        narrated.append(narrator.narrate_move(state, moves(state)[event.argument]))
    return narrated


def describe(state: State) -> str:
    """Return how many pods there are in each phase."""
    pods = [item.value for item in state.items if item.collection == "pods"]
    phases = Counter(["Terminating" if is_deleted(pod) else pod["status"]["phase"] for pod in pods])
    return "pods: " + (", ".join(f"{number} {phase}" for phase, number in sorted(phases.items())) or "none")


class _Narrator:
    """Tracks the display names of pods, nodes and leaders along a path."""

    def __init__(self, masters: int, etcd: str, fault: str) -> None:
        self._masters = masters
        self._etcd = etcd
        self._fault = fault
        self._names: dict[str, str] = {}
        self._numbers = count(1)
        self._terms = {MANAGER: 0, SCHEDULER: 0}
        self._former = dict(self._terms)
        self._transcript = Transcript(self._name_process, self._name_token)

    def narrate_move(self, state: State, move: Move) -> Narrated:
        """Describe a move, and advance the names to the state after it."""
        for token in [token for item in state.items for token in item.tokens]:
            self._name_token(token)
        process = self._name_process(move.task, move.holder)
        actor, text = self._describe_move(state, move)
        if move.begun is not None and not move.begun.is_in_flight:
            text += f"; {self._describe_lag(move.begun)}"
        if (idle := move.after.past.idle) and not state.past.idle:
            text += f"; no event requeues {_KINDS[idle.kind]} {idle.name}"
        text += "".join([f"; then {_describe_removal(removal)}" for removal in move.removals])
        actor = self._replace_tokens(actor)
        text = self._replace_tokens(text)
        step = self._transcript.start_step(state, move, process)
        for renaming in filter(None, move.renamings):
            self._names = {new: self._name_token(old) for old, new in renaming.items()}
        return Narrated(
            actor, text, self._replace_tokens(_describe_duplicates(move.after)), self._transcript.finish_step(step, move.after)
        )

    def _replace_tokens(self, text: str) -> str:
        return TOKEN.sub(lambda found: self._name_token(found[0]), text)

    def _name_token(self, token: str) -> str:
        if token not in self._names:
            self._names[token] = token if token.startswith("node") else f"{NAME}-{next(self._numbers)}"
        return self._names[token]

    def _describe_move(self, state: State, move: Move) -> tuple[str, str]:
        """Return the actor of a move, and its sentence."""
        assert move.effect is not None
        process = self._name_process(move.task, move.holder)
        subject = self._name_actor(move.task, move.holder)
        writes = [*map(_describe_containers, move.effect.outside)] if move.task.kind == KUBELET else []
        writes += _describe_writes(move.effect.exchanges)
        action = compose_sentence(subject, filter(None, writes))
        match move.name:
            case steps.BEGIN:
                assert move.begun is not None
                opening = f"{action}, and" if any(writes) else subject
                return process, f"{opening} is about to {_describe_unsent(move.begun.items)}"
            case steps.ARRIVE if move.holder == NETWORK:
                return "apiserver", compose_sentence(f"a delayed request of {self._name_role(move.task)}", filter(None, writes))
            case steps.ARRIVE:
                return process, compose_sentence(f"{subject} resumes and", filter(None, writes))
            case steps.STALE:
                assert move.ended is not None
                return process, compose_sentence(
                    f"{subject}, with a stale cache of {_COLLECTIONS[move.ended.collection]},", filter(None, writes)
                )
            case steps.CATCH_UP if move.holder == BACKUP:
                return "etcd", "an administrator takes a new backup of etcd"
            case steps.CATCH_UP if move.holder == REPLICA:
                return "apiserver", "the API server that lags catches up"
            case steps.CATCH_UP:
                return process, f"the cache of {subject} catches up"
            case steps.TICK:
                return "clock", f"the next scheduled time of CronJob {NAME} comes"
            case work_queue.RESYNC:
                return process, f"the informers of {process} resync, as they do every 12 to 24 hours"
            case steps.EXIT:
                return process, f"{process} fails to renew its Lease, and exits"
            case steps.DISCONNECT | steps.RECONNECT:
                ((before, after),) = move.effect.outside
                node = (after or before).name  # type: ignore[union-attr]
                verb = "loses" if after else "regains"
                return f"kubelet-{node}", f"the kubelet on {node} {verb} its connection to the API servers"
            case faults.CRASH | faults.PAUSE | faults.PARTITION | faults.MACHINE | faults.REPLACE:
                text = (f"{action}; then " if any(writes) else "") + self._change_leader(move)
                if move.begun is not None:
                    unsent = _describe_unsent(move.begun.items)
                    text += f", lists from an API server that lacks that binding, and is about to {unsent}"
                return process, text
            case faults.API_SERVER | faults.ETCD_LEADER:
                return self._describe_lost_response(move, action if any(writes) else "", state)
            case faults.RESTORE:
                return "etcd", f"{self._describe_quorum_loss(state)}; {_describe_restore(move.effect.outside)}"
        return process, action

    def _describe_quorum_loss(self, state: State) -> str:
        if self._fault != faults.MACHINE:
            return "etcd loses its quorum"
        # The machines are interchangeable, so they have no names.
        lost = state.past.lost_machines + 1
        one_of = f"{'one' if lost == 1 else 'another'} of the {self._masters} control-plane nodes"
        machine = "the only control-plane node" if self._masters == 1 else one_of
        left = f"{self._masters - lost} of {sentences.format_count(self._masters, 'member')}"
        return f"{machine} is lost with its member of etcd; with {left}, etcd loses its quorum"

    def _change_leader(self, move: Move) -> str:
        """Make the next replica leader, and describe why."""
        kind = move.task.process
        old = self._name_process(move.task, CURRENT)
        self._former[kind] = self._terms[kind]
        self._terms[kind] = (self._terms[kind] + 1) % self._masters
        new = self._name_process(move.task, CURRENT)
        if move.name == faults.REPLACE:
            return f"the last control-plane node is lost with {old}; no API server responds until an administrator replaces it"
        cause = {
            faults.CRASH: f"{old} crashes",
            faults.PAUSE: f"{old} is paused",
            faults.PARTITION: f"{old} is cut off from the API servers and exits",
            faults.MACHINE: f"the control-plane node of {old} is lost",
        }[move.name]
        return f"{cause}; its Lease expires, and {'it restarts as' if new == old else f'{new} becomes'} leader"

    def _describe_lost_response(self, move: Move, action: str, state: State) -> tuple[str, str]:
        actor = "apiserver"
        cause = "an API server is lost, and its clients reconnect to one that may lag"
        if move.name == faults.ETCD_LEADER:
            actor = "etcd"
            cause = "etcd elects a new leader"
        elif move.after.past.lost_machines > state.past.lost_machines:
            member = " and its member of etcd" if self._etcd == faults.STACKED else ""
            cause = f"a control-plane node is lost with its API server{member}"
        clauses = [cause]
        if action:
            clauses.append(f"meanwhile {action}")
        if move.begun is not None and move.begun.is_in_flight:
            clauses.append("that request is still in flight")
        return actor, "; ".join(clauses)

    def _describe_lag(self, delay: Delay) -> str:
        if delay.holder == BACKUP:
            return "the latest backup was taken before that"
        if delay.holder == REPLICA:
            return "one of the API servers lags, and misses that"
        return f"{self._name_actor(delay.task, delay.holder)} does not observe the change of {_COLLECTIONS[delay.collection]}"

    def _name_process(self, task: Task, holder: str) -> str:
        kind = task.process
        if kind in self._terms:
            return f"{kind}-{(self._former if holder == FORMER else self._terms)[kind]}"
        return USER if kind == USER else f"kubelet-{task.node}"

    def _name_actor(self, task: Task, holder: str) -> str:
        process = self._name_process(task, holder)
        if task.process == MANAGER:
            return f"{self._name_role(task)} in {process}"
        return process if task.kind == SCHEDULER else self._name_role(task)

    def _name_role(self, task: Task) -> str:
        if task.kind in COLLECTORS:
            return "the garbage collector"
        if task.process == MANAGER:
            return sentences.name_controller(_CONTROLLERS[task.kind])
        return {USER: "a user", SCHEDULER: "the scheduler"}.get(task.process, f"the kubelet on {task.node}")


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
                yield write._replace(detail=detail)
            else:
                yield write._replace(verb="try", object=f"to {write.verb} {write.object}", detail=detail)
        elif request.path.endswith(EVICTION_PATH):
            yield sentences.describe_write_request(request)
        elif exchange.has_changed:
            yield _describe_change(before, after)
        elif code >= 400:
            yield sentences.describe_write_request(request, exchange.served.to_response())


def _describe_change(before: Object | None, after: Object | None) -> Clause:
    if before and after and after["kind"] == "Pod" and has_ended(after) and not has_ended(before):
        reason = after["status"].get("reason")
        return Clause(
            "mark", sentences.format_kind_and_name(after), after["status"]["phase"].lower() + (f" ({reason})" if reason else "")
        )
    return sentences.describe_object_change(before, after)


def _describe_containers(change: Change) -> Clause | None:
    before, after = change
    was_running, is_running = (item is not None and not item.value["status"] for item in change)
    containers = f"the containers of pod {(after or before).name}"  # type: ignore[union-attr]
    if after is not None and after.value["status"].get("exitCode") == 0 and was_running:
        return Clause("observe", containers, "exit with code 0")
    if was_running == is_running:
        return None
    return Clause("start" if is_running else "stop", containers)


def _describe_removal(effect: Effect) -> str:
    node = next(item.node for item in effect.named[0])
    return compose_sentence(
        f"the kubelet on {node}", filter(None, [*map(_describe_containers, effect.outside), *_describe_writes(effect.exchanges)])
    )


def _describe_unsent(requests: Items) -> str:
    writes = [write for write in map(sentences.describe_write_request, map(rebuild_request, requests)) if write]
    texts = [f"{write.verb} {write.object} {write.detail}".strip() for write in writes]
    return sentences.join_with_and(
        [text if texts.count(text) == 1 else f"{text} ({texts.count(text)} times)" for text in dict.fromkeys(texts)]
    )


def _describe_restore(changes: Iterable[Change]) -> str:
    old: dict[str, Object] = {}
    new: dict[str, Object] = {}
    for before, after in changes:
        if before:
            old[before.key] = before.value
        if after:
            new[after.key] = after.value
    undone = [_describe_rollback(old.get(key), new.get(key)) for key in old | new]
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
        return Clause(
            "lose", f"the binding of {sentences.format_kind_and_name(current)}", f"to {current['spec']['nodeName']}{also}"
        )
    return sentences.describe_object_change(current, restored)


def _describe_duplicates(state: State) -> str:
    """Return which pods have containers that run more than once, and where."""
    nodes: dict[str, list[str]] = {}
    for containers in list_running_containers(state.items):
        nodes.setdefault(containers.name, []).append(containers.node)
    twice = {name: hosts for name, hosts in nodes.items() if len(hosts) > 1}
    return "; ".join(f"containers of pod {name} run on {' and on '.join(hosts)}" for name, hosts in twice.items())
