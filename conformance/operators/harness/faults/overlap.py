"""Plays the split-brain phase of the fault `freeze`: a former leader resumes while its successor is active.

With client-go's leader election, a leader that wakes from a long pause keeps reconciling until a renewal of its Lease has
failed. Meanwhile it acts on a stale cache. play.py calls `overlap` to deliver the missed events to it one by one, and to serve
both leaders in between.
"""

from dataclasses import dataclass, field

from kubeproof.conformance.operators.harness.control_plane.server import LEASES
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.harness.replicas.replica import Replica
from kubeproof.conformance.operators.harness.timing.lock_step import SLICE_S, STALE_MAX, LockStep

EVENTS_MAX = 40
WRITES_PER_EVENT = 8
"""Two leaders with different caches may undo each other forever, so the former one's events and writes are limited."""


@dataclass
class Frozen:
    """A leader that was paused while it was idle. `rests` has the number of writes at each moment of rest since the step."""

    replica: Replica
    fault: Fault
    rests: set[int] = field(default_factory=set)


async def run_former_leader(lock_step: LockStep, replica: Replica, lagging: str, timer_s: float) -> None:
    """Resume a former leader, and deliver what it has missed, the events of the resource `lagging` last.

    Each watch is a connection of its own, so one may be slower than all others. Events come singly, and the replica has the
    time to act on each: together they would race with its workers.
    """
    missed = lock_step.list_held(replica)
    # The heartbeats of nodes are not held, since the load of the machine would decide whether it takes them for lost.
    replica.held = {stream.resource for stream in replica.endpoint.streams} - {LEASES}
    replica.resume()
    lock_step.disturb()
    await _let_act(lock_step, 0)
    prompt_events = [stream for stream in missed if stream.resource != lagging]
    for stream in prompt_events[:EVENTS_MAX]:
        lock_step.send_held(replica, stream)
        await _let_act(lock_step, timer_s)
    replica.held = {lagging}
    await _let_act(lock_step, timer_s)
    delayed_events = [stream for stream in missed if stream.resource == lagging]
    for stream in delayed_events[:EVENTS_MAX]:
        lock_step.send_held(replica, stream)
        await _let_act(lock_step, timer_s)
    lock_step.staleness = 0


async def _let_act(lock_step: LockStep, timer_s: float) -> None:
    """Serve both leaders until they are silent, or the former one has used up its writes."""
    silence = lock_step.silence
    wait_s = max(timer_s, SLICE_S)
    lock_step.staleness = STALE_MAX - WRITES_PER_EVENT
    silence.in_step_s = 0
    await lock_step.work()
    while not lock_step.is_too_stale and silence.in_step_s < wait_s:
        await lock_step.sleep(wait_s - silence.in_step_s)
        await lock_step.work()
