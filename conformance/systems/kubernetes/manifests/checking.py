"""The entry point of `kubeproof manifests`: it reads the manifests, validates the settings, and explores each event."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Iterable, Sequence
from pathlib import Path

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.names import unknown_value
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict
from kubeproof.conformance.systems.kubernetes.inputs.nodes import Nodes
from kubeproof.conformance.systems.kubernetes.inputs.rendering import rendered
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.manifests.accepted import Acceptance
from kubeproof.conformance.systems.kubernetes.manifests.events import parse_event
from kubeproof.conformance.systems.kubernetes.manifests.incidents.results import KIND, check_manifests
from kubeproof.conformance.systems.kubernetes.manifests.problem import READABLE, Problem
from kubeproof.conformance.systems.kubernetes.manifests.properties import PROPERTIES
from kubeproof.conformance.systems.kubernetes.manifests.reading import Inputs, read_inputs
from kubeproof.conformance.systems.kubernetes.manifests.settings import Settings
from kubeproof.conformance.workers.executor import Executor


def results_of(
    settings: Settings,
    limits: Limits,
    invariants: Sequence[Invariant] = (),
    accepted: Iterable[Acceptance] = (),
    *,
    out: str | None = None,
    executor: Executor | None = None,
    progress: Callable[[int, int], None] | None = None,
    suggest: bool = True,
) -> list[Result]:
    """Return a result for each event. Raises InvalidInput."""
    begun = time.perf_counter()
    # Mistakes in the arguments are reported first, since rendering a chart and exploring it take time.
    for event in settings.events:
        parse_event(event)
    names = [*PROPERTIES]
    for each in invariants:
        if each.name in names:
            raise each.invalid("expected another name: a property has this one already")
        names.append(each.name)
    try:
        inputs = _inputs(settings, limits, invariants, accepted)
    except LimitReached as limit:
        return [_stopped(settings, limit, begun)]
    for acceptance in inputs.accepted:
        # A misspelt name would otherwise accept nothing, without a word.
        _require_known(acceptance, names)
    if out is not None:
        try:
            Path(out).mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise InvalidInput("--out", None, f"cannot create {out}: {error.strerror}") from None
    problem = Problem(
        inputs.objects,
        inputs.old,
        tuple(each.resolved(READABLE) for each in invariants),
        single_replicas=settings.single_replicas,
        scores=settings.scores,
        seed=settings.seed,
    )
    events = [*dict.fromkeys(settings.events or ["rollout"] * bool(settings.deployed))]
    try:
        return check_manifests(
            settings.subject, inputs, problem, events, limits, out=out, executor=executor, progress=progress, suggest=suggest
        )
    except LimitReached as limit:
        return [_stopped(settings, limit, begun)]
    except InvalidInput as error:  # The exploration knows objects by their names only.
        where, _, problem_ = error.args
        origins = [origin for ref, origin in inputs.origins.items() if str(ref) == where]
        raise origins[0].invalid(f"{where}: {problem_}") if len(origins) == 1 else error from None


def _stopped(settings: Settings, limit: LimitReached, begun: float) -> Result:
    return Result(settings.subject, KIND, Verdict.UNKNOWN, message=str(limit), seconds=time.perf_counter() - begun)


def _inputs(settings: Settings, limits: Limits, invariants: Sequence[Invariant], accepted: Iterable[Acceptance]) -> Inputs:
    if not settings.subject:
        raise InvalidInput("manifests", None, "expected files, or a command that prints manifests")
    return read_inputs(
        [*([rendered(settings.command, limits)] if settings.command else []), *settings.files],
        limits,
        deployed=settings.deployed,
        nodes=Nodes(settings.nodes, settings.zones, settings.node_size),
        namespace=settings.namespace,
        accepted=accepted,
        resources=[kind.plural for each in invariants for kind in each.resolved(READABLE).kinds],
        is_strict=not settings.ignore_unknown_fields,
    )


def _require_known(acceptance: Acceptance, properties: Collection[str]) -> None:
    if acceptance.property not in properties:
        raise acceptance.invalid(unknown_value(acceptance.property, properties))
    try:
        parse_event(acceptance.event or "install")
    except InvalidInput as error:
        raise acceptance.invalid(error.args[2]) from None
