"""Replaces the confidential values of the samples by placeholders, before anything else reads them.

Users vary these values, controllers copy and hash them, and a Run contains the samples. No filter of the output could find all
that, so the search never has the real values. That changes no result: equal values get equal placeholders, and neither a design
nor a built-in controller does more with such a value than to compare it. A placeholder stays as it is when a Run is replayed.
"""

import json
from base64 import b64decode, b64encode
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Any

from kubeproof.conformance.designs.checker.mapping import FALSE_VALUES, find_real_kind
from kubeproof.conformance.designs.checker.paths import Path, follow_path, parse_path
from kubeproof.conformance.designs.exploration.comparisons import find_comparisons
from kubeproof.conformance.systems.kubernetes.objects.confidential import PLACEHOLDER, PROSE, Concealer, collect_values, conceal
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.impl.apiserver.registry.secret import JSON_KEYS
from kubeproof.models.typed_store import Design
from kubeproof.models.typed_store.terms import Field

_BASE64 = (("Secret", "data"), ("ConfigMap", "binaryData"))


class StandIns:
    """The placeholders for the samples of one design."""

    def __init__(self, design: Design, samples: Sequence[Object]) -> None:
        self._concealer = Concealer()
        # Elsewhere than in prose, a value such as `Running` may equal that of an `env` by chance, and a controller reads it.
        self._for_prose = Concealer(known=collect_values(samples))
        self._for_prose.placeholders = self._concealer.placeholders
        literals = [each for others in find_comparisons(design).values() for each in others if isinstance(each, str)]
        choices = [choice for kind in design.kinds.values() for field in kind.fields.values() for choice in field.type.choices]
        self._kept = (*FALSE_VALUES, *literals, *choices, *_find_shown(design, samples))
        """These mean something to the design. Its own file has them too, or a field that is not confidential."""

    def replace(self, value: Any, kind: str, path: Path = ()) -> Any:
        """Return an object of a kind, or its value at a path, with placeholders that the API server accepts."""
        keys = [step for step in path if isinstance(step, str)]
        for key in reversed(keys):
            value = {key: value}
        replaced = self._restore_form(value, self._concealer.conceal(value, kind=kind), (kind,))
        for key in keys:
            replaced = replaced[key]
        return replaced

    def _restore_form(self, real: Any, concealed: Any, keys: tuple[str, ...]) -> Any:
        """Give each placeholder the type and the encoding of its value. `keys` start with the kind."""
        if isinstance(concealed, dict):
            return {key: self._restore_form(real[key], child, (*keys, key)) for key, child in concealed.items()}
        if isinstance(concealed, list):
            return [self._restore_form(*pair, keys) for pair in zip(real, concealed, strict=True)]
        if real in self._kept:
            return real
        if not isinstance(real, str):  # A number in the place of a text must remain a mistake.
            return real if concealed == real else self._concealer.placeholders.assign_number(real)
        if keys[:2] in _BASE64:
            with suppress(ValueError):
                content = b64decode(real.replace("\n", ""), validate=True).decode(errors="backslashreplace")
                return b64encode(self._replace_entry(keys[-1], content).encode()).decode()
        if keys[:2] == ("Secret", "stringData"):
            return self._replace_entry(keys[-1], real)
        return self._for_prose.hide_copies(concealed) if keys[-1] in PROSE else concealed

    def _replace_entry(self, key: str, content: str) -> str:
        if content in self._kept or (content.startswith('{"hidden"') and PLACEHOLDER.search(content)):
            return content
        placeholder = self._concealer.hide(content)
        return json.dumps({"hidden": placeholder}) if key in JSON_KEYS else placeholder


def _find_shown(design: Design, samples: Sequence[Object]) -> Iterator[str]:
    """Yield the texts that two compared fields share if one of them is shown anyway, as when an annotation names a Node."""
    concealed = [conceal(each) for each in samples]
    for (field, _), others in find_comparisons(design).items():
        for other in others:
            if not isinstance(other, str):
                yield from _read_texts(design, field, samples) & _read_texts(design, other[0], concealed)


def _read_texts(design: Design, field: Field, samples: Sequence[Object]) -> set[str]:
    kinds = [real.name for kind in design.kinds.values() if field in kind.fields.values() and (real := find_real_kind(kind))]
    values = [follow_path(each, parse_path(field.path)) for each in samples if each["kind"] in kinds]
    return {value for value in values if isinstance(value, str)}
