"""Words the proofs of a shipped specification for an administrator: what they cover, what they assume, and what is guaranteed.

The author of a custom specification knows its assumptions and invariants by their names. This reader knows only Kubernetes.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.report.diagnosis import Table, make_table
from kubeproof.conformance.run.results.details.proof import NamedHypothesis, ProofDetails
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.models.coverage import INHERITED, INHERITED_SENTENCE, get_coverage

UNPROVEN = "; this is assumed of the underlying systems, without a proof"


class ShippedProofs:
    """The proven properties of one specification."""

    def __init__(self, spec: str, proofs: Sequence[ProofDetails]) -> None:
        self._spec = spec
        met = [[each for each in proof.hypotheses or () if not each.unmet] for proof in proofs]
        named = {each.name: each for hypotheses in met for each in hypotheses}
        self._inherits = named.keys() >= {*INHERITED}
        self.assumptions = [each for each in named.values() if not (self._inherits and each.name in INHERITED)]
        """Those that have a sentence of their own."""
        self._further = [each for each in self.assumptions if not all(each in hypotheses for hypotheses in met)]

    def state_coverage(self) -> str:
        """Return the sentence with which the result starts."""
        return f"the proofs of {self._spec} cover {get_coverage(self._spec)}"

    def tabulate_assumptions(self) -> Iterator[Table]:
        """Yield what all properties assume, and then what only some do. Those that a release can break stand elsewhere."""
        shared = _list_rows([each for each in self.assumptions if each not in self._further])
        if self._inherits:
            shared.append(("(inherited)", INHERITED_SENTENCE))
        yield make_table(shared, f"all proofs of {self._spec} assume that", heads=0)
        yield make_table(_list_rows(self._further), f"some proofs of {self._spec} also assume that", heads=0)

    def name_further_assumptions(self, proof: ProofDetails) -> Iterator[str]:
        """Yield what this property assumes, and others do not. One that only older releases break is named with its release."""
        if names := [each.name for each in proof.hypotheses or () if each in self._further and not each.fixed_in]:
            yield f"it also assumes {join_with_and(names)}"


def _list_rows(hypotheses: Sequence[NamedHypothesis]) -> list[tuple[str, str]]:
    """A claim about a layer below is marked, since a user cannot meet it by the way in which they use their cluster."""
    return [(each.name, each.explain() + (UNPROVEN if each.unproven_link else "")) for each in hypotheses]


def split_claim(proof: ProofDetails) -> list[str]:
    """Return the first sentence of a property, which is its plain claim, and then its conditions and exceptions, if any."""
    claim, _, details = (proof.sentence or "").removesuffix(".").partition(". ")
    return [claim, details] if details else [claim]
