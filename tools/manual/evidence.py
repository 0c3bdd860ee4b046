"""Lists what ties each specification to the release, for the index in docs/specifications/."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from kubeproof.conformance.catalogue import SUBJECTS
from kubeproof.conformance.check.coverage.claims import Coverage, Tally, load_claims, measure_coverage
from kubeproof.conformance.proofs.chain import list_direct_links, list_hypotheses
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.models.logic.specification import Specification
from tools.manual.markdown import code

HEADS = ("specification", "proven", "on", "hypotheses", "unmet among them", "the reference refines it in", "actions", "guards")


def list_evidence_rows(specs: Sequence[Specification]) -> Iterator[tuple[str, ...]]:
    """Yield a row for each specification."""
    for spec in specs:
        hypotheses = {each: None for target in select_targets(spec, None) for each in list_hypotheses(spec, target)}
        coverage = measure_coverage(spec, load_claims(spec))
        yield (
            f"[{spec.name}]({spec.name}.md)",
            _count_proven(spec),
            code(*dict.fromkeys(link.lower.name for link in list_direct_links(spec))),
            str(len(hypotheses)),
            code(*(hypothesis.name for hypothesis in hypotheses if hypothesis.unmet)),
            code(*(subject.name for subject in SUBJECTS if spec.name in subject.maps)) or "nothing",
            _count_covered(coverage.actions),
            _count_covered(coverage.guards),
        )


def list_reason_rows(specs: Sequence[Specification]) -> Iterator[tuple[str, ...]]:
    """Yield a row for each reason why no trace shows something, and one for what a specification has left without a reason."""
    for spec in specs:
        coverage = measure_coverage(spec, load_claims(spec))
        groups: defaultdict[str, list[str]] = defaultdict(list)
        for tally in coverage:
            for name, reason in tally.unseen.items():
                groups[reason].append(name)
        if left := [*coverage.actions.open, *coverage.guards.open]:
            groups["**Not covered, and no reason is known.**"] = left
        for reason, names in groups.items():
            yield f"`{spec.name}`", _abridge(names, coverage), reason


def summarize_evidence(spec: Specification) -> str:
    """Return the sentences for the page of a specification."""
    coverage = measure_coverage(spec, load_claims(spec))
    actions, guards = (f"{len(tally.covered)} of {tally.total}" for tally in (coverage.actions, coverage.guards))
    return (
        f"Mutants that must break a property: {len(spec.mutants)}. Runs that must be possible: {len(spec.witnesses)}."
        f" [Real traces](README.md#evidence) cover {actions} actions and {guards} guards."
    )


def _count_proven(spec: Specification) -> str:
    safety = sum(bool(claim.source) for claim in spec.properties.values())
    liveness = sum(bool(theorem.source) for theorem in spec.theorems.values())
    return f"{safety} safety" + (f", {liveness} liveness" if liveness else "")


def _count_covered(tally: Tally) -> str:
    return f"{len(tally.covered)} of {tally.total}" + (f" ({len(tally.open)} open)" if tally.open else "")


def _abridge(names: Sequence[str], coverage: Coverage) -> str:
    """Name actions and guards. An action stands for its guards, too."""
    if len(names) == coverage.actions.total + coverage.guards.total:
        return "all"
    return code(*(name for name in names if "." not in name or name.partition(".")[0] not in names))
