"""Declares each waiting time and count with which a test of `kubeproof conform` decides that something is over.

docs/generated/harness-limits.md is generated from these lists. A controller manager or a scheduler runs in the harness of
operators, so the limits in operators/limits.py apply to it, too.
"""

from kubeproof.conformance.conform import components, versions
from kubeproof.conformance.conform.apiserver import reads, work
from kubeproof.conformance.conform.cluster import (
    campaign,
    failovers,
    interference,
    kubelets,
    player,
    repeating,
    steps,
    survey,
)
from kubeproof.conformance.conform.cluster.checker import replay
from kubeproof.conformance.conform.cluster.shrinking import BUDGET_S
from kubeproof.conformance.conform.corpus import stage
from kubeproof.conformance.conform.corpus.trial import REPETITIONS
from kubeproof.conformance.conform.elector import driver, pings, scene
from kubeproof.conformance.conform.generated import excusing, shrinking, trial
from kubeproof.conformance.conform.store import concurrency, leases, progress
from kubeproof.conformance.operators.limits import HarnessLimit
from kubeproof.conformance.record.etcd import load
from kubeproof.conformance.record.kubernetes import retries
from kubeproof.conformance.run.process import fault_commands
from kubeproof.conformance.systems.kubernetes.corpus.case import STEP_S
from kubeproof.conformance.systems.kubernetes.corpus.reference import WRITES_MAX

OF_COMPONENTS = (
    HarnessLimit(
        f"{max(components.BATCHING.values()):g} s of silence",
        "It replaces each shorter wait for the scheduler and the controllers of Jobs and EndpointSlices, which delay their work.",
    ),
    HarnessLimit(f"{versions.VERSION_S} s", "A program that has not printed its version is killed."),
    HarnessLimit(f"{excusing.REWRITES_MAX} writes of one object", "A step of a generated plan does not converge."),
    HarnessLimit(f"{trial.REPLAYS} replays", "The failure of a generated plan counts as not recurring."),
    HarnessLimit(f"{shrinking.RUNS_MAX} runs", "The shrinking of a generated plan ends."),
    HarnessLimit(
        f"{STEP_S} s",
        f"A step of a case of the corpus ends, so a later write belongs to the next one. If the component was delayed, it still "
        f"gets {STEP_S - stage.SHORTER_S} s after that.",
    ),
    HarnessLimit(f"over {stage.DELAY_MAX_S} s of delay", "The run of a case is not compared, since the machine was too busy."),
    HarnessLimit(
        f"{stage.START_MAX_S} s without a watch, or {stage.BUSY_MAX_S} s without rest",
        "The cases that share the component's process could not be run.",
    ),
    HarnessLimit(f"{WRITES_MAX} writes in one step", "Further writes of that case are refused, and the run cannot agree."),
    HarnessLimit(
        f"{REPETITIONS} repetitions", "A case whose difference has not recurred, and that no run agrees with, is `unknown`."
    ),
)

OF_CLUSTERS = (
    HarnessLimit(
        f"{campaign.QUICK_S:g} s without a change",
        f"A step ends if no write is expected. In a repetition or a failover this takes at least {campaign.CAREFUL_S:g} s. "
        f"It also waits for a container that starts or exits within {kubelets.SOON_S:g} s.",
    ),
    HarnessLimit(
        "the patience without a change",
        "An expected write is missing, or a component is absent. "
        f"A difference that is already confirmed gets {player.KNOWN_S:g} s.",
    ),
    HarnessLimit(
        f"{player.UNSEEN_S:g} s", "A step stops waiting for an optional write, such as the rejection of a pod that fits nowhere."
    ),
    HarnessLimit(f"{player.AFTERMATH_S:g} s after the last step", "A plan ends, so a later wrong write is not observed."),
    HarnessLimit(f"up to {max(survey.DELAYS_S.values())} s more", "The namespace controller or the collector of pods is absent."),
    HarnessLimit(f"{steps.TARGET_S:g} s", "A step stops waiting for the object that it selects."),
    HarnessLimit(
        f"{player.CHANGES_MAX:,} changes, or {player.LOOP_MIN} and {failovers.RECOVERY_PATIENCES + 1} times the patience",
        "A step that still goes on violates `converges`, and ends its plan. "
        f"Only its first {replay.RESTLESS_CHANGES_MAX} changes are checked.",
    ),
    HarnessLimit(f"{failovers.RECOVERY_PATIENCES} times the patience", "The cluster has not recovered from a failover."),
    HarnessLimit(
        f"{retries.RETRIES_MAX} retries, at most {retries.LONGEST_PAUSE_S} s apart",
        "A request with `Retry-After` has failed. "
        f"Without that header, a step is retried for the patience, and other requests for {retries.RETRY_S:g} s.",
    ),
    HarnessLimit(f"over {interference.STRAYS_MAX} pods on real nodes", "A plan ends early."),
    HarnessLimit(
        f"{campaign.CLOUD_RETRIES_MAX} retries", "A plan whose unready node a cloud keeps deleting leaves its feature `unknown`."
    ),
    HarnessLimit(f"{repeating.REPETITIONS} repetitions", "A difference counts as not recurring."),
    HarnessLimit(f"{BUDGET_S} s", "The shrinking of a plan ends."),
)

OF_API_SERVERS = (
    HarnessLimit("`--duration`", "A phase of load ends. A fault ends after up to twice this time."),
    HarnessLimit("`--timeout`", "A watch event is missing."),
    HarnessLimit(f"{fault_commands.RECOVERY_FACTOR} times `--timeout`", "A server has not recovered from a fault."),
    HarnessLimit(f"{work.ATTEMPTS} attempts", "An error counts as permanent."),
    HarnessLimit(f"{reads.PAGES_MAX} pages", "A list is not read any further."),
)

OF_STORES = (
    HarnessLimit("`--timeout`", "A response, an event or a notification is missing."),
    HarnessLimit(f"{progress.BLOCK_S:g} s at the median", "Progress notifications are too slow for Kubernetes."),
    HarnessLimit(f"{fault_commands.RECOVERY_FACTOR} times `--timeout`", "A member has not recovered from a fault."),
    HarnessLimit(f"{load.CATCH_UP_S:g} s after a fault", "A watch that lacks events has fallen silent."),
    HarnessLimit(f"{fault_commands.STALL_S:g} s", "A slow response shows that a fault has taken effect."),
    HarnessLimit(f"{leases.TOLERANCE_S:g} s before its time", "A lease has expired too early."),
    HarnessLimit(
        f"{concurrency.FURTHER_ROUNDS} further histories", "A kind of request that has never succeeded is not tried again."
    ),
)

OF_ELECTORS = (
    HarnessLimit(f"{driver.START_S} s", "A process that has not requested its lock has failed to start."),
    HarnessLimit("twice the takeover time of its timers", "A candidate has failed to take a free lock."),
    HarnessLimit(f"{scene.OVERTIME:g} Lease durations", "A leader that should have stopped is no longer observed."),
    HarnessLimit(f"{scene.SETTLING_S:g} s", "A process is assumed to have read a response."),
    HarnessLimit(f"{pings.SILENCE_S} s", "A client counts as one that sends no pings on a silent connection."),
)
