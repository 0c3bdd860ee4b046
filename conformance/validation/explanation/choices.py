"""Names what the check has chosen for a trace that holds. With other values, the same trace may be wrong."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

from kubeproof.conformance.validation.evaluation.matching import Run
from kubeproof.conformance.validation.evaluation.tables import Place
from kubeproof.conformance.validation.evaluation.trace import is_constant
from kubeproof.conformance.validation.explanation.obstacles import format_cell, format_value
from kubeproof.models.logic.formulas import Symbol

VALUES_SHOWN = 5


def describe_choices(run: Run) -> Iterator[str]:
    """Yield remarks that name each symbol of which the run has read an open value."""
    chosen: dict[Symbol, dict[Place, Any]] = defaultdict(dict)
    for (symbol, place), value in run.initial.items():
        chosen[symbol][place] = value
    constants = []
    for symbol, values in chosen.items():
        if is_constant(symbol):
            constants.append(_list_values(symbol, values))
        else:
            what = symbol.name if symbol.rigid else f"the initial {symbol.name}"
            yield f"the check has chosen {what}, which a header can give under `initial`: {_list_values(symbol, values)}"
    if constants:
        yield f"open constants: {', '.join(constants)}"


def _list_values(symbol: Symbol, values: Mapping[Place, Any]) -> str:
    """List some values, and the true tuples of a relation before the false ones."""
    places = sorted(values, key=lambda place: (values[place] is False, place))
    shown = ", ".join(f"{format_cell(symbol.name, place)} = {format_value(values[place])}" for place in places[:VALUES_SHOWN])
    rest = len(places) - VALUES_SHOWN
    return f"{shown} and {rest:,} more" if rest > 0 else shown
