"""Words the possible next steps of a failover in one line each, for someone who chooses among them.

Many moves are variants of one step: a sync, the same sync with a delayed write, and the same sync of which a cache misses the
result. They share a headline, and each has a few words on how it differs. `narration` has the whole sentence of a step.
"""

import json
from collections.abc import Iterator, Sequence
from functools import cache

from kubeproof.conformance.explore.system import Label
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.controllers import OWNERS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import rebuild_request
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import KUBELET, NO_RESPONSE, SCHEDULER, Task
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP, FORMER, NETWORK, REPLICA, Delay, State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults, steps
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Effect
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.maintenance import MACHINES
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import TAKEOVERS, Names
from kubeproof.conformance.systems.kubernetes.failover_model.wording.narration import (
    COLLECTIONS,
    FORCE_DELETE,
    describe_move,
    list_clauses,
    name_role,
)
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.sentences import Clause, Target, compose_sentence, describe_write_request
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.controllers.job import is_finished

WRITES_LENGTH = 80
"""The writes of a step are abridged if they take more characters."""
_MAJOR_VERBS = ("create", "delete", "remove", "evict", "bind", "scale", "start", "stop", "observe", "reject", "declare")


def label_moves(names: Names, state: State, moves: Sequence[Move]) -> Iterator[Label]:
    """Yield a label for each move. A sync comes before the moves that delay it, which take its headline."""
    syncs: dict[Task, Label] = {}
    names = names.include(state)
    for move in moves:
        during = names.include(state, move)
        label = _label_move(during, state, move)
        if move.name == steps.SYNC:
            syncs[move.task] = label
        elif move.name == steps.BEGIN:
            label = label._replace(headline=syncs.get(move.task, label).headline)
        yield label


def _label_move(names: Names, state: State, move: Move) -> Label:
    label = _word_fault(names, move) if _strikes_control_plane(move) else _word_step(names, move)
    actor, headline, variant = label or Label(*describe_move(names, state, move))
    variants = [variant] if variant else []
    if move.observed:
        variants.append(f"and then observes only {format_count(move.observed, 'new pod')}")
    if move.begun is not None and not move.begun.is_in_flight:
        variants.append(f"but {_describe_miss(names, move, move.begun)}")
    if move.after.past.idle and not state.past.idle:
        variants.append(f"and no event requeues {move.after.past.idle.name}")
    return Label(actor, names.replace_tokens(headline), names.replace_tokens(", ".join(variants)))


def _strikes_control_plane(move: Move) -> bool:
    return move.fault not in (None, faults.NODE) and move.change is None


def _word_step(names: Names, move: Move) -> Label | None:
    """Return the label of a step, or None if its whole sentence is short enough."""
    assert move.effect is not None
    process = names.name_mover(move)
    subject = _name_subject(names, move.task, move.holder, process)
    writes = _abridge(move.task.kind, move.effect)
    if move.name == steps.BEGIN:
        assert move.begun is not None
        written = sum(exchange.has_changed for exchange in move.effect.exchanges)
        unsent = describe_requests(names, move.begun)[0]
        if written:
            return Label(process, f"{subject} {writes}", f"but is delayed after write {written}, before it can {unsent}")
        return Label(process, f"{subject} decides to {unsent}", "but is delayed before it writes")
    if move.name == steps.ARRIVE and move.holder == NETWORK:
        sender = subject if move.task.process == KUBELET else process  # A headline names nodes by their tokens.
        return Label("network", f"a late request of {sender} {writes}")
    if move.name == steps.ARRIVE:
        return Label(process, f"{subject} resumes and {writes}")
    if move.name == steps.STALE:
        assert move.ended is not None
        return Label(process, f"{subject}, with stale {COLLECTIONS[move.ended.collection]}, {writes}")
    if move.name == steps.CATCH_UP and move.holder not in (BACKUP, REPLICA):
        assert move.ended is not None
        return Label(process, f"{subject} catches up on {COLLECTIONS[move.ended.collection]}")
    if move.name == steps.SYNC or (move.effect.exchanges and move.name != FORCE_DELETE):
        return Label(process, f"{subject} {writes}")
    return None


def _word_fault(names: Names, move: Move) -> Label:
    if move.loss:
        return Label(MACHINES, f"{move.loss.cause}; {move.loss.effect}", "and an old backup is restored" if move.ended else "")
    if move.name in TAKEOVERS:
        return _word_takeover(names, move)
    if move.name == faults.RESTORE:
        backup = "an old backup" if move.ended else "an up-to-date backup"
        if move.fault == faults.MACHINE:
            return Label(MACHINES, f"a control-plane node is lost; etcd loses its quorum, and is restored from {backup}")
        return Label("etcd", f"etcd loses its quorum, and is restored from {backup}")
    variant = _describe_lost_response(names, move)
    if move.name == faults.ETCD_LEADER:
        return Label("etcd", "etcd elects a new leader", variant)
    if move.fault == faults.MACHINE:
        return Label(MACHINES, "a control-plane node without a leader is lost", variant)
    return Label(MACHINES, "an API server is lost", variant)


def _word_takeover(names: Names, move: Move) -> Label:
    assert move.effect is not None
    old = names.name_process(move.task)
    new = names.name_successor(move)
    cause = {
        faults.CRASH: f"{old} crashes",
        faults.PAUSE: f"{old} is cut off but stays active" if move.fault != faults.PAUSE else f"{old} is paused",
        faults.PARTITION: f"{old} is cut off",
        faults.MACHINE: f"the node of {old} is lost",
        faults.REPLACE: f"the last node is lost with {old}",
    }[move.name]
    variants = []
    if move.effect.exchanges:
        variants.append(f"just after {_name_role(names, move.task)} {_abridge(move.task.kind, move.effect)}")
    if move.begun is not None:
        variants.append(f"from a stale list is about to {describe_requests(names, move.begun)[0]}")
    return Label(old, f"{cause}, and {'restarts' if new == old else f'{new} takes over'}", ", and ".join(variants))


def _describe_lost_response(names: Names, move: Move) -> str:
    assert move.effect is not None
    exchanges = move.effect.exchanges
    lost = next((exchange for exchange in exchanges if exchange.served.code == NO_RESPONSE.code), None)
    if lost is None:
        return ""
    write = _format_write(rebuild_request(lost.request), names.workload)
    earlier = sum(exchange.has_changed for exchange in exchanges[: exchanges.index(lost)])
    request = ("request", "second request", "third request")[earlier] if earlier < 3 else f"request {earlier + 1}"
    fate = "applied" if lost.has_changed else "lost"
    if move.begun is not None and move.begun.is_in_flight:
        fate = "still in flight"
    return f"and {name_role(move.task)}'s {request} to {write} times out ({fate})"


def describe_requests(names: Names, delay: Delay) -> list[str]:
    """Return what each write of a delayed sync would do, as in "bind pod pod-0 to node-1"."""
    writes = [_format_write(rebuild_request(item), names.workload) for item in delay.items]
    return [*filter(None, writes)]


def _format_write(request: Request, workload: str) -> str:
    """Return what a request would do, or nothing if it only reads."""
    write = describe_write_request(request)
    if write is None:
        return ""
    what = str(write.object)
    if request.method == "POST" and request.path.endswith("/pods"):
        metadata = json.loads(request.body)["metadata"]
        if not metadata.get("name"):  # The API server generates the name.
            owner = metadata["generateName"].removesuffix("-")
            what = "a pod" if owner == workload else f"a pod of {owner}"
    return f"{write.verb} {what} {write.detail}".strip()


def _describe_miss(names: Names, move: Move, delay: Delay) -> str:
    if delay.holder == BACKUP:
        return "the latest backup lacks that"
    if delay.holder == REPLICA:
        return f"an API server lags on the {COLLECTIONS[delay.collection]} of {delay.task.name}"
    if (delay.task, delay.holder) == (move.task, move.holder):
        return f"its cache of {COLLECTIONS[delay.collection]} stays stale"
    subject = _name_subject(names, delay.task, delay.holder, names.name_process(delay.task, delay.holder))
    return f"{subject} keeps stale {COLLECTIONS[delay.collection]}"


def _name_subject(names: Names, task: Task, holder: str, process: str) -> str:
    """Return who acts. The process goes without saying, unless it is a former leader."""
    if task.kind == SCHEDULER:
        return f"the former leader {process}" if holder == FORMER else process
    role = _name_role(names, task)
    return f"{role} in the former leader" if holder == FORMER else role


def _name_role(names: Names, task: Task) -> str:
    """Return the component of a task. A Deployment has several ReplicaSets and a CronJob several Jobs, so these are named."""
    if task.kind in OWNERS and task.name != names.workload:
        return f"the controller of {COLLECTIONS[task.kind].removesuffix('s')} {task.name}"
    return name_role(task)


@cache
def _abridge(kind: str, effect: Effect) -> str:
    """Return the writes of an effect without their subject. What matters least is left out until they fit in a line."""
    clauses = [*map(_shorten_clause, list_clauses(kind, effect)), *_describe_job_endings(effect)]
    if not clauses and effect.outside:
        before, after = effect.outside[0]
        containers = after or before
        assert containers is not None
        return f"cleans up after pod {containers.name}"
    if len(text := _compose(clauses)) <= WRITES_LENGTH:
        return text
    kept = [clause if clause.gist is None else clause._replace(detail=clause.gist) for clause in clauses]
    while len(kept) > 1 and len(_compose(kept)) > WRITES_LENGTH:
        kept.remove(min(reversed(kept), key=_rank))
    return _compose(kept) if len(kept) == len(clauses) else f"{_compose(kept)}, ..."


def _describe_job_endings(effect: Effect) -> Iterator[Clause]:
    """Yield the end of a Job, which is the one change of a status that must not be abridged."""
    for exchange in effect.exchanges:
        job = exchange.served.after
        if not exchange.has_changed or job is None or job.collection != "jobs" or exchange.before is None:
            continue
        if is_finished(job.value) and not is_finished(exchange.before.value):
            yield Clause("declare", Target("Job", job.name), "complete" if fields.has(job.value, "Complete") else "failed")


def _compose(clauses: Sequence[Clause]) -> str:
    return compose_sentence("", clauses).strip()


def _rank(clause: Clause) -> int:
    """Return how much a write matters: most if an object or a container comes, goes or moves, and least if it is a status."""
    if clause.verb == "mark" or clause.part == "status":
        return 0
    return 2 if clause.verb in _MAJOR_VERBS and clause.part != "finalizers" else 1


def _shorten_clause(clause: Clause) -> Clause:
    if clause.rejection:
        return Clause("fail", clause.object.prefix(f"to {clause.verb}"), clause.detail)
    if clause.status_reason.startswith("OutOf"):  # The kubelet appends the resource.
        return Clause("reject", clause.object, "for lack of capacity")
    if clause.new_image:
        return Clause(clause.verb, clause.object.prefix("the image of"), f"to {clause.new_image}")
    return clause
