"""Describes the specifications in Markdown. Only the site has these pages (tools/site)."""

import tomllib
from collections.abc import Iterable, Iterator
from pathlib import Path

from kubeproof.conformance.proofs.chain import list_direct_links, list_hypotheses
from kubeproof.conformance.proofs.describe import STRENGTHS, compare_with_release, state_claim, state_specification
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.models import catalogue
from kubeproof.models.logic import Hypothesis
from kubeproof.models.logic.specification import Property, Specification, Strength
from kubeproof.models.logic.theorems import Theorem
from tools.manual import evidence, links
from tools.manual.markdown import code, table

REFINEMENTS = Path(__file__).parents[2] / "conformance/systems/refinements.toml"
CLAIM_HEADS = ("what it says", "where it comes from", "further assumptions")


def pages() -> dict[str, str]:
    """The text of each page, by file name."""
    specs = [catalogue.load(name) for name in catalogue.NAMES]
    return {f"{spec.name}.md": _joined(page(spec)) for spec in specs} | {"README.md": _joined(index(specs))}


def tabulate_sources() -> str:
    """Return the table of the lookup, which stands in for these pages outside the site."""
    specs = map(catalogue.load, catalogue.NAMES)
    return table(
        ("name", "what it proves"), [(f"[{spec.name}]({locate_source(spec)})", state_specification(spec)) for spec in specs]
    )


def write_evidence() -> str:
    """Return the section of the lookup that says how far real recordings cover each specification."""
    return _joined(evidence.describe_all([*map(catalogue.load, catalogue.NAMES)]))


def locate_source(spec: Specification) -> str:
    """Return the path of a specification's module from a folder within docs/."""
    is_package = Path(catalogue.__file__).with_name(spec.name).is_dir()
    return f"../../models/{spec.name}/__init__.py" if is_package else f"../../models/{spec.name}.py"


def index(specs: list[Specification]) -> Iterator[str]:
    """The blocks of the index page."""
    yield "# Specifications"
    yield (
        "A *specification* is a mathematical model of the design of one part of etcd or Kubernetes. It lists the *actions* that"
        " this part can take, and for each action its *guards*: the conditions without which it cannot happen."
        " `kubeproof prove NAME` proves the properties of a specification for any number of members, nodes or pods."
        " A proof is about the design, and not about the code of etcd or Kubernetes."
        " [What is proven](../proofs.md) explains the main theorem, and how far you can trust it."
    )
    yield (
        "Each specification has a page with its properties, the assumptions of their proofs, and the evidence that it describes"
        " the real component. `kubeproof spec NAME` prints the whole model, and `kubeproof help ID` explains any name in it."
    )
    yield (
        "The last column says whether you can rely on all properties of a specification in a real cluster. If it says no,"
        " some of them may still be guaranteed, and the specification's page says which."
    )
    rows = [(f"[{spec.name}]({spec.name}.md)", spec.sentence, _summarize_release(spec)) for spec in specs]
    yield table(("specification", "what it proves", "does a real cluster guarantee all of that?"), rows).rstrip()
    yield from _describe_links(specs)
    yield from _describe_hypotheses(specs)
    yield from evidence.describe_uncovered(specs)


def _describe_links(specs: list[Specification]) -> Iterator[str]:
    yield "## Links"
    yield (
        "The specifications form layers. For example, the controllers rely on the API server, which relies on etcd."
        " A *link* is a proof that a lower specification provides what an upper one assumes."
    )
    yield links.draw_all(specs)
    yield (
        "A thick arrow is such a proof, and leads from the lower specification to the upper one. A dotted arrow passes through"
        " an [assumption](#hypotheses) that no link proves: the lower specification has a property that says the same,"
        " but only in its own terms."
    )
    yield (
        "A link is called `UPPER_on_LOWER`, and `kubeproof help NAME` says what it proves."
        f" These are all links: {code(*catalogue.LINKS)}."
    )


def _describe_hypotheses(specs: list[Specification]) -> Iterator[str]:
    yield "## Hypotheses"
    yield (
        "A *hypothesis* is an assumption of a proof. Most hypotheses are about the world, for example that a disk keeps what"
        " was synced to it. A hypothesis about a lower layer, which a link could prove but does not, is called an"
        " *unproven link*. `kubeproof help NAME` explains a hypothesis, and lists the properties that need it."
    )
    unmet = {each.name for spec in specs for each in _list_all_hypotheses(spec) if each.unmet}
    yield (
        "A hypothesis is *unmet* if some release of Kubernetes or etcd can break it with its default settings. A property that"
        " needs it is proven, but that release does not guarantee it. For example, Kubernetes does not stop the writes of a"
        f" former leader, so `fencing` is unmet. These are all unmet hypotheses: {code(*sorted(unmet))}."
    )


def page(spec: Specification) -> Iterator[str]:
    """The blocks of a specification's page."""
    yield from (f"# {spec.name}", state_specification(spec))
    yield (
        f"This is one of kubeproof's [specifications](README.md). `kubeproof prove {spec.name}` proves the claims below for a"
        f" system of any size, and `kubeproof spec {spec.name}` prints [the model]({locate_source(spec)}) with its formulas."
    )
    yield from _describe_properties(spec)
    yield from _describe_liveness(spec)
    yield from _describe_assumptions(spec)
    yield from _describe_release(spec)
    yield from evidence.describe(spec)
    yield from _describe_refinement(spec)


def _describe_refinement(spec: Specification) -> Iterator[str]:
    if coverage := tomllib.loads(REFINEMENTS.read_text()).get(spec.name):
        yield "## Refinement"
        yield (
            f"The proof is about the specification. To tie it to code, `kubeproof explore SCENARIO --refines {spec.name}` checks"
            " that the specification allows each step of kubeproof's own implementation."
        )
        yield coverage.strip()


def _summarize_release(spec: Specification) -> str:
    if spec.release is None or spec.release.differs:
        return "No, because the real component differs from the model."
    if spec.release.unmet:
        return "No, because some releases can break an assumption."
    return "Yes, within the limits that the page lists." if spec.release.caveats else "Yes."


def _describe_properties(spec: Specification) -> Iterator[str]:
    if promises := [each for each in spec.properties.values() if each.source]:
        yield "## Properties"
        yield (
            "These properties hold throughout every run of the model that meets their assumptions. They are about the actual"
            " state, and not about a cache, unless they say otherwise."
            " The last column names the [assumptions](#assumptions) that a proof needs in addition to those that all"
            " proofs on this page share."
        )
        yield table(("property", *CLAIM_HEADS), (_describe_claim(spec, each) for each in promises)).rstrip()


def _describe_liveness(spec: Specification) -> Iterator[str]:
    theorems = [theorem for theorem in spec.theorems.values() if theorem.source]
    if not theorems:
        return
    yield "## Liveness"
    yield (
        "A liveness theorem says that something good happens in the end, but not how long that takes. No system makes progress"
        " under every sequence of faults, so each theorem has conditions, which follow the table. An action is *weakly fair* if"
        " it cannot stay possible for ever without happening."
    )
    yield table(("theorem", *CLAIM_HEADS), (_describe_claim(spec, each) for each in theorems)).rstrip()
    for theorem in theorems:
        if conditions := _list_conditions(theorem):
            yield f"`{theorem.name}` is proven for the runs that meet these conditions from some moment on:"
            yield ";\n".join(f"- {condition}" for condition in conditions) + "."


def _describe_claim(spec: Specification, claim: Property | Theorem) -> tuple[str, ...]:
    sentence = state_claim(spec, claim)
    if isinstance(claim, Property) and claim.strength is Strength.VIEW_RELATIVE:
        sentence += f" It is about {STRENGTHS[claim.strength]}."
    common = list_hypotheses(spec)
    further = [hypothesis.name for hypothesis in list_hypotheses(spec, claim) if hypothesis not in common]
    return code(claim.name), sentence, claim.source, code(*further) or "none"


def _list_conditions(theorem: Theorem) -> list[str]:
    """Return what a theorem assumes about the end of a run, without formulas."""
    assumptions = theorem.assumptions
    conditions = [calm.because for calm in assumptions.calm.values() if calm.because]
    conditions += [stable.because for stable in assumptions.stable.values() if stable.because]
    if assumptions.faults:
        conditions.append(f"these actions of the model no longer happen: {code(*assumptions.faults)}")
    if assumptions.fair:
        conditions.append(f"these actions are weakly fair: {code(*assumptions.fair)}")
    return [*dict.fromkeys(conditions)]


def _list_all_hypotheses(spec: Specification) -> list[Hypothesis]:
    return [*dict.fromkeys(each for target in select_targets(spec, None) for each in list_hypotheses(spec, target))]


def _describe_assumptions(spec: Specification) -> Iterator[str]:
    """Name the specifications below this one, and state the hypotheses that it adds to theirs."""
    below = {link.lower.name: link.lower for link in list_direct_links(spec)}
    inherited = {each for lower in below.values() for each in list_hypotheses(lower)}
    added = [each for each in _list_all_hypotheses(spec) if each not in inherited]
    yield "## Assumptions"
    if below:
        names = ", ".join(f"[{name}]({name}.md)" for name in below)
        yield f"The proofs build on those of {names}, so they also need the assumptions that are listed there."
    if added:
        yield (
            "The proofs take the following *hypotheses* for granted, and say nothing about a cluster that breaks them."
            " If the last column of a table above names a hypothesis, only the claims in those rows need it."
            " All claims need the others."
        )
        if any(each.unmet for each in added):
            yield (
                "A hypothesis is **unmet** if a real cluster can break it with its default settings, and without any mistake of"
                " yours. Do not rely on a claim that needs one, unless your release has fixed it."
            )
        yield "\n".join(f"- `{each.name}`{_mark_unmet(each)}: {each.sentence}." for each in added)
    elif not below:
        yield "The proofs need no assumption beyond the model itself."


def _mark_unmet(hypothesis: Hypothesis) -> str:
    if fixes := hypothesis.list_fixes():
        return f" (**unmet** in older releases; fixed in {', '.join(map(str, fixes))})"
    return " (**unmet**)" if hypothesis.unmet else ""


def _describe_release(spec: Specification) -> Iterator[str]:
    if spec.release is not None:
        yield f"## How this compares with the real {spec.release.product}"
        for lead, sentences in compare_with_release(spec.release):
            yield lead
            if sentences:
                yield "\n".join(f"- {sentence}" for sentence in sentences)


def _joined(blocks: Iterable[str]) -> str:
    return "\n\n".join(blocks) + "\n"
