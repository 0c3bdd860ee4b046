"""Draws the graph of all specifications for their index, and lists their links and hypotheses for the glossary."""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.proofs.chain import list_hypotheses
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.models import catalogue
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.specification import Specification
from tools.manual.markdown import code


def draw_all(specs: Sequence[Specification]) -> str:
    """Return the graph as a Mermaid diagram."""
    edges = [f"{link.lower.name} ==> {link.upper.name}" for link in map(catalogue.load_link, catalogue.LINKS)]
    users: dict[Hypothesis, list[str]] = {}
    for spec in specs:
        edges += [f"{part.spec.name} ==> {spec.name}" for theorem in spec.theorems.values() for part in theorem.parts]
        for hypothesis in spec.list_own_hypotheses():
            if hypothesis.like:
                users.setdefault(hypothesis, []).append(spec.name)
    for hypothesis, names in users.items():
        sources = dict.fromkeys(name.partition(".")[0] for name in hypothesis.like)
        edges.append(f"{' & '.join(sources)} -.-> {hypothesis.name}([{hypothesis.name}]) -.-> {' & '.join(names)}")
    return "\n".join(["```mermaid", "flowchart LR", *(f"  {edge}" for edge in dict.fromkeys(edges)), "```"])


def list_link_rows() -> Iterator[tuple[str, ...]]:
    """Yield a row for each link."""
    for link in map(catalogue.load_link, catalogue.LINKS):
        mutants = link.product.mutants.values()
        yield (
            code(link.name),
            link.product.sentence,
            code(*link.list_proven_guards()),
            " ".join(mutant.sentence for mutant in mutants),
            code(*(mutant.breaks for mutant in mutants)),
        )


def list_hypothesis_rows(specs: Sequence[Specification]) -> Iterator[tuple[str, ...]]:
    """Yield a row for each hypothesis, with the guarantees that rest on it through all links."""
    guarantees: dict[Hypothesis, list[str]] = {}
    for spec in specs:
        common = list_hypotheses(spec)
        for hypothesis in common:
            guarantees.setdefault(hypothesis, []).append(f"{spec.name}.*")
        for target in select_targets(spec, None):
            for hypothesis in list_hypotheses(spec, target):
                if hypothesis not in common:
                    guarantees.setdefault(hypothesis, []).append(f"{spec.name}.{target.name}")
    for hypothesis, names in guarantees.items():
        kind = "unproven link" if hypothesis.is_unproven_link else ""
        yield f"`{hypothesis.name}`", hypothesis.sentence, kind, "unmet" if hypothesis.unmet else "", code(*names)
