"""Exports a specification to TLA+, for `kubeproof spec --tla`.

It writes a module and a configuration with a small instance, so that the specification can be read in a familiar language and
model-checked independently with TLC. The translation is in models/logic/tla; this module loads the specification, whether
shipped or a user's, and writes the files.
"""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from pathlib import Path

from kubeproof.conformance.proofs.custom_file import import_specification, is_file_name
from kubeproof.conformance.proofs.work import load_specification
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.models.logic.formulas import LanguageError
from kubeproof.models.logic.specification import Specification
from kubeproof.models.logic.tla.instance import choose_instance
from kubeproof.models.logic.tla.module import Module


def export(name: str, folder: Path) -> list[Path]:
    """Write the module and the configuration into a folder, and return their paths. Raises InvalidInput."""
    if is_file_name(name):
        with import_specification(name) as file:
            try:
                texts = _translate(file.spec, file.namespace)
            except LanguageError as error:
                raise InvalidInput(*file.locate(""), str(error)) from None
    else:
        texts = _translate(load_specification(name), vars(import_module(f"kubeproof.models.{name}")))
    try:
        folder.mkdir(parents=True, exist_ok=True)
        for file_name, text in texts.items():
            (folder / file_name).write_text(text, encoding="utf-8")
    except OSError as error:
        raise InvalidInput(str(error.filename or folder), None, f"cannot be written: {error.strerror}") from None
    return [folder / file_name for file_name in texts]


def _translate(spec: Specification, namespace: Mapping[str, object]) -> dict[str, str]:
    return Module(spec, namespace, choose_instance(spec)).write_files()
