"""Hides the values of `--set` that a chart has put into fields which are otherwise shown, such as labels and images.

`checking` passes each result through `SetValues.conceal`, and `explanations` each Run through `SetValues.replace`. The search
itself has the true values. Errors of reading come before there are objects, so `reading/hidden_values.py` takes care of those.
"""

import dataclasses
import re
from base64 import b64encode
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import cache, cached_property
from pathlib import Path
from typing import Any, cast

from msgspec import Struct, structs

from kubeproof.conformance.manifests.model.cluster.images import advance_image
from kubeproof.conformance.run.results.details.manifests import Suggestion
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import Assignment
from kubeproof.conformance.systems.kubernetes.objects.confidential import COPY_MIN, Placeholders
from kubeproof.conformance.systems.kubernetes.objects.references import Json

FREE_MAP = re.compile(r"(?i:labels|nodeSelector|annotations)$|^(?:selector|data|stringData|binaryData)$")
"""The maps whose keys users choose."""
NAME = re.compile(r"(?:metadata|Ref|configMap|secret|service)\.(?:name|namespace)$|\.(?!external)\w+Name$")
SETTING = re.compile(
    r"\.(?:kind|apiVersion|type|operator|effect|protocol|topologyKey|whenUnsatisfiable|\w+(?:Policy|Modes?)|(?:min|max)[A-Z]\w+)$"
    r"|\.(?:requests|limits|hard)\."
)
"""The fields that take a quantity or a word of Kubernetes, such as `Recreate`. Explanations need these."""
IDENTIFIERS = frozenset(
    {"subject", "kind", "property", "properties", "event", "explored_with", "accepted_properties", "phase", "unmet", "used"}
    | {"file", "source", "counterexample", "chart", "accept", "keys", "release", "cluster_release", "hazards"}
)
"""The fields of a result that programs read. They have no text of an object, but may equal a value by chance."""
NAME_LENGTH = 63
"""Charts truncate labels to this length."""
PREFIX_MIN = 12


class SetValues:
    """The `texts` in some objects that come from assignments, apart from those that are also a name, a number or a setting.

    The `paths` of the application count as names, since a result cites them. The words that a chart has `computed` from the
    assignments count as further values.
    """

    def __init__(
        self,
        assignments: Iterable[Assignment] = (),
        objects: Iterable[Json] = (),
        paths: Iterable[str] = (),
        computed: Iterable[str] = (),
    ) -> None:
        self._forms = {form for each in assignments for value in each.list_secrets() for form in _list_forms(value)}
        self._forms |= {(text, _make_pattern(text)) for word in computed for text in (word, *_list_later_tags(word))}
        self._starts = {text[:PREFIX_MIN].lower() for text, _ in self._forms}
        self._placeholders = Placeholders()
        found: dict[str, None] = {}
        self._public = {copy for path in paths for copy in self._find(path)} if self._forms else set()
        for value in objects if self._forms else ():
            for text, is_public in _list_texts(value, "", is_free=False):
                copies = self._find(text)
                found |= dict.fromkeys(copies)
                self._public.update(copies if is_public else ())
        self.texts = [text for text in found if text not in self._public]
        self._hidden = {form.lower() for text in self.texts for form in (text, *_list_later_tags(text))}

    def conceal(self, result: Result) -> Result:
        """Return a result with a placeholder such as `<hidden 1>` for each value."""
        return cast(Result, _map_texts(result, self.hide)) if self.texts else result

    def hide(self, message: str) -> str:
        """Return a message with a placeholder for each value."""
        return self._substitute(message, (), self._placeholders.replace)

    def replace(self, value: Any, kept: Collection[str], key: str = "") -> Any:
        """Return JSON with a placeholder that is valid in a label and an image for each text, except the `kept` ones."""
        if isinstance(value, dict):
            return {
                self.replace(name, kept) if FREE_MAP.search(key) else name: self.replace(child, kept, name)
                for name, child in value.items()
            }
        if isinstance(value, list | tuple):
            return [self.replace(item, kept) for item in value]
        if isinstance(value, str):
            # A rollout raises the last number of a tag, which must not give the placeholder of another value.
            return self._substitute(value, kept, lambda text: f"hidden-{self._placeholders.assign_number(text)}-0")
        return value

    @cached_property
    def _pattern(self) -> re.Pattern[str]:
        longest_first = sorted(self._forms, key=lambda form: (len(form[0]), form), reverse=True)
        return re.compile("|".join(pattern for _, pattern in longest_first), re.IGNORECASE)

    def _find(self, text: str) -> list[str]:
        """Return the copies in a text. The pattern has dozens of branches for each value, so it reads only likely texts."""
        lower = text.lower()
        return self._pattern.findall(text) if any(start in lower for start in self._starts) else []

    def _substitute(self, text: str, kept: Collection[str], replace: Callable[[str], str]) -> str:
        def choose(found: re.Match[str]) -> str:
            is_hidden = found[0].lower() in self._hidden and found[0] not in self._public and found[0] not in kept
            return replace(found[0]) if is_hidden and not _is_own_word(found[0].lower()) else found[0]

        return self._pattern.sub(choose, text) if self.texts and self._find(text) else text


@cache
def _is_own_word(text: str) -> bool:
    """Return whether the sentences, ids and patches of this package may have a word, such as `node`.

    To replace it would spoil them, and would tell the value to everyone who knows the sentence.
    """
    return text.isalpha() and text in _read_own_texts() and bool(re.search(_make_pattern(text), _read_own_texts()))


@cache
def _read_own_texts() -> str:
    return "".join(path.read_text("utf-8") for path in Path(__file__).parents[1].rglob("*.py")).lower()


def _make_pattern(text: str) -> str:
    """A short value occurs within words by chance."""
    return re.escape(text) if len(text) >= COPY_MIN else rf"(?<![^\W_]){re.escape(text)}(?![^\W_])"


def _list_forms(value: str) -> Iterator[tuple[str, str]]:
    """Yield what charts commonly make of a value, each with its pattern."""
    for text in value, b64encode(value.encode(errors="replace")).decode(), value.replace("+", "_"), *_list_later_tags(value):
        yield text, _make_pattern(text)
    for length in range(PREFIX_MIN, min(len(value), NAME_LENGTH + 1)):
        yield value[:length], rf"{re.escape(value[:length])}(?![\w./-])"


def _list_later_tags(tag: str) -> list[str]:
    """Return the tags that rollouts invent after this one, and from which it could be told."""
    return [advance_image(f":{tag}", steps).removeprefix(":") for steps in (1, 2)] if len(tag) >= COPY_MIN else []


def _list_texts(value: Any, path: str, *, is_free: bool) -> Iterator[tuple[str, bool]]:
    """Yield the scalars of an object and the keys of its labels, each with whether a result must show it."""
    if isinstance(value, dict):
        is_free = bool(FREE_MAP.search(path.rpartition(".")[2]))
        for key, child in value.items():
            if is_free and isinstance(child, str):
                yield str(key), False
            yield from _list_texts(child, f"{path}.{key}", is_free=is_free)
    elif isinstance(value, list):
        for item in value:
            yield from _list_texts(item, path, is_free=is_free)
    else:
        yield str(value), not is_free and bool(isinstance(value, int) or NAME.search(path) or SETTING.search(path))


def _map_texts(value: Any, change: Callable[[str], str]) -> Any:
    """Return a copy of a part of a result, in which each free text is changed."""
    if type(value) is str:
        return change(value)
    if isinstance(value, dict):
        return {key: _map_texts(child, change) for key, child in value.items()}
    if type(value) in (list, tuple):
        return type(value)(_map_texts(item, change) for item in value)

    def map_fields(names: Iterable[str]) -> dict[str, Any]:
        return {name: _map_texts(getattr(value, name), change) for name in names if name not in IDENTIFIERS}

    if isinstance(value, Suggestion) and change(written := value.values or value.patch) != written:
        value = structs.replace(value, is_tested=False)  # It cannot be applied with its placeholders.
    if isinstance(value, Struct):
        return structs.replace(value, **map_fields(value.__struct_fields__))
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return dataclasses.replace(value, **map_fields(field.name for field in dataclasses.fields(value)))
    return value._replace(**map_fields(value._fields)) if hasattr(value, "_fields") else value
