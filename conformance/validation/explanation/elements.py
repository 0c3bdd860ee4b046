"""Finds out whether a trace is rejected only because it lacks an element, such as the token 0 before the first one.

Only the elements that a trace names exist, and a program does not log those that it never uses. So the rejected event is tried
again with a few more. The verdict stays, since only the user knows whether they exist.
"""

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import count, islice, pairwise
from typing import Any

from kubeproof.conformance.proofs.limits import apply_limits
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.validation.evaluation.tables import Universes
from kubeproof.conformance.validation.evaluation.trace import Trace, is_constant
from kubeproof.conformance.validation.search.depth_first import Outcome, Strategy, search
from kubeproof.models.logic.formulas import Sort, name_of
from kubeproof.models.logic.specification import Property

EVENTS_MAX = 2000
"""A longer beginning is not checked again for each sort."""
WORK_MIN = 250
WORK_PER_EVENT = 8
SEVERAL = 3
GAPS_MAX = 10


def suggest_elements(trace: Trace, rejection: Outcome, properties: Sequence[Property], limits: Limits) -> Iterator[str]:
    """Yield a remark if further elements make the rejected event possible, or if that remains open."""
    explained = max(rejection.events, 0)
    if len(trace.logs) == 1 and rejection.projection is None:
        trace = replace(trace, logs=[trace.logs[0][: explained + 1]])
    strategy = Strategy(WORK_MIN + WORK_PER_EVENT * explained, depth=2)
    is_settled = False
    with suppress(LimitReached), apply_limits(limits):
        outcomes = []
        for more in _list_additions(trace) if explained < EVENTS_MAX else ():
            outcome = Outcome()
            search(_add_elements(trace, more), properties, strategy, limits, outcome)
            if outcome.run or (rejection.projection is None and outcome.events > explained):
                header = json.dumps({"sorts": {name_of(sort): elements for sort, elements in more.items()}})
                yield f"this is possible with elements that the trace does not name: if they exist, add the header {header}"
                return
            outcomes.append(outcome)
        is_settled = explained < EVENTS_MAX and all(outcome.is_exhaustive for outcome in outcomes)
    unlisted = [name_of(sort) for sort in trace.list_open_sorts() if sort not in trace.listed]
    if unlisted and not is_settled:
        yield f"no {' or '.join(unlisted)} exists but those that the trace names; a header can list others under `sorts`"


def _list_additions(trace: Trace) -> list[Universes]:
    """Return elements for each sort alone, and then for several sorts, since one event may need a term 0 and an index 0."""
    options = {sort: [*_list_options(sort, trace.universes[sort])] for sort in trace.list_open_sorts()}
    additions: list[Universes] = [{sort: option} for sort in options for option in options[sort]]
    with_constants = {symbol.result for symbol in trace.spec.symbols if is_constant(symbol)}
    ordered = [sort for sort in options if sort.ordered]
    for sorts in (ordered, [sort for sort in options if sort.ordered or sort in with_constants], [*options]):
        together = {sort: options[sort][0] for sort in sorts}
        if together and together not in additions:
            additions.append(together)
    return additions


def _list_options(sort: Sort, elements: Sequence[Any]) -> Iterator[list[Any]]:
    if not sort.ordered:
        names = (f"other{number}" for number in count(1))
        unused = [*islice((name for name in names if name not in elements), SEVERAL)]
        yield from (unused[:1], unused)
        return
    yield [elements[0] - 1]
    yield [elements[-1] + 1]
    between = (number for low, high in pairwise(elements) for number in range(low + 1, high))
    if gaps := [*islice(between, GAPS_MAX)]:
        yield gaps
        yield [elements[0] - 1, *gaps]


def _add_elements(trace: Trace, more: Universes) -> Trace:
    universes = {
        sort: sorted([*trace.universes[sort], *elements], key=None if sort.ordered else str) for sort, elements in more.items()
    }
    spare = {sort: [*elements, *trace.spare.get(sort, ())] for sort, elements in more.items() if not sort.ordered}
    return replace(trace, universes={**trace.universes, **universes}, spare={**trace.spare, **spare})
