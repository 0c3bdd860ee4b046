"""What a shipped specification rests on: links to other specifications, and the named hypotheses of all of them.

prove.py adds the obligations of these links to each property, so that a broken layer below is never `holds` above.
"""

from collections.abc import Iterator
from functools import cache

from msgspec import UNSET

from kubeproof.conformance.proofs.releases import DEFAULT_RELEASES, Releases
from kubeproof.conformance.run.results.details.proof import NamedHypothesis
from kubeproof.models import catalogue
from kubeproof.models.logic.hypotheses import Hypothesis
from kubeproof.models.logic.links import Link
from kubeproof.models.logic.obligations import names_below
from kubeproof.models.logic.prover import Task
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.theorems import Theorem


def list_direct_links(spec: Specification) -> list[Link]:
    """Return the links whose upper side is this specification. A custom one has none, whatever its name."""
    links = [catalogue.load_link(name) for name in catalogue.LINKS if name.startswith(f"{spec.name}_on_")]
    return [link for link in links if link.upper is spec]


def find_link(spec: Specification) -> Link | None:
    """Return the link whose product this is."""
    if spec.name in catalogue.LINKS and catalogue.load(spec.name) is spec:
        return catalogue.load_link(spec.name)
    return None


def list_links(spec: Specification) -> list[Link]:
    """Return all links that the results of a specification need, the lowest first. Only its own include second proofs."""
    own = find_link(spec)
    direct = [own] if own else list_direct_links(spec)
    links = _add_lower_links(direct)
    if direct and spec.name == catalogue.THEOREM:
        links.append(catalogue.load_link(catalogue.THEOREM_REFINES))
    return links


def list_own_links(spec: Specification) -> list[Link]:
    """Return the links that the results of a specification need, and of which it is a side."""
    return [link for link in list_links(spec) if spec is link.upper or spec is link.lower]


def _add_lower_links(links: list[Link]) -> list[Link]:
    found = [below for link in links for below in (*_add_lower_links(_list_first_proofs(link.lower)), link)]
    return list(dict.fromkeys(found))


def _list_first_proofs(spec: Specification) -> list[Link]:
    return [link for link in list_direct_links(spec) if not is_second_proof(link)]


@cache
def list_link_tasks(link: Link) -> tuple[Task, ...]:
    """Return the obligations of a link, and those of the invariants that they assume."""
    used = [Task(spec.name, name) for spec, each in link.uses for name in names_below(spec, each)]
    return tuple(dict.fromkeys([*used, *(Task(link.name, name) for name in link.list_obligations())]))


def list_open_guards(spec: Specification) -> list[str]:
    """Return the assumed guards ("specification.action.guard") of all layers that have neither a link nor a hypothesis.

    A link that takes an action must prove its assumed guards even if another link does, since it claims to stand alone. The
    guards of a custom specification are listed among its hypotheses instead.
    """
    if not is_shipped(spec):
        return []
    links = list_links(spec)
    found = []
    for layer in [*(side for link in links for side in (link.lower, link.upper)), spec]:
        direct = list_direct_links(layer)
        proven = {guard for link in direct for guard in link.list_proven_guards()}
        unproven = {guard for link in direct if link in links for guard in link.list_unproven_guards()}
        for guard in layer.assumed:
            if layer.find_hypothesis(guard) is None and (guard not in proven or guard in unproven):
                found.append(f"{layer.name}.{guard}")
    return list(dict.fromkeys(found))


def list_omissions(link: Link) -> list[str]:
    """Return what a link leaves out without saying so, each as a sentence."""
    from kubeproof.models.scope.reads import list_unexplained_reads  # It imports most specifications.

    unplaced = [f"{link.name} does not say whether {name} is stored" for name in link.list_unplaced_symbols()]
    unproven = list_unexplained_reads(link.upper) if link.stored else []
    return [*unplaced, *(f"{guard} reads the store without a link, a hypothesis or a reason" for guard in unproven)]


def is_shipped(spec: Specification) -> bool:
    """Whether this is a specification or a link of the catalogue, and not a custom one of the same name."""
    return spec.name in (*catalogue.NAMES, *catalogue.LINKS) and catalogue.load(spec.name) is spec


def _list_unlinked(spec: Specification) -> list[Hypothesis]:
    """Return an unproven link for each open guard of a custom specification, which has no links, even if it extends ours."""
    if is_shipped(spec):
        return []
    guards = (guard for guard in spec.assumed if spec.find_hypothesis(guard) is None)
    return [Hypothesis(guard, _state_open_guard(*guard.split(".", 1)), provable=True) for guard in guards]


def _state_open_guard(action: str, guard: str) -> str:
    return f"whenever the action {action} happens, its guard {guard} is true, although no code checks that"


def is_second_proof(link: Link) -> bool:
    """Whether earlier links prove all its guards, so that no result needs its hypotheses."""
    links = list_direct_links(link.upper)
    proven = {guard for earlier in links[: links.index(link)] for guard in earlier.list_proven_guards()}
    return bool(proven) and proven.issuperset(link.list_proven_guards())


def list_hypotheses(spec: Specification, target: Property | Theorem | None = None) -> list[Hypothesis]:
    """Return the hypotheses of a property, or those of all properties, through all links."""
    found: list[str | Hypothesis] = []
    own = find_link(spec)
    for link in [own] if own else _list_first_proofs(spec):
        found += (*list_hypotheses(link.lower), *link.product.hypotheses)
        found += (each for each in link.product.list_hypotheses() if each not in link.upper.mechanisms)
        found += link.list_used_hypotheses()
    found += (*spec.list_hypotheses(), *_list_unlinked(spec))
    if target is not None:
        found += target.hypotheses
    if isinstance(target, Theorem):
        found += (assumed for part in target.parts for assumed in list_hypotheses(part.spec, part.theorem))
    return [each for each in dict.fromkeys(found) if isinstance(each, Hypothesis)]


def list_unmet(spec: Specification, target: Property | Theorem, releases: Releases = DEFAULT_RELEASES) -> list[str]:
    """Return the names of the hypotheses of a property that a release can break by itself."""
    return [hypothesis.name for hypothesis in list_hypotheses(spec, target) if releases.can_break(hypothesis)]


def name_hypothesis(hypothesis: Hypothesis, releases: Releases = DEFAULT_RELEASES) -> NamedHypothesis:
    """Return a hypothesis as results have it."""
    fixes = [*map(str, hypothesis.list_fixes())] or UNSET
    is_unmet = releases.can_break(hypothesis)
    return NamedHypothesis(hypothesis.name, hypothesis.sentence, is_unmet, hypothesis.is_unproven_link, fixes)


def list_foundations(spec: Specification) -> Iterator[str]:
    """Yield what a specification takes from others by proof, directly or through others."""
    assumed = list_hypotheses(spec)
    for link in reversed(list_links(spec)):
        if link.lower is spec:
            yield f"this specification implements {link.upper.name}: {link.product.sentence}"
        elif link.upper is spec and is_second_proof(link):
            further = "".join(
                f" It also assumes {each.name}: {each}." for each in list_hypotheses(link.product) if each not in assumed
            )
            yield f"from {link.lower.name}, as a second proof: {link.product.sentence}{further}"
        else:
            yield f"from {link.lower.name}{'' if link.upper is spec else f', for {link.upper.name}'}: {link.product.sentence}"
    parts = [part for theorem in spec.theorems.values() if theorem.source for part in theorem.parts]
    yield from dict.fromkeys(f"from {part.spec.name}: {part.theorem.sentence}" for part in parts)


def draw_graph(spec: Specification) -> list[str]:
    """Return a tree of all that a specification rests on, or no lines if that is nothing."""
    branches = _list_branches(spec, list_direct_links(spec), [*spec.list_own_hypotheses(), *_list_unlinked(spec)])
    if spec.name == catalogue.THEOREM and list_links(spec):
        link = catalogue.load_link(catalogue.THEOREM_REFINES)
        branches.insert(0, [f"refines {link.upper.name}: {link.product.sentence}"])
    return [spec.name, *_draw_branches(branches)] if branches else []


def _list_branches(spec: Specification, links: list[Link], hypotheses: list[Hypothesis]) -> list[list[str]]:
    branches = []
    for link in links:
        below = _list_branches(link.lower, _list_first_proofs(link.lower), [*link.lower.hypotheses, *link.product.hypotheses])
        proven = "proven again" if is_second_proof(link) else "proven"
        branches.append([f"{proven} from {link.lower.name}: {link.product.sentence}", *_draw_branches(below)])
    for theorem in spec.theorems.values():
        if theorem.source:
            for part in theorem.parts:
                below = _list_branches(part.spec, _list_first_proofs(part.spec), list_hypotheses(part.spec, part.theorem))
                branches.append([f"proven from {part.spec.name}: {part.theorem.sentence}", *_draw_branches(below)])
    for hypothesis in hypotheses:
        kind = "unproven link" if hypothesis.is_unproven_link else "hypothesis"
        unmet = " (real clusters can break it)" if hypothesis.unmet else ""
        if fixes := hypothesis.list_fixes():
            unmet = f" (real clusters can break it before {', '.join(map(str, fixes))})"
        branches.append([f"{kind} {hypothesis.name}{unmet}: {hypothesis}"])
    return branches


def _draw_branches(branches: list[list[str]]) -> Iterator[str]:
    for position, (first, *rest) in enumerate(branches, start=1):
        yield f"+-- {first}"
        indent = "    " if position == len(branches) else "|   "
        yield from (indent + line for line in rest)
