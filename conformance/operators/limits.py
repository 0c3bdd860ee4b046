"""Declares each waiting time and count with which a campaign decides that something is over.

A test cannot wait forever, so a bug that needs more time or more writes is not found. A result names the limits that have ended
its faults, and docs/generated/harness-limits.md is generated from these lists. The values stand beside the code that uses them,
with their reasons. conform/limits.py has the limits of the other harnesses.
"""

from typing import NamedTuple

from kubeproof.conformance.operators import appointments, campaign, evidence, leadership, learning, ledger, reconciles
from kubeproof.conformance.operators.harness import inputs, play
from kubeproof.conformance.operators.harness.control_plane import cluster, steps
from kubeproof.conformance.operators.harness.faults import faults, other_party, overlap, partition, shutdown
from kubeproof.conformance.operators.harness.record import FaultLimit
from kubeproof.conformance.operators.harness.replicas import deployment, election, supervisor
from kubeproof.conformance.operators.harness.sandbox import stubs
from kubeproof.conformance.operators.harness.timeline import reconcile_errors
from kubeproof.conformance.operators.harness.timing import idleness, lock_step, silence


class HarnessLimit(NamedTuple):
    """A waiting time or a count, in words. `effect` has the sentences that say what happens when it is reached."""

    amount: str
    effect: str


OF_FAULTS: dict[FaultLimit, HarnessLimit] = {
    "patience": HarnessLimit(
        "the patience",
        "`lag`, `hold` and `stale-restart` end. A `handover` before a step lets the standby take over.",
    ),
    "silence": HarnessLimit(
        f"{silence.BRIEF_S:g} s of silence",
        "A lag ends if its test is generated, spans two steps, or has `(reverse)` or `in one batch` in its name. "
        "So does one that is the second fault of a pair, or that holds up the program's start. "
        "`expire` ends the watches, and `pause` ends the former leader after its late write.",
    ),
    "stale_writes": HarnessLimit(
        f"{lock_step.STALE_MAX} writes from a stale cache",
        f"Any lag ends early. A request that changes nothing counts as {lock_step.READ_WEIGHT:g} writes, "
        f"and a repeated creation of one name as {lock_step.RECREATION_WEIGHT}.",
    ),
    "horizon": HarnessLimit(
        f"the cluster's timers of the next {cluster.HORIZON_S} s",
        "`down` and `outage` end, and a step can converge. These timers take no real time. "
        f"They also run for {cluster.FOLLOW_UP_S} s after the program's last write, "
        f"{steps.NODE_LOSS_S} s after the loss of a node, "
        f"and {steps.NODE_START_S} s after the start of one. "
        f"An outage of the CronJob controller lasts until {play.SCHEDULE_S} s after the next full minute.",
    ),
    "refused_webhook": HarnessLimit(
        f"{play.REFUSED_S} s of failed webhook calls", "`down` and `outage` end early, since the cluster waits for the program."
    ),
    "missed_events": HarnessLimit(
        "the delivery of the missed events",
        "`freeze` ends the former leader. "
        f"It gets up to {overlap.EVENTS_MAX} single events of the lagging watch, and as many of the "
        f"others. After each it has {lock_step.SLICE_S:g} s, or {overlap.WRITES_PER_EVENT} writes.",
    ),
    "lease": HarnessLimit(
        "the Lease's duration and the patience",
        "`lease-hangs`, `lease-fails` and `lease-lost` end. "
        f"The step is taken {partition.MARGIN_S:g} s after the expiry, and the "
        f"test is repeated if that took over {partition.LATENESS_MAX_S:g} s. "
        f"A leader that still writes is observed for {partition.WRITING_S} s.",
    ),
    "write_in_flight": HarnessLimit(
        f"a write's delay of {shutdown.IN_FLIGHT_S:g} s", "The write at which a `handover` has sent SIGTERM arrives."
    ),
    "errors": HarnessLimit(f"{inputs.ERRORS_S} s of errors", "`unavailable` and `forbidden` end."),
    "resyncs": HarnessLimit(
        f"up to {other_party.RESYNCS} rounds",
        f"`resync` ends. It ends early if the program has written in {other_party.RESYNCS_WITH_WRITES} rounds.",
    ),
}

OF_TESTS = (
    HarnessLimit(
        f"{silence.BRIEF_S:g} s of silence",
        f"A step ends if its state is the expected one. After an injected error this takes {silence.RETRY_S:g} s. "
        f"A request that was already sent {silence.REPEATS_MAX} times since the last change breaks no silence.",
    ),
    HarnessLimit(
        "the patience without a change",
        "A step ends in any state, and a replica that ignores SIGTERM is killed. "
        f"Before the first step, {play.START_PATIENCE_S:g} s suffices. "
        "After lasting errors or a long lag, a backoff gets more time.",
    ),
    HarnessLimit(
        f"{campaign.REPLAY_PATIENCE} times the patience",
        f"A step ends in the replay of a failed test. The retry of a failed request gets at least {campaign.RETRY_S:g} s.",
    ),
    HarnessLimit(
        f"{play.RESTLESS_S} s and three times the patience",
        f"A step whose objects still change does not converge. A component also gets {play.BATCHES_MAX} of its batching delays.",
    ),
    HarnessLimit(
        f"{lock_step.WRITES_MAX:,} writes in a step, or {lock_step.BURST_MAX:,} requests without a pause",
        "The program is in a hot loop.",
    ),
    HarnessLimit(
        f"{idleness.BUSY_S} s of processor time, or {idleness.STUCK_S} s by the clock",
        "A program that neither sleeps nor sends a request does not converge.",
    ),
    HarnessLimit(f"{idleness.CONCURRENT_S:g} s of processor time", "A request is served although other threads are still busy."),
    HarnessLimit(f"{lock_step.TURN_MAX} requests", "The built-in controllers get a turn."),
    HarnessLimit(f"{lock_step.RELEASED_MAX} delayed events", "The remaining events of a lag arrive together."),
    HarnessLimit(f"{play.RELIST_S:g} s after `expire`", "The new lists are served, even if some watch has not sent one."),
    HarnessLimit(f"{play.EXITS_MAX} restarts", "A further exit is a crash loop, even if the plan accepts exits."),
    HarnessLimit(
        f"{deployment.CONNECT_S} s, or the patience if longer", "A replica that has read no object has failed to start."
    ),
    HarnessLimit(
        f"the longest of {supervisor.ELECTION_S} s, {supervisor.ELECTION_DURATIONS:g} Lease durations and the patience",
        f"A replica has failed to take a free lock. A lock without a duration counts as one of {election.USUAL_DURATION_S} s.",
    ),
    HarnessLimit(f"{stubs.START_S} s", "A stub that does not listen has failed to start."),
    HarnessLimit(f"{evidence.FAILURES_MIN} failed attempts", "A request counts as one that never succeeds."),
    HarnessLimit(
        f"one and a half times the delay of a retry, and {reconciles.LATENESS_S:g} s",
        "A reconcile that has logged no further error counts as recovered. "
        f"Under the Java Operator SDK, that delay is taken to be at least {reconcile_errors.JAVA_FIRST_DELAY_S:g} s.",
    ),
    HarnessLimit(
        f"{appointments.NEAR_S} s", "A later time that the operator has written raises no doubt if no step waits for it."
    ),
    HarnessLimit(f"{ledger.TRIES} runs", "A fault that has not happened counts as not reached."),
    HarnessLimit(f"{ledger.REPLAYS} replays", "A failure counts as not recurring."),
    HarnessLimit(f"{learning.SAMPLES_MAX} runs without a fault", "No further run is made to learn which values vary."),
    HarnessLimit(f"{faults.RESTS_MAX} idle periods of a step", "A frozen component is next resumed at the end of the step."),
    HarnessLimit(
        f"a Lease of over {leadership.DURATION_MAX_S} s", "The tests that wait for its expiry run only if you select them."
    ),
)
