"""Replaces the names that a model has invented with the user's own, in what people are about to read."""

import re
from collections.abc import Mapping
from typing import Any

from msgspec import Struct, structs


class Renaming:
    """Replaces whole names in one pass, so that no name of the user is taken for one of the model.

    A kubelet is called after its node. A pod keeps its name, even if that looks like the name of a node.
    """

    def __init__(self, names: Mapping[str, str]) -> None:
        self._names = names
        alternatives = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
        self._pattern = re.compile(rf"(?:(?<![\w-])|(?<=kubelet-))(?<!pod )(?:{alternatives})(?![\w-])")

    def rename[Shown](self, shown: Shown) -> Shown:
        """Return a text with the new names, or a copy of a list, a tuple or a Struct in which all texts have them."""
        renamed: Shown = self._rename(shown) if self._names else shown
        return renamed

    def _rename(self, value: Any) -> Any:
        if isinstance(value, str):
            return self._pattern.sub(lambda found: self._names[found[0]], value)
        if isinstance(value, Struct):
            return structs.replace(value, **{name: self._rename(field) for name, field in structs.asdict(value).items()})
        if type(value) in (list, tuple):
            return type(value)(map(self._rename, value))
        return value
