"""Probes: when a container becomes ready, and when it is killed. They are not run one by one: their results are known."""

from math import inf

from kubeproof.impl.client.requests import Object
from kubeproof.impl.node.containers import Run
from kubeproof.impl.node.images import Behaviour

PERIOD_S, SUCCESSES, FAILURES = 10, 1, 3
"""The defaults of the API."""


def started_at(spec: Object, how: Behaviour, run: Run) -> float:
    """When the startup probe has succeeded. Until then there are no others."""
    return _succeeds(spec.get("startupProbe"), run.started, does=how.is_alive)


def ready_at(spec: Object, how: Behaviour, run: Run) -> float:
    """When the container becomes ready."""
    since = started_at(spec, how, run)
    return max(_succeeds(spec.get("readinessProbe"), since, does=True), run.started + how.ready_s) if how.is_ready else inf


def fails_at(spec: Object, how: Behaviour, run: Run) -> float:
    """When the startup or liveness probe has failed so often that the container is killed."""
    probe = spec.get("startupProbe") or spec.get("livenessProbe")
    if how.is_alive or not probe:
        return inf
    failures = probe.get("failureThreshold", FAILURES)
    delay_s: float = probe.get("initialDelaySeconds", 0) + failures * probe.get("periodSeconds", PERIOD_S)
    return run.started + delay_s


def _succeeds(probe: Object | None, since: float, *, does: bool) -> float:
    if not probe:
        return since
    further = probe.get("successThreshold", SUCCESSES) - 1
    return since + probe.get("initialDelaySeconds", 0) + further * probe.get("periodSeconds", PERIOD_S) if does else inf
