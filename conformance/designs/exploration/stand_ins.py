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
from kubeproof.conformance.designs.exploration.comparisons import Slot, find_comparisons
from kubeproof.conformance.systems.kubernetes.objects.confidential import PLACEHOLDER, PROSE, Concealer, collect_values, conceal
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.impl.apiserver.registry.secret import JSON_KEYS
from kubeproof.models.typed_store import Design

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
                return b64encode(self._replace_entry(keys[-1], _decode(real)).encode()).decode()
        if keys[:2] == ("Secret", "stringData"):
            return self._replace_entry(keys[-1], real)
        return self._for_prose.hide_copies(concealed) if keys[-1] in PROSE else concealed

    def _replace_entry(self, key: str, content: str) -> str:
        if content in self._kept or (content.startswith('{"hidden"') and PLACEHOLDER.search(content)):
            return content
        placeholder = self._concealer.hide(content)
        return json.dumps({"hidden": placeholder}) if key in JSON_KEYS else placeholder


def _decode(text: str) -> str:
    """Undo base64. Raises ValueError."""
    return b64decode(text.replace("\n", ""), validate=True).decode(errors="backslashreplace")


def _find_shown(design: Design, samples: Sequence[Object]) -> Iterator[str]:
    """Yield the texts that two fields which can meet share if one of them is shown anyway, as when a Secret names a Node."""
    concealed = [conceal(each) for each in samples]
    comparisons = find_comparisons(design)
    for slot in comparisons:
        related = [slot]
        for known in related:  # The list grows, since a value may be copied before it is compared.
            related += {other for other in comparisons.get(known, ()) if not isinstance(other, str) and other not in related}
        shown = {text for other in related[1:] for text in _read_texts(design, other, concealed)}
        yield from shown.intersection(_read_texts(design, slot, samples))


def _read_texts(design: Design, slot: Slot, samples: Sequence[Object]) -> Iterator[str]:
    """Yield the values or the keys of a field as the design sees them."""
    field, is_key = slot
    kinds = [real.name for kind in design.kinds.values() if field in kind.fields.values() and (real := find_real_kind(kind))]
    path = parse_path(field.path)
    for sample in samples:
        if sample["kind"] not in kinds:
            continue
        texts = _list_texts(follow_path(sample, path), is_key=is_key)
        if (sample["kind"], *path[:1]) != ("Secret", "data"):
            yield from texts
            continue
        yield from _list_texts(follow_path(sample, ("stringData", *path[1:])), is_key=is_key)
        for text in texts:
            with suppress(ValueError):
                yield text if is_key else _decode(text)


def _list_texts(value: Any, *, is_key: bool) -> list[str]:
    """The items of a list are both the keys and the values of its map."""
    if isinstance(value, dict):
        value = [*value] if is_key else [*value.values()]
    return [each for each in (value if isinstance(value, list) else [value]) if isinstance(each, str)]
