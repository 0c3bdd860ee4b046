"""Describes what ties each specification to the release, for its page on the site and for the lookup."""

from collections import defaultdict
from collections.abc import Iterator, Sequence

from kubeproof.conformance.catalogue import SUBJECTS
from kubeproof.conformance.check.coverage.claims import Coverage, Tally, load_claims, measure_coverage
from kubeproof.conformance.proofs.chain import list_direct_links, list_hypotheses
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.models.logic.specification import Specification
from tools.manual.markdown import code, table

COLUMNS = {
    "specification": "The name that `kubeproof prove` and `kubeproof spec` take.",
    "proven claims": "How many safety properties and liveness theorems are proven. A safety property holds at every moment, and"
    " a liveness theorem says that something happens in the end.",
    "builds on": "The lower specifications that are proven to provide what it assumes.",
    "hypotheses": "How many assumptions its proofs need, including those of the lower specifications.",
    "unmet hypotheses": "Those of them that a real cluster can break.",
    "code is checked in": "The systems of `kubeproof explore` in which `--refines` checks that the specification allows each step"
    " of kubeproof's own implementation. [The refinement check](../proofs.md) explains how.",
    "covered actions": "How many of its actions occur in"
    " [recordings of the real components](../../traces/specifications/README.md)."
    " An action or a guard is *open* if it is not covered, and the files beside the recordings give no reason for that.",
    "covered guards": "How many of its guards are tested by these recordings. To test a guard, we falsify a recording in such a"
    " way that this guard, and no other, rejects it.",
}
"""The meaning of each column of the table of evidence."""


def describe_all(specs: Sequence[Specification]) -> Iterator[str]:
    """Yield the section with the table of evidence."""
    yield "## Evidence"
    yield (
        "A proof is worth little if its specification does not describe the real component. So each specification is compared"
        " with code and with recordings of real runs, which `kubeproof verify --shipped` repeats."
        " The table below has these columns:"
    )
    yield "\n".join(f"- **{head.capitalize()}.** {meaning}" for head, meaning in COLUMNS.items())
    yield table([*COLUMNS], list_evidence_rows(specs)).rstrip()
    yield "In these recordings, the kubelets and the cloud are not real ones: kubeproof's own implementation stands in for them."
    yield (
        "The evidence for `membership` and `reads` is weaker, because their recordings are not checked directly, and"
        " `check --spec` does not take them. They hold a digest of each step of etcd-io/raft, which ran with kubeproof's storage,"
        " network and application. kubeproof's own Raft [replays](../../traces/specifications/README.md#replayed-recordings)"
        " these steps and must reproduce each digest, and its steps are then checked against the specification."
        " To test a guard, we change what a member has received, held or sent in a single step, and check only that step."
        " That shows that the guard is needed to reject the step, but not that a whole run can lead there."
    )


def describe_uncovered(specs: Sequence[Specification]) -> Iterator[str]:
    """Yield the last section of the index page."""
    yield "## What real traces do not cover"
    yield (
        "This table says why no recording covers certain actions and guards. `ACTION.GUARD` names a single guard, and the name"
        " of an action also stands for all its guards. The reasons are model-labelled."
    )
    yield table(("specification", "actions and guards", "why no recording covers them"), list_reason_rows(specs)).rstrip()


def list_evidence_rows(specs: Sequence[Specification]) -> Iterator[tuple[str, ...]]:
    """Yield a row for each specification."""
    for spec in specs:
        hypotheses = {each: None for target in select_targets(spec, None) for each in list_hypotheses(spec, target)}
        coverage = measure_coverage(spec, load_claims(spec))
        yield (
            spec.name,
            _count_proven(spec),
            code(*dict.fromkeys(link.lower.name for link in list_direct_links(spec))) or "none",
            str(len(hypotheses)),
            code(*(hypothesis.name for hypothesis in hypotheses if hypothesis.unmet)) or "none",
            code(*(subject.name for subject in SUBJECTS if spec.name in subject.maps)) or "none",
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


def describe(spec: Specification) -> Iterator[str]:
    """Yield the section about evidence for the page of a specification."""
    actions, guards = measure_coverage(spec, load_claims(spec))
    yield "## Evidence"
    yield "A proof can succeed because the model is wrong, so the model is tested in three ways:"
    yield (
        "- **Would the claims notice a bug?** A *mutant* is a version of the model with a deliberate mistake, such as a missing"
        f" guard. This specification declares {len(spec.mutants) or 'none'}, and `kubeproof prove {spec.name} --mutants` checks"
        " that each one violates a claim.\n"
        "- **Can anything happen at all?** A model that can take no step would keep every property. A *witness* is an example run"
        f" that the model must allow. This specification has {len(spec.witnesses) or 'none'},"
        " and `kubeproof prove` checks that each is possible.\n"
        f"- **Do the real components behave like this?** Recordings of them cover {len(actions.covered)} of the model's"
        f" {actions.total} actions, and {len(guards.covered)} of its {guards.total} guards."
        " An action is covered if it occurs in a recording. A guard is a condition of an action. To test one,"
        " kubeproof edits a recording so that it shows a mistake. The guard is covered if the model rejects that recording,"
        " and accepts it without this guard. The manual"
        " [describes these recordings](../generated/specifications.md#evidence),"
        " and [lists what they miss](README.md#what-real-traces-do-not-cover)."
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
