"""The moves of maintenance for stepping by hand, and their sentences.

They follow all other moves of a state, which so keep their numbers. Once an administrator has begun, the state has a `roster`,
whose machines are lost by name, and whose outages last until a step repairs them. A restore ends the maintenance.
"""

from collections.abc import Iterable, Iterator

from msgspec.structs import replace

from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.failover_model.states.roster import Action, Change, Machine, Roster
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import State
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import NO_EFFECT
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import A_USER, FAULTS, Move
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import Names

ADMINISTRATOR = "administrator"
MACHINES = "control plane"
_PREDICATES = {
    Action.BEGIN: "starts maintenance of the control plane",
    Action.CREATE: "creates the machine {machine}",
    Action.ADD_LEARNER: "adds {member} as a learner",
    Action.ADD_VOTER: "adds {member} as a voter",
    Action.PROMOTE: "promotes {member}",
    Action.MOVE_LEADER: "moves the leader off {member}",
    Action.REMOVE_MEMBER: "removes the member {member}",
    Action.STOP: "stops {machine}",
    Action.START: "starts {machine}",
    Action.ADD_BACKEND: "adds {machine} to the balancer",
    Action.REMOVE_BACKEND: "removes {machine} from the balancer",
}


def add_maintenance(first: Names, state: State, moves: Iterable[Move]) -> Iterator[Move]:
    """Yield those of the other moves that the roster of a state allows, and then its own."""
    roster = state.past.roster
    if roster is None:
        yield from moves
        is_stacked = first.etcd == faults.STACKED
        lost = state.past.lost_machines if is_stacked else 0
        machines = (Machine(),) * (first.masters - lost) + (Machine("lost"),) * lost
        yield _make_move(state, Change(Action.BEGIN), Roster(machines, is_stacked))
        return
    for move in moves:
        if move.fault == faults.RESTORE:
            yield replace(move, after=_set_roster(move.after, None))
        elif not roster.accepts_writes or (move.fault == faults.MACHINE and roster.is_stacked):
            continue
        elif move.fault == faults.ETCD_LEADER:
            yield replace(move, after=_set_roster(move.after, roster.elect()))
        else:
            yield move
    for change in roster.list_changes(first.masters):
        yield _make_move(state, change, roster.apply(change))


def _set_roster(state: State, roster: Roster | None) -> State:
    return replace(state, past=state.past._replace(roster=roster))


def _make_move(state: State, change: Change, roster: Roster) -> Move:
    after = replace(_set_roster(state, roster), marks=frozenset([] if roster.accepts_writes else [faults.OUTAGE]))
    move = Move(change.action.value, after, A_USER, NO_EFFECT, change=change)
    return replace(move, costs=FAULTS, fault=faults.MACHINE) if change.action is Action.LOSE else move


def describe_change(names: Names, state: State, move: Move) -> tuple[str, str]:
    """Return the actor of a move of maintenance, and its sentence."""
    change = move.change
    after = move.after.past.roster
    assert change
    assert after
    number = names.number_machine(change.position)
    member = names.name_replica("etcd", number)
    machine = names.name_replica("cp", number) if after.is_stacked else member
    before = state.past.roster or after
    if change.action is Action.LOSE:
        return MACHINES, f"{machine} is lost"
    if change.action is Action.START and before.machines[change.position].status == "running":
        machine = member
    sentence = f"an administrator {_PREDICATES[change.action].format(machine=machine, member=member)}"
    if change.refusal:
        sentence += f", which fails ({change.refusal})"
    return ADMINISTRATOR, sentence


def list_consequences(names: Names, state: State, move: Move) -> Iterator[str]:
    """Yield what a move of maintenance means for etcd and the API servers."""
    after = move.after.past.roster
    assert after
    before = state.past.roster or after
    if after.leader is not None and after.leader != before.leader:
        yield f"{names.name_replica('etcd', names.number_machine(after.leader))} becomes leader"
    voting = sum(machine.votes for machine in after.machines)
    spare = voting - len(after.voters) // 2 - 1
    margin = "which is no majority" if after.leader is None else f"and can lose {spare or 'no'} more"
    yield f"etcd has {voting} of {format_count(len(after.voters), 'voter')}, {margin}"
    backends = {position: own for position, own in enumerate(after.machines) if own.status == "running" and own.is_backend}
    stranded = [names.name_replica("cp", names.number_machine(position)) for position, own in backends.items() if not own.votes]
    if after.leader is not None and not after.accepts_writes:
        yield "the balancer has no API server that reaches etcd"
    elif after.is_stacked and stranded:
        yield f"the API server on {join_with_and(stranded)} runs without a voting member, so its requests fail"
