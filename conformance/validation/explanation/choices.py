"""Names what the check has chosen for a trace that holds. With other values, the same trace may be wrong."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from kubeproof.conformance.validation.evaluation.majorities import AllMajorities
from kubeproof.conformance.validation.evaluation.matching import Run
from kubeproof.conformance.validation.evaluation.tables import Place
from kubeproof.conformance.validation.evaluation.trace import Trace, is_constant
from kubeproof.conformance.validation.explanation.obstacles import format_cell, format_value
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Symbol
from kubeproof.models.logic.rewriting import symbols_of

VALUES_SHOWN = 5


def describe_choices(trace: Trace, run: Run, taken: Iterable[Action]) -> Iterator[str]:
    """Yield remarks that name each symbol of which the run has read an open value, and members that no header confirms."""
    read = {symbol for action in taken for symbol in symbols_of(action.guard())}
    for universe in trace.universes.values():
        if isinstance(universe, AllMajorities) and universe.member in read and universe.among not in trace.listed:
            yield f"a majority is one of {universe.describe_members()} that the trace names; a header can list all under `sorts`"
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
    places = sorted(values, key=lambda place: (values[place] is False, str(place)))
    shown = ", ".join(f"{format_cell(symbol.name, place)} = {format_value(values[place])}" for place in places[:VALUES_SHOWN])
    rest = len(places) - VALUES_SHOWN
    return f"{shown} and {rest:,} more" if rest > 0 else shown
