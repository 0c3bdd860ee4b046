"""No waiting time or maximum can be added to a harness without a decision on whether its users must know it."""

import re
from pathlib import Path
from types import SimpleNamespace
from typing import get_args

import pytest

from kubeproof.conformance.operators.harness.record import FaultLimit
from kubeproof.conformance.operators.harness.timeline.log import REPORTS_MAX, Log

limits = pytest.importorskip("kubeproof.conformance.operators.limits", exc_type=ImportError)
ROOT = Path(limits.__file__).parents[1]
NO_LIMITS = {
    "it says how often something is polled or sent": """
        activity.SAMPLE_S campaign.TICK_S cleanup.POLL_S cluster.POLL_S driver.DELAY_MIN_S event_loop.WAIT_MAX_S failovers.PAUSE_S
        idleness.PAUSE_MAX_S idleness.PAUSE_MIN_S kubelets.HEARTBEAT_S kubelets.RETRY_S lease.RENEWAL_S load.TICK_S
        lock_step.SLICE_MAX_S lock_step.WEBHOOK_POLL_S partition.POLL_S pings.POLL_S play.HEARTBEAT_S retries.PAUSE_S
        sandbox.POLL_S sandbox.RELIST_S shutdown.EXIT_POLL_S standby.POLL_S stubs.RETRY_S survey.PERIOD_S testbed.POLL_S
        watch.POLL_S watches.RETRY_S probe.REPETITION_PAUSE_S stage.SAMPLE_S""",
    "it bounds an input, an output or a resource": """
        activity.OPEN_MAX campaign.GROUPS_MAX campaign.TESTS_PER_PROCESSOR_MAX groups.DIFF_LINES_MAX groups.EVENTS_MAX
        last_error.SHOWN_MAX log.LINES_MAX masks.GAPS_MAX names.ANSWERS_MAX namespaces.HOSTNAME_MAX namespaces.MESSAGE_MAX
        oracles.VALUE_LENGTH_MAX __init__.NODES_MAX points.PREFIX_MAX process.LINE_MAX process.PROBED_MAX repository.CHARTS_MAX
        shrinking.CONTEXT_MAX shrinking.LINES_MAX steps.WAIT_MAX_S testbed.LINES_MAX health.HOSTS_MAX
        omissions.EXPLAINED_MAX omissions.REASON_MAX batches.CASES_MAX recorder.TURN_MAX_S reference_server.CALL_S
        log_fields.BLOCK_LINES_MAX""",
    "a test that reaches it has a gap, which names it": "log.REPORTS_MAX",
    "it is a value in the setup, the checks or the cleanup of a test": """
        cleanup.NAMESPACE_DELAY_S cluster.CONTAINER_AGE_S cluster.REVISIONS_SKIPPED_MAX election.SHORT_DURATION_S faults.DELAY_S
        lease.DURATION_S leases.LONG_S leases.SHORT_S moves.DRAWS_MAX options.PATIENCE_S preparation.ROUTES_S preparation.TOKEN_S
        process.DEATH_S replacement.ATTACHER_PERIOD_S rival.OFFSET_S rollout.REPLICAS_MAX rules.SKEW_S scripts.SHORT_LEASE_S
        scripts.SKEW_S states.DAY_S appointments.MARGIN_S reconciles.DOUBLINGS_MAX reconciles.FIRST_DELAY_S
        stage.CALM_FOR_S stage.MINUTE_S stage.STARTED_S""",
    "it is a tolerance in reading the times of a trace": "periods.SKEW_S trace.BRIEF_S",
    "it leaves a write uncompared, and the result names the effects of such writes": """
        failovers.BACKOFF_S preemption.TIED_MAX syncs.CACHES_MAX""",
    "only `kubeproof check --whole-cluster` uses it, since a test names its rests": "periods.LONG_REST_S periods.REST_S",
}


def test_each_limit_of_a_fault_is_described():
    assert (*limits.OF_FAULTS,) == get_args(FaultLimit)


@pytest.mark.parametrize("package", ["operators", "conform"])
def test_each_time_and_maximum_is_declared_or_ends_nothing(package):
    constants = set()
    for path in (ROOT / package).rglob("*.py"):
        if not path.is_relative_to(ROOT / "conform" / "real_replay"):  # That is `kubeproof replay --real`.
            constants |= {f"{path.stem}.{name}" for name in re.findall(r"(?m)^(\w+_(?:S|MAX)) = \d", path.read_text())}
    source = (ROOT / package / "limits.py").read_text().replace(" import ", ".")
    declared = set(re.findall(r"\w+\.[A-Z_]+\b", source))
    assert constants & declared
    assert constants - declared - set(" ".join(NO_LIMITS.values()).split()) == set()


def test_a_log_that_may_have_dropped_a_failure_has_a_gap():
    log = Log(SimpleNamespace(objects={}), None, None, "the operator")
    log.handler_runs.extend([None] * (REPORTS_MAX - 1))
    assert not log.gaps
    log.handler_runs.append(None)
    [gap] = log.gaps
    assert "only the last were checked" in gap.reason


def test_the_gap_stays_when_the_later_errors_are_over():
    cluster = SimpleNamespace(objects={}, step=1, writes=[], wall=SimpleNamespace(read=lambda: 0.0))
    log = Log(cluster, SimpleNamespace(faults=()), None, "the operator")
    log.reconciles.errors.extend([None] * (REPORTS_MAX + 1))
    log.note("log", "started")
    log.reconciles.errors.clear()
    assert log.gaps
