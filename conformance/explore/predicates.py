"""Evaluates the functions of properties. Every way to explore does so here.

Only True and False are results. Python takes a generator, a coroutine or a message for true, so a property that returned one
could never fail.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from itertools import permutations, repeat
from operator import is_

import numpy as np

from kubeproof.conformance.explore.system import Local, Property

_BOOLS = {bool, np.bool_}


def results(id_: str, function: Callable[..., bool], arguments: Iterable[Sequence[Local]]) -> list[bool]:
    """Call a function of the property `id_` with each of the arguments. Raises ValueError if it returns no bool."""
    try:
        found = [function(*each) for each in arguments]
    except StopIteration as error:  # `map` and `all` would take it for the end of their input
        raise RuntimeError(f"{id_} raised StopIteration").with_traceback(error.__traceback__) from None
    if not _BOOLS.issuperset(map(type, found)):
        wrong = next(each for each in found if type(each) not in _BOOLS)
        got = "None" if wrong is None else f"a value of type {type(wrong).__name__}"
        raise ValueError(f"{id_}: expected that the property returns True or False, got {got}")
    return found


def size_of(wanted: Property, components: int) -> int:
    """The number of local states that a property is called with, in a model of so many components."""
    return components if wanted.components is None else wanted.components


def has_result(wanted: Property, result: bool, combinations: Sequence[Sequence[Local]]) -> list[bool]:
    """For each combination of local states, whether the property has this result in any of the orders that it is given."""
    found = results(wanted.id, wanted.holds, combinations)
    if not result:
        found = [not each for each in found]
    if wanted.components is not None and not wanted.ascending:
        for order in [*permutations(range(wanted.components))][1:]:
            others = results(wanted.id, wanted.holds, [[each[at] for at in order] for each in combinations])
            found = [one or other == result for one, other in zip(found, others, strict=True)]
    return found


def is_always(wanted: Property, result: bool, columns: Sequence[Sequence[Local]]) -> bool:
    """Whether the property returns this very object for all combinations, which have one column for each position.

    This is the usual case, and takes half the time of `has_result`. StopIteration lowers the count, too.
    """
    orders = [columns] if wanted.components is None or wanted.ascending else permutations(columns)
    return all(sum(map(is_, map(wanted.holds, *order), repeat(result))) == len(order[0]) for order in orders if order)
