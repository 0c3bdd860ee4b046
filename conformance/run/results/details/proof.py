"""The fields of the results of `kubeproof prove`: one for each property, or with `--mutants` for each incorrect protocol."""

from collections.abc import Iterable, Sequence
from typing import Literal

from msgspec import UNSET, Struct, UnsetType

from kubeproof.conformance.run.results.details.evidence import EvidenceDetails, Place
from kubeproof.conformance.run.results.verdict import Verdict

STOPS_WRITING = "stops_writing"
"""The property that each design with a goal has besides its own."""


class SpecificationState(Struct):
    """A state in a run of a custom specification."""

    step: str
    """The action that leads to it; empty for the first state."""
    state: dict[str, bool | str]
    """The values, under names such as `holds(c1)`. Tuples that are false throughout the run are omitted."""


class StoryRequest(Struct):
    """A write in a counterexample of a design."""

    actor: str
    """Who sends it, such as `the controller`."""
    decision: str
    """The name of its decision; empty if it follows from the declaration of a kind."""
    request: str
    """What it does."""
    remarks: list[str]
    """What was stale in what its sender had read."""


class DesignRemedy(Struct):
    """A change of a design with which a counterexample is gone."""

    advice: str
    """What to change, and what the repeated check has shown."""
    place: Place
    """The line of the write."""


class DesignHazard(Struct):
    """What a design declares about a property or goal that a fault can violate."""

    cause: str
    """Why that can happen."""
    advice: str
    """What to do about it."""
    outcome: Literal["needs_fault", "without_fault", "unsettled", "impossible"]
    """Whether each counterexample is proven to need a fault, or one has none, or neither was shown, or there is no such run."""


class NamedHypothesis(Struct):
    """An assumption that no obligation checks."""

    name: str
    """Its name, such as `fencing`."""
    sentence: str
    """What it says."""
    unmet: bool
    """Whether the selected release can break it by itself, with its default settings."""
    unproven_link: bool = False
    """Whether it is a claim about a layer below that no link proves. Other hypotheses are about the world."""
    fixed_in: list[str] | UnsetType = UNSET
    """The first releases that meet it, such as `etcd 3.5.13`."""

    def describe(self) -> str:
        """Return its name, its sentence and its fixes."""
        return f"{self.name}: {self.explain()}"

    def explain(self) -> str:
        """Return its sentence and its fixes."""
        fixes = f" (met since {', '.join(self.fixed_in)})" if self.fixed_in else ""
        return self.sentence + fixes


class Need(Struct):
    """Whether a property of a custom specification needs one of its unmet hypotheses."""

    hypothesis: str
    """The name of the hypothesis."""
    status: Literal["needed", "needless", "label", "unknown"]
    """Without it the property is violated, or proven; or the hypothesis stands for nothing; or neither was shown."""
    picture: list[str] = []
    """The counterexample without it, as lines of text."""


def warn_of_unmet(names: Sequence[str]) -> str:
    """Return what stands beside a property that needs these unmet hypotheses, wherever it is shown. Without any it is empty."""
    if not names:
        return ""
    noun = "assumption" if len(names) == 1 else "assumptions"
    return f"proven only under the {noun} {', '.join(names)}, which real clusters can break"


def warn_of_fixes(hypotheses: Iterable[NamedHypothesis]) -> str:
    """Return what stands beside a guarantee that older releases do not give. For any other it is empty."""
    fixes = [f"{each.name} (since {', '.join(each.fixed_in)})" for each in hypotheses if each.fixed_in]
    return f"proven for the releases that meet {' and '.join(fixes)}" if fixes else ""


def group_hypotheses(hypotheses: Iterable[NamedHypothesis]) -> dict[str, list[NamedHypothesis]]:
    """Return each hypothesis once, under the title of its kind, first those that a release does not meet."""
    distinct = {hypothesis.name: hypothesis for hypothesis in hypotheses}.values()
    met = [each for each in distinct if not each.unmet and not each.fixed_in]
    groups = {
        "Assumed, although real clusters can break it": [each for each in distinct if each.unmet],
        "Met by the selected release, but not by older ones": [each for each in distinct if each.fixed_in and not each.unmet],
        "Assumed of the underlying systems, without a proof": [each for each in met if each.unproven_link],
        "Assumed of the system and its users": [each for each in met if not each.unproven_link],
    }
    return {title: group for title, group in groups.items() if group}


class SolverDetails(EvidenceDetails, kw_only=True):
    """The fields that proofs and mutants share."""

    spec: str | None
    """The specification; null if none has the requested property."""
    solver: str = ""
    """The SMT solver."""
    sentence: str | UnsetType = UNSET
    """What the property says, or what the mutant changes."""
    picture: list[str] | UnsetType = UNSET
    """The counterexample, as lines of text."""


class ProofDetails(SolverDetails):
    """The result of `kubeproof prove` for one property, or for one check that the specification is not vacuous."""

    obligations: int = 0
    """The number of proof obligations on which the property depends."""
    proved: int = 0
    """The number of those that were proven."""
    source: str | UnsetType = UNSET
    """Where the property is published."""
    formula: str | UnsetType = UNSET
    """The formula of a safety property that has no sentence."""
    liveness: bool | UnsetType = UNSET
    """True for a liveness property."""
    strength: str | UnsetType = UNSET
    """Whether the property is about the true state, about what an actor has observed, or holds eventually."""
    assumes: list[str] | UnsetType = UNSET
    """The assumptions under which it holds."""
    hypotheses: list[NamedHypothesis] | UnsetType = UNSET
    """The named hypotheses on which it rests, also those of other specifications, through all links."""
    needs: list[Need] | UnsetType = UNSET
    """For a custom specification, what happens without each of its own unmet hypotheses."""
    start: str | UnsetType = UNSET
    """For a theorem that needs no initial state, the states from which it holds."""
    restates_guard: bool | UnsetType = UNSET
    """True for a property of a shipped specification that follows from the guards of single steps alone."""
    links: list[str] | UnsetType = UNSET
    """The links to other specifications, whose obligations are among its own."""
    graph: list[str] | UnsetType = UNSET
    """The links and hypotheses of its specification, drawn as lines of text."""
    ghost_guards: list[str] | UnsetType = UNSET
    """The guards that read ghosts, which no implementation stores, such as `acquire.quiet reads writes`."""
    rests_on: list[str] | UnsetType = UNSET
    """The other properties and lemmas that its proof uses."""
    outside_epr: list[str] | UnsetType = UNSET
    """The obligations outside the decidable fragment EPR, each with its cycle of sorts. Without a proof, only the failed one."""
    confirmed: int | UnsetType = UNSET
    """With `--second-opinion`, the number of obligations that the second solver has proven, too."""
    strengthening: str | UnsetType = UNSET
    """The source code of the invariants that were found to complete the proof of a custom specification."""
    counterexample: str | UnsetType | None = UNSET
    """For a custom specification, the path of a Run that violates the property."""
    loop: int | UnsetType = UNSET
    """The number of steps at the end of that Run that repeat forever."""
    steps: int | UnsetType = UNSET
    """The number of steps of that Run."""
    states: list[SpecificationState] | UnsetType = UNSET
    """The states of that Run, or of the step for which induction fails."""
    kept: str | UnsetType = UNSET
    """The time of the proof in UTC, if all of it comes from the cache."""
    story: list[str] | UnsetType = UNSET
    """The steps that violate a safety property, each with what it changes."""
    elements: list[str] | UnsetType = UNSET
    """The elements for which they violate it."""
    places: list[Place] | UnsetType = UNSET
    """Where a custom specification declares the property, and the actions of its counterexample."""
    requests: list[StoryRequest] | UnsetType = UNSET
    """For a design, the writes that violate the property."""
    remedy: DesignRemedy | UnsetType = UNSET
    """For a design, a precondition, a fixed name or a watch that was tested against that counterexample."""
    idle_guards: list[Place] | UnsetType = UNSET
    """For a design, the guards that prevent nothing, each with the reason."""
    ending: list[str] | UnsetType = UNSET
    """For a design that does not converge, why nothing follows these writes, or which of them repeat."""
    advice: str | UnsetType = UNSET
    """For a liveness theorem or a design that is not proven, a change that may help. It was not tested."""
    endless_decisions: list[str] | UnsetType = UNSET
    """For a design without a goal, decisions that can write for ever."""
    unproven_goals: list[str] | UnsetType = UNSET
    """For a design, the goals that were omitted since they have `proven=False`."""
    hazard: DesignHazard | UnsetType = UNSET
    """For a design that declares it as a hazard. If that needs a fault, the result holds although it has a counterexample."""
    is_design: bool | UnsetType = UNSET
    """True if the file has a design on the typed store."""
    vacuity: Literal["certain", "possible"] | UnsetType = UNSET
    """For a property that is proven but `unknown`, whether it is certain or only possible that it could not have failed."""


class MutantDetails(SolverDetails):
    """The result of `kubeproof prove --mutants` for one incorrect protocol. The verdict is about that protocol."""

    mutant: str
    """The name of the mutant."""
    expected: Verdict
    """The verdict that it must have."""
    weakening: str | UnsetType = UNSET
    """For a weakened property: `noticed`, `equivalent` if it says the same, or `survives`. A harmless one has a `sentence`."""
    obligations: int | UnsetType = UNSET
    """0 for a file that cannot be loaded."""
    proved: int | UnsetType = UNSET
    """0 for a file that cannot be loaded."""
