"""Calls the functions of a model's properties, and insists that they return a bool.

Python treats a generator, a coroutine or a message as true, so a property that returned one by mistake could never fail. All
searches of this package therefore evaluate properties through this module. It also tries a property of several components in
every order of its arguments.
"""

from collections.abc import Callable, Iterable, Sequence
from itertools import permutations, repeat
from operator import is_

import numpy as np

from kubeproof.conformance.explore.system import Local, Property

_BOOLS = {bool, np.bool_}


def evaluate_predicate(id_: str, function: Callable[..., bool], arguments: Iterable[Sequence[Local]]) -> list[bool]:
    """Call a function of the property `id_` with each of the arguments. Raises ValueError if it returns no bool."""
    try:
        found = [function(*states) for states in arguments]
    except StopIteration as error:  # `map` and `all` would take it for the end of their input
        raise RuntimeError(f"{id_} raised StopIteration").with_traceback(error.__traceback__) from None
    if not _BOOLS.issuperset(map(type, found)):
        wrong = next(result for result in found if type(result) not in _BOOLS)
        got = "None" if wrong is None else f"a value of type {type(wrong).__name__}"
        raise ValueError(f"{id_}: expected that the property returns True or False, got {got}")
    return found


def get_arity(wanted: Property, components: int) -> int:
    """Return the number of local states that a property is called with, in a model with this many components."""
    return components if wanted.components is None else wanted.components


def has_result(wanted: Property, result: bool, combinations: Sequence[Sequence[Local]]) -> list[bool]:
    """Return for each combination of local states whether the property has this result in any order of its arguments."""
    found = evaluate_predicate(wanted.id, wanted.holds, combinations)
    if not result:
        found = [not outcome for outcome in found]
    if wanted.components is not None and not wanted.ascending:
        for order in [*permutations(range(wanted.components))][1:]:
            others = evaluate_predicate(wanted.id, wanted.holds, [[states[at] for at in order] for states in combinations])
            found = [one or other == result for one, other in zip(found, others, strict=True)]
    return found


def is_always(wanted: Property, result: bool, columns: Sequence[Sequence[Local]]) -> bool:
    """Return whether the property returns exactly `result` for all combinations, given as one column per argument.

    This is a fast path for the usual case, and takes half the time of `has_result`. Matches are counted, because a
    StopIteration in the property would end `map` early without an error.
    """
    orders = [columns] if wanted.components is None or wanted.ascending else permutations(columns)
    return all(sum(map(is_, map(wanted.holds, *order), repeat(result))) == len(order[0]) for order in orders if order)
