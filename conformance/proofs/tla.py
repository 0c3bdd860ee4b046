"""Exports a specification to TLA+, for `kubeproof spec --tla`.

It writes a module and a configuration with a small instance, so that the specification can be read in a familiar language and
model-checked independently with TLC. The translation is in models/logic/tla; this module loads the specification, whether
shipped or a user's, and writes the files.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from importlib import import_module
from pathlib import Path

from kubeproof.conformance.proofs.custom_file import import_specification, is_file_name
from kubeproof.conformance.proofs.work import load_specification
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import TLA
from kubeproof.conformance.run.disk.replacing import Output, require_replaceable
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.models.logic.formulas import LanguageError
from kubeproof.models.logic.specification import Property, Specification
from kubeproof.models.logic.theorems import Theorem
from kubeproof.models.logic.tla.instance import choose_instance
from kubeproof.models.logic.tla.module import Module


def export(name: str, folder: Path) -> list[Path]:
    """Write a module and a configuration for each set of hypotheses, and return their paths. Raises InvalidInput."""
    if is_file_name(name):
        with import_specification(name) as file:
            try:
                texts = _translate(file.spec, file.namespace)
            except LanguageError as error:
                raise InvalidInput(*file.locate(""), str(error)) from None
    else:
        texts = _translate(load_specification(name), vars(import_module(f"kubeproof.models.{name}")))
    for file_name in texts:
        require_replaceable([Output("--tla", str(folder / file_name), TLA)])
    try:
        folder.mkdir(parents=True, exist_ok=True)
        for file_name, text in texts.items():
            with write_atomically(str(folder / file_name), "--tla") as target:
                target.write(text.encode())
    except OSError as error:
        raise InvalidInput(str(error.filename or folder), None, f"cannot be written: {error.strerror}") from None
    return [folder / file_name for file_name in texts]


def _translate(spec: Specification, namespace: Mapping[str, object]) -> dict[str, str]:
    instance = choose_instance(spec)
    modules = [Module(variant, namespace, instance) for variant in _list_variants(spec)]
    return {name: text for module in modules for name, text in module.write_files().items()}


def _list_variants(spec: Specification) -> Iterator[Specification]:
    """Yield each variant that a claim is about. The one with the fewest hypotheses keeps the name of the specification."""
    theorems = [replace(theorem, start=None) for theorem in spec.theorems.values() if is_expressible(theorem)]
    claims: list[Property | Theorem] = [*spec.properties.values(), *theorems]
    groups: dict[tuple[str, ...], list[Property | Theorem]] = {}
    for claim in sorted(claims, key=lambda claim: not claim.source):
        assumed = tuple(each.name for each in spec.mechanisms if each.unmet and each in spec.list_hypotheses(claim))
        groups.setdefault(assumed, []).append(claim)
    if not groups:
        yield spec
    for position, assumed in enumerate(sorted(groups, key=len)):
        first = groups[assumed][0]
        yield replace(
            spec.select_for(first),
            name=f"{spec.name}_{first.name}" if position else spec.name,
            sentence=f"{spec.sentence} This module assumes {', '.join(assumed)}." if assumed else spec.sentence,
            theorems={theorem.name: theorem for theorem in theorems if theorem in groups[assumed]},
        )


def is_expressible(theorem: Theorem) -> bool:
    """Whether WF can state its fairness, which it cannot for a step that a hypothesis blocks."""
    return not any(fair.despite for fair in theorem.assumptions.fair.values())
