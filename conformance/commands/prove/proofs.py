"""Makes the diagnosis of proofs: first the guarantees, then what further hypotheses would add, and what all of them assume.

Those of a shipped specification start with what they cover and assume instead (shipped.py).
"""

from collections.abc import Collection, Iterator, Sequence

from msgspec import UNSET, structs

from kubeproof.conformance.commands.prove import text
from kubeproof.conformance.commands.prove.shipped import ShippedProofs, split_claim
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Table, make_table, merge
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.run.results.details.proof import (
    STOPS_WRITING,
    NamedHypothesis,
    ProofDetails,
    group_hypotheses,
    warn_of_unmet,
)
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.models.catalogue import LINKS, NAMES, THEOREM

NAMES_MAX = 8
NEEDS = {
    "needed": "without the assumption {}, a run violates this property",
    "unknown": "without the assumption {}, neither a counterexample nor a proof was found; declare a violating run with `needs`",
}
PASTE = "# kubeproof has found and proven these helper invariants. Paste them into {} to skip that search."


class Proofs:
    """Results with the details of a proof, sorted by what they mean. failures.py has their problems."""

    def __init__(self, results: Sequence[Result], named: Collection[str], *, explain: bool) -> None:
        self._results = results
        self._named = named
        self._explain = explain
        self._proven = [result for result in results if result.verdict is Verdict.HOLDS and not text.is_hazard(result)]
        self._exceptions: list[Result] = []
        self._supporting: list[Result] = []
        self._conditional: list[Result] = []
        self._guarantees: list[Result] = []
        self._restatements: list[Result] = []
        for result in self._proven:
            self._choose_list(result).append(result)
        self._claims = [*self._guarantees, *self._conditional, *self._restatements]
        self._specs = [*dict.fromkeys(text.split_subject(result)[0] for result in self._claims)]
        self._is_overview = len(self._specs) > text.SPECS_MAX and not explain
        self._theorem = text.state_theorem(results)
        self._shipped = {spec: self._collect_shipped(spec) for spec in self._specs if spec in NAMES and not self._is_overview}

    def _collect_shipped(self, spec: str) -> ShippedProofs:
        return ShippedProofs(spec, [_get_proof(each) for each in self._claims if text.split_subject(each)[0] == spec])

    def _find_shipped(self, result: Result) -> ShippedProofs | None:
        return self._shipped.get(text.split_subject(result)[0])

    def _choose_list(self, result: Result) -> list[Result]:
        if text.is_exception(result):
            return self._exceptions
        if text.is_supporting(result, self._named):
            return self._supporting
        if text.is_restatement(result) and text.split_subject(result)[1] not in self._named:
            return self._restatements
        return self._conditional if text.list_unmet(result) else self._guarantees

    def diagnose(self) -> Diagnosis:
        """Return all but the problems."""
        heading, passed = self._state_passed()
        main = Diagnosis(
            passed=tuple(passed),
            scope=(*self._list_scope(), *self._list_omitted_convergence()),
            counts=tuple(self._list_counts()),
        )
        return structs.replace(
            merge([main, self._offer_invariants(), *self._list_answers(), *self._list_explanations()]), heading=heading
        )

    def _state_passed(self) -> tuple[Heading, list[str]]:
        """Return the first word, and the sentences after it. Only guarantees are stated there."""
        theorem = [f"Theorem. {self._theorem.removesuffix('.')}"] if self._theorem else []
        if self._guarantees and self._is_overview:
            count = f"{format_count(len(self._guarantees), 'guarantee')} of {len(self._specs)} specifications"
            return Heading.HOLDS, [*theorem, f"the solver has proven {count}"]
        covered = [each.state_coverage() for each in self._shipped.values()]
        custom = [f"{self._name(each)}: {_state_proven(each)}" for each in self._guarantees if not self._find_shipped(each)]
        if self._guarantees and not (self._conditional and all(map(_is_built_in, self._guarantees))):
            return Heading.HOLDS, [*covered, *theorem, *custom]
        if self._conditional:
            first, *others = self._conditional
            claims = format_count(len(self._conditional), "property") if others else self._name(first)
            needs = f"the proof of {claims} needs assumptions that real clusters can break"
            return Heading.CONDITIONAL, [*covered, needs, *(f"proven without them is only {each}" for each in custom)]
        if self._restatements:
            return Heading.HOLDS, [*covered, "what is proven only restates guards"]
        if all(self._results) and (hazards := [*filter(text.is_hazard, self._results)]):
            return Heading.HAZARD, [f"only a fault violates {join_with_and(map(self._name, hazards))}"]
        if len(self._proven) < len(self._results):
            return Heading.HOLDS, []
        if self._exceptions:
            return Heading.HAZARD, [f"{each.subject} is an exception of the theorem" for each in self._exceptions]
        heading = Heading.CONDITIONAL if any(map(text.list_unmet, self._supporting)) else Heading.HOLDS
        return heading, [f"{each.subject}: {_state_supporting(each)}" for each in self._supporting]

    def _name(self, result: Result) -> str:
        """Return the property, with its specification unless the command is about that alone."""
        spec, name = text.split_subject(result)
        return name if self._specs == [spec] and spec in self._named else result.subject

    def _list_answers(self) -> Iterator[Diagnosis]:
        if self._is_overview:
            yield Diagnosis(tables=(self._tabulate_specs(),))
            yield text.offer_tables("guarantees", [self._tabulate("", self._guarantees)], is_default=False)
        yield Diagnosis(tables=tuple(table for each in self._shipped.values() for table in each.tabulate_assumptions()))
        yield Diagnosis(tables=(self._tabulate("guarantees", [*filter(self._find_shipped, self._guarantees)]),))
        yield text.offer_tables("restated guards", [self._tabulate("", self._restatements)], is_default=self._explain)
        rows = [(self._name(each), text.state_claim(_get_proof(each))) for each in self._exceptions]
        yield Diagnosis(tables=(make_table(rows, "the theorem's exceptions, which can happen", heads=0),))
        groups: dict[tuple[str, ...], list[Result]] = {}
        for result in self._conditional:
            groups.setdefault(tuple(sorted(text.list_unmet(result))), []).append(result)
        tables = [self._tabulate(warn_of_unmet(names), groups[names]) for names in sorted(groups, key=len)]
        if unmet := [(each.name, each.explain()) for each in _list_hypotheses(self._conditional) if each.unmet]:
            tables.append(make_table(unmet, "what these assumptions say", heads=0))
        yield text.offer_tables("conditional proofs", tables, is_default=not self._is_overview)

    def _tabulate(self, title: str, results: Sequence[Result]) -> Table:
        return text.tabulate_lines(title, [(self._name(each), self._describe(each)) for each in results])

    def _describe(self, result: Result) -> list[str]:
        if text.split_subject(result)[0] not in NAMES:
            return [_state_proven(result), *_state_needs(result)]
        proof = _get_proof(result)
        shipped = self._find_shipped(result)
        return [*split_claim(proof), *(shipped.name_further_assumptions(proof) if shipped else ()), *_list_remarks(result)]

    def _tabulate_specs(self) -> Table:
        rows = [("specification", "guarantees", "restated guards", "conditional", "on assumptions that real clusters can break")]
        for spec in self._specs:
            guarantees, restatements, conditional = (
                [each for each in group if text.split_subject(each)[0] == spec]
                for group in (self._guarantees, self._restatements, self._conditional)
            )
            names = dict.fromkeys(name for each in conditional for name in text.list_unmet(each))
            rows.append((spec, str(len(guarantees)), str(len(restatements)), str(len(conditional)), ", ".join(names)))
        return make_table(rows, right=(1, 2, 3))

    def _list_explanations(self) -> Iterator[Diagnosis]:
        """Yield what `--explain` adds to the default output, and then what only `-v` does."""
        proofs = [(self._name(each), _get_proof(each)) for each in self._results]
        told = {name for each in self._conditional for name in text.list_unmet(each)}
        told |= {each.name for shipped in self._shipped.values() for each in shipped.assumptions}
        groups = group_hypotheses(each for each in _list_hypotheses(self._results) if each.name not in told)
        assumptions = [make_table([(each.name, each.explain()) for each in groups[title]], title, heads=0) for title in groups]
        yield text.offer_tables("assumptions", assumptions, is_default=self._explain)
        outlines = [(name, [*text.outline_proof(proof)]) for name, proof in proofs if proof.source or proof.strength]
        if self._theorem:
            outlines.append((THEOREM, next(proof.graph for _, proof in proofs if proof.spec == THEOREM and proof.graph)))
        yield text.offer_tables("proof outlines", [text.tabulate_lines("", outlines)], is_default=self._explain)
        if len(self._supporting) < len(self._results):
            rows = [(self._name(each), _state_supporting(each)) for each in self._supporting]
            yield text.offer_tables("supporting checks", [make_table(rows, heads=0)], is_default=self._explain)
        warnings = dict.fromkeys(line for each in self._proven for line in text.warn_of_logic(_get_proof(each)))
        yield Diagnosis(notes=(Note("solver notes", tuple(warnings)),))

    def _list_scope(self) -> Iterator[str]:
        if not any(_get_proof(each).strength for each in self._claims):
            return
        specs = f"the specification{'s' if self._specs[1:] else ''}"
        if len(self._specs) <= text.SPECS_MAX:
            specs += f" {join_with_and(self._specs)}"
        yield f"proven for systems of any size, but about {specs}, not about any code"
        if self._is_overview and not {*self._specs}.isdisjoint(NAMES):
            yield "each proof covers only some objects and uses, which `kubeproof prove SPEC` states"
        met = [
            each for each in _list_hypotheses([each for each in self._claims if not self._find_shipped(each)]) if not each.unmet
        ]
        if names := [each.name for each in met if not each.unproven_link]:
            yield f"the result also rests on {_name_assumptions(names)}"
        if names := [each.name for each in met if each.unproven_link]:
            yield f"this is assumed of the underlying systems, without a proof: {_shorten(names)}"
        for result in self._claims:
            spec, _ = text.split_subject(result)
            guards = _get_proof(result).ghost_guards
            if guards and (self._explain or spec not in NAMES):  # Those that ship read ghosts on purpose.
                yield f"real code cannot check the guards of {spec} that read ghost variables: {'; '.join(guards)}"

    def _list_omitted_convergence(self) -> Iterator[str]:
        for proof in map(_get_proof, self._results):
            if proof.unproven_goals:
                yield f"not proven, since {proof.spec} leaves that to explorations and tests: {', '.join(proof.unproven_goals)}"
            if proof.endless_decisions:
                names = join_with_and(proof.endless_decisions)
                yield f"{proof.spec} has no goal, and {names} can write for ever; --property stops_writing shows how"

    def _list_counts(self) -> Iterator[str]:
        groups = {
            "guarantee": [each for each in self._guarantees if _get_proof(each).strength],
            "restated guard": self._restatements,
            Heading.CONDITIONAL.noun: self._conditional,
            "exception": self._exceptions,
            "supporting check": self._supporting,
        }
        yield from (format_count(len(group), noun) for noun, group in groups.items() if group)
        if len(self._claims) == 1:  # Several share obligations, so that a sum would be too high.
            yield text.count_obligations(_get_proof(self._claims[0]))

    def _offer_invariants(self) -> Diagnosis:
        """Only the command `prove` names its inputs, and ends with Python. The patch of `verify` is YAML."""
        code = tuple(self._write_invariants())
        if self._named:
            return Diagnosis(patch=code)
        return Diagnosis(notes=(Note("helper invariants", code=code),))

    def _write_invariants(self) -> Iterator[str]:
        sources = dict.fromkeys((text.split_subject(each)[0], _get_proof(each).strengthening) for each in self._results)
        for spec, source in sources:
            if source:
                yield PASTE.format(spec)
                yield from source.splitlines()


def _get_proof(result: Result) -> ProofDetails:
    return result.get_details(ProofDetails)


def _state_proven(result: Result) -> str:
    proof = _get_proof(result)
    claim = text.state_claim(proof)
    if proof.strength is UNSET:
        claim = f"sanity check of the model: {claim}"
    if proof.is_design and proof.liveness and proof.places:
        claim += ", in the end"
    return "; ".join(filter(None, (claim, *_list_remarks(result))))


def _list_remarks(result: Result) -> list[str]:
    proof = _get_proof(result)
    remarks = [result.message, *_name_releases(proof)]
    if proof.confirmed is not UNSET:
        remarks.append(f"{text.count_obligations(proof)}, {proof.confirmed:,} confirmed by a second solver")
    return [*filter(None, remarks)]


def _name_releases(proof: ProofDetails) -> Iterator[str]:
    fixed = [each for each in proof.hypotheses or () if not each.unmet]
    if names := [f"{each.name} (since {', '.join(each.fixed_in)})" for each in fixed if each.fixed_in]:
        yield f"it needs a release that meets {_name_assumptions(names)}"


def _state_supporting(result: Result) -> str:
    return "; ".join(filter(None, (_state_proven(result), warn_of_unmet(text.list_unmet(result)))))


def _state_needs(result: Result) -> list[str]:
    return [NEEDS[need.status].format(need.hypothesis) for need in _get_proof(result).needs or () if need.status in NEEDS]


def _is_built_in(result: Result) -> bool:
    """Whether a result is that a design stops writing, which must not decide the first word for the user's own claims."""
    return bool(_get_proof(result).is_design) and text.split_subject(result)[1] == STOPS_WRITING


def _list_hypotheses(results: Sequence[Result]) -> list[NamedHypothesis]:
    proofs = [*map(_get_proof, results)]
    # A link that proves guards a second time has hypotheses on which no property rests.
    claims = [proof for proof in proofs if proof.spec not in LINKS] or proofs
    return [*{each.name: each for proof in claims for each in proof.hypotheses or ()}.values()]


def _name_assumptions(names: Sequence[str]) -> str:
    return f"the assumption{'s' if names[1:] else ''} {_shorten(names)}"


def _shorten(names: Sequence[str]) -> str:
    if len(names) <= NAMES_MAX:
        return ", ".join(names)
    return f"{', '.join(names[: NAMES_MAX - 1])} and {len(names) - NAMES_MAX + 1} more"
