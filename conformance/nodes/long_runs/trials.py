"""What a cluster must be able to do once it has converged. Each trial leaves it converged again."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager

from kubeproof.conformance.nodes.long_runs.calm import Calm
from kubeproof.conformance.nodes.long_runs.features import Trial
from kubeproof.conformance.nodes.long_runs.members import READ, REQUESTS, Membership
from kubeproof.conformance.nodes.long_runs.properties import OF_TRIALS, STALLS, Failed
from kubeproof.conformance.nodes.long_runs.stalls import explain_open_request
from kubeproof.conformance.nodes.long_runs.steps import Step, name_members, read_targets
from kubeproof.conformance.nodes.node import PROPOSE, RESTART, Event, Role
from kubeproof.conformance.systems.raft.model.member import CHANGE, COMPACT, TRANSFER

TIMEOUTS_MAX = 4
"""How many of the shortest election timeouts a converged cluster gets for one thing."""


def run_trials(calm: Calm) -> None:
    """Demand convergence, the trials that the run has drawn, and a response to every request. Raises Failed."""
    cluster = calm.cluster
    calm.converge()
    cluster.checked.update(STALLS)
    for trial in cluster.features.trials:
        _run_trial(calm, trial)
    if any(step.after.waiting for step in cluster.history):
        _demand_responses(calm)


def _run_trial(calm: Calm, trial: Trial) -> None:
    cluster = calm.cluster
    start = len(cluster.history)
    try:
        _TRIALS[trial](calm)
    except Failed as failed:
        if failed.failure.property in OF_TRIALS:
            cluster.record.judged.add(trial)
        else:
            cluster.record.interrupted.add(trial)
        raise
    if len(cluster.history) > start:  # Otherwise it does not apply to this cluster.
        cluster.record.judged.add(trial)


def _count_ticks(calm: Calm) -> int:
    return TIMEOUTS_MAX * calm.timeout


def _get_membership(calm: Calm) -> Membership:
    return calm.cluster.views[calm.leader].membership


def _has_leases(calm: Calm) -> bool:
    """Return whether a leader checks its quorum. A library without the option always does."""
    return bool(calm.cluster.features.options.get("check_quorum", True))


@contextmanager
def _protect_leader(calm: Calm, occasion: str) -> Iterator[None]:
    """Demand that the leader keeps its role during a block. If it does not, that is also the cause of a later stall."""
    cluster = calm.cluster
    leader = calm.leader
    start = len(cluster.history)
    cluster.checked["leader_stays"] += 1
    try:
        yield
    except Failed as failed:
        if failed.failure.property in STALLS:
            _require_leadership(leader, cluster.history[start:], occasion)
        raise
    _require_leadership(leader, cluster.history[start:], occasion)


def _require_leadership(leader: int, steps: Sequence[Step], occasion: str) -> None:
    step = next((step for step in steps if step.member == leader and step.after.state.role is not Role.LEADER), None)
    if step is None:
        return
    if step.packet:
        candidates = {each.member for each in steps if each.label < step.label and each.has_sent(*REQUESTS)}
        news = f"{step.packet.message.type} from member {step.packet.sender}"
        why = f"it receives {news}, after {name_members(candidates)} campaigned"
        raise Failed("leader_stays", f"deposed {occasion}", f"member {leader} is deposed {occasion}", why)
    raise Failed(
        "leader_stays", f"steps down {occasion}", f"member {leader} steps down {occasion}", f"it does so at a {step.name}"
    )


def _demand_responses(calm: Calm) -> None:
    views = calm.cluster.views
    calm.cluster.checked["requests_are_answered"] += 1
    if not calm.wait(_count_ticks(calm), lambda: not any(views[number].waiting for number in calm.running)):
        number = min(number for number in calm.running if views[number].waiting)
        raise explain_open_request(number, calm.cluster.history)


def _read(calm: Calm) -> None:
    """Read at each member. A follower may refuse."""
    cluster = calm.cluster
    if READ not in cluster.library.events:
        return
    cluster.checked["reads_are_served"] += 1
    labels = {number: calm.take(number, Event(READ)) for number in sorted(calm.running)}

    def list_unserved() -> list[int]:
        waiting = [number for number, label in labels.items() if label not in cluster.reads.served]
        return [number for number in waiting if number == calm.leader or labels[number] not in cluster.reads.refused]

    if not calm.wait(_count_ticks(calm), lambda: not list_unserved()):
        unserved = list_unserved()
        cause = "at a follower" if _get_membership(calm).electorate.intersection(unserved) else "at a non-voter"
        if calm.leader in unserved:
            cause = "at the leader"
        raise Failed("reads_are_served", cause, f"a read at {name_members(unserved)} is never served")


def _idle(calm: Calm) -> None:
    with _protect_leader(calm, "while nothing happens"):
        calm.wait(2 * calm.timeout + 2)


def _change_twice(calm: Calm) -> None:
    _change(calm)
    _change(calm)


def _change(calm: Calm) -> None:
    cluster = calm.cluster
    leader = calm.leader
    before = _get_membership(calm)
    changes = [event for event in cluster.views[leader].events if event.name == CHANGE and cluster.is_allowed(event)]
    changes = [change for change in changes if (change.argument == "leave") == bool(before.outgoing)]  # Others are refused.
    if not changes:
        return
    change = calm.random.choice(changes)
    voters = before.voters - read_targets(change, "rl") | read_targets(change, "v")
    calm.wait(calm.random.randrange(calm.timeout))  # The leader checks its quorum at some ticks only.

    def demand_effect() -> None:
        calm.take(leader, change)
        cluster.checked["changes_are_applied"] += 1
        if not calm.wait(_count_ticks(calm), lambda: cluster.views[leader].membership != before):
            raise Failed("changes_are_applied", "no effect", f"member {leader} never applies the change {change.argument}")
        if (after := cluster.views[leader].membership).voters != voters:
            raise Failed("changes_are_applied", "other voters", f"the change {change.argument} leads from {before} to {after}")
        calm.converge()

    # A member that joins with a higher term, or that leaves, may rightly cause an election.
    joiners = [cluster.views[number] for number in read_targets(change, "vl") - before.everyone]
    is_harmless = all(view.state.term <= cluster.views[leader].state.term for view in joiners)
    if leader in voters and is_harmless and not read_targets(change, "r") and not before.outgoing:
        with _protect_leader(calm, "at a change of membership"):
            demand_effect()
    else:
        demand_effect()


def _transfer(calm: Calm) -> None:
    """Transfer the leadership while clients go on to propose."""
    cluster = calm.cluster
    leader = calm.leader
    offered = cluster.views[leader].events
    targets = [number for number in sorted(_get_membership(calm).voters - {leader}) if Event(TRANSFER, number) in offered]
    if not targets:
        return
    target = calm.random.choice(targets)
    calm.take(leader, Event(TRANSFER, target))
    cluster.checked["transfers_succeed"] += 1
    for _ in range(_count_ticks(calm)):
        if cluster.find_leader() == target:
            calm.converge()
            return
        if cluster.views[leader].state.role is Role.LEADER and cluster.views[leader].offers(PROPOSE):
            calm.take(leader, Event(PROPOSE))
        calm.tick()
    is_behind = cluster.views[target].last < cluster.views[leader].last and cluster.find_leader() != leader
    cause = "the leader appends more entries" if is_behind else ""
    raise Failed("transfers_succeed", cause, f"member {leader} hands over to member {target}, which does not become leader")


def _fail_over(calm: Calm) -> None:
    """Cut the leader off, together with the non-voters, and then reconnect them."""
    cluster = calm.cluster
    old = calm.leader
    membership = _get_membership(calm)
    if not membership.is_quorum(membership.electorate - {old}) or membership.is_quorum({old}):
        return
    calm.cut_off = calm.running - membership.electorate | {old}
    calm.converge()
    if READ in cluster.library.events:
        calm.take(old, Event(READ))
    if _has_leases(calm):
        cluster.checked["lease_quorum"] += 1
        if not calm.wait(_count_ticks(calm), lambda: cluster.views[old].state.role is not Role.LEADER):
            cause = "with non-voters" if calm.cut_off - {old} else "alone"
            message = f"member {old} stays leader, although it reaches {name_members(calm.cut_off - {old})}, and has {membership}"
            raise Failed("lease_quorum", cause, message)
    calm.wait(2)
    calm.cut_off = frozenset()
    calm.converge()


def _rejoin(calm: Calm) -> None:
    """Cut a follower off until it has timed out and lags behind, and then reconnect it."""
    cluster = calm.cluster
    followers = [
        number for number in sorted(calm.running - {calm.leader}) if _get_membership(calm).is_quorum(calm.running - {number})
    ]
    if not followers:
        return
    with _protect_leader(calm, "while a follower is cut off"):
        calm.cut_off = frozenset([calm.random.choice(followers)])
        if calm.random.random() < 0.5:
            calm.converge()
            if cluster.views[calm.leader].offers(COMPACT) and calm.random.random() < 0.5:
                calm.take(calm.leader, Event(COMPACT))
        calm.wait(2 * calm.timeout + calm.random.randrange(calm.timeout))
    calm.cut_off = frozenset()
    options = cluster.features.options
    if _has_leases(calm) and options.get("pre_vote") and not options.get("pre_vote_rollout"):
        with _protect_leader(calm, "when a follower returns"):
            calm.converge()
    else:
        calm.converge()


def _restart(calm: Calm) -> None:
    for number in sorted(calm.running):
        if calm.cluster.views[number].offers(RESTART):
            calm.take(number, Event(RESTART))
    calm.cluster.flight = []
    calm.converge()


_TRIALS: Mapping[Trial, Callable[[Calm], None]] = {
    "read": _read,
    "idle": _idle,
    "change": _change_twice,
    "transfer": _transfer,
    "failover": _fail_over,
    "rejoin": _rejoin,
    "restart": _restart,
}
