"""Chooses the finite instance of a specification that a simulation or a state machine runs: its elements and constants."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from fractions import Fraction
from typing import Any

from kubeproof.conformance.run.replay.simulation import require_between
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.validation.events import Header, Named
from kubeproof.models.logic.formulas import Sort, name_of
from kubeproof.models.logic.specification import Specification

SIZE = 3
ORDERED_SIZE = 8
"""Ordered sorts are terms, versions and the like. Steps use them up, and a run ends when none is left."""
SIZE_MAX = 1_000


def make_header(spec: Specification, settings: Named, where: str) -> Header:
    """Return the header of a run. Raises InvalidInput, which names `where` the settings are from.

    A setting gives a sort its size or its elements, or a symbol its initial value. Other sorts have the sizes of the
    specification's last universe.
    """
    sorts = {name_of(sort): sort for sort in spec.list_free_sorts()}
    defined = spec.list_defined_symbols()
    require_known(where, settings, [*sorts, *(symbol.name for symbol in spec.symbols if symbol not in defined)])
    declared = spec.universes[-1] if spec.universes else {}
    elements = {}
    for name, sort in sorts.items():
        default = declared.get(name, ORDERED_SIZE if sort.ordered else SIZE)
        elements[name] = _list_elements(sort, settings.get(name, default), f"{where} {name}")
    initial = {name: value for name, value in settings.items() if name not in sorts}
    return Header(where, None, sorts=elements, initial=initial)


def _list_elements(sort: Sort, given: object, where: str) -> Sequence[Any]:
    if isinstance(given, str):
        given = [given]
    if isinstance(given, list | tuple | range) and given:
        if sort.ordered and (words := [element for element in given if isinstance(element, str)]):
            raise InvalidInput(where, None, f"expected integers, since the specification orders these values, got {words[0]!r}")
        return list(given)
    if type(given) is not int:
        raise InvalidInput(where, None, f"expected a number of elements, or their names, got {given!r}")
    require_between(where, given, 1, SIZE_MAX)
    if sort.ordered:
        return list(range(given))
    return [f"{name_of(sort)}{number}" for number in range(1, given + 1)]


def read_settings(texts: Iterable[str]) -> dict[str, Any]:
    """Parse arguments of `--set`, such as `node=5`, `node=a,b,c` or `limit=2`. Raises InvalidInput."""
    settings = {}
    for text in texts:
        name, _, value = text.partition("=")
        if not all(value.split(",")):
            examples = "node=5 for five nodes, node=a,b,c for their names, or limit=2 for a constant"
            raise InvalidInput("--set", None, f"expected NAME=VALUE, got {text!r}; write for example {examples}")
        if "," in value:
            settings[name] = [_read_value(part) for part in value.split(",")]
        else:
            settings[name] = _read_value(value)
    return settings


def _read_value(text: str) -> Any:
    if text in ("true", "false"):
        return text == "true"
    with suppress(ValueError):
        return int(text)
    if text.replace(".", "", 1).isdecimal():
        return Fraction(text)
    return text
