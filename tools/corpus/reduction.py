"""Makes a case as short as it can be while it still serves its purpose.

Hypothesis cannot do that here. It reduces the random choices from which one of its own strategies has built a value, but a case
has grown over generations of copies, and it refers to objects that exist only while it runs. So this is plain delta debugging: it
omits one step, action or field after the other.
"""

import re
from collections.abc import Callable, Iterator
from itertools import islice
from typing import Any

import msgspec
from msgspec import structs

from kubeproof.conformance.systems.kubernetes.corpus.case import Action, Case, Create, Delete, Object, Patch
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import encode
from tools.corpus.material import MATERIALS, get_key

Steps = list[list[Action]]
Check = Callable[[Case], Case | None]
"""Returns None unless a case serves the purpose. Otherwise it returns the case, perhaps without actions that have no effect."""


def reduce_case(case: Case, check: Check) -> Case:
    """Return the smallest variant that passes the check, which the case itself is taken to do."""
    for simplify in (_omit_steps, _omit_actions, _simplify_actions):
        failures = 0
        while steps := next(islice(simplify(case), failures, None), None):
            if smaller := check(structs.replace(case, steps=steps)):
                case = smaller
            else:
                failures += 1
    return case


def _omit_steps(case: Case) -> Iterator[Steps]:
    """Yield the case without each step, the last first. The times in later steps move with them."""
    for step in reversed(range(1, len(case.steps))):
        yield _renumber([*case.steps[:step], *case.steps[step + 1 :]], step)


def _renumber(steps: Steps, omitted: int) -> Steps:
    def replace(found: re.Match[str]) -> str:
        return f"{{step {int(found[1]) - 1}}}" if int(found[1]) >= omitted else found[0]

    return msgspec.json.decode(re.sub(r"\{step (\d+)\}", replace, encode(steps)), type=Steps)


def _omit_actions(case: Case) -> Iterator[Steps]:
    for step, index in _list_positions(case):
        yield _replace_action(case.steps, step, index, [])


def _simplify_actions(case: Case) -> Iterator[Steps]:
    for step, index in _list_positions(case):
        for simpler in _iter_simpler_actions(case.family, case.steps[step][index]):
            yield _replace_action(case.steps, step, index, [simpler])


def _list_positions(case: Case) -> list[tuple[int, int]]:
    return [(step, index) for step, actions in enumerate(case.steps) for index in range(len(actions))][::-1]


def _replace_action(steps: Steps, step: int, index: int, others: list[Action]) -> Steps:
    return [*steps[:step], [*steps[step][:index], *others, *steps[step][index + 1 :]], *steps[step + 1 :]]


def _iter_simpler_actions(family: str, action: Action) -> Iterator[Action]:
    match action:
        case Create():
            yield from map(Create, _iter_simpler(action.object, _find_plain(family, action.object)))
        case Patch(subresource="status"):  # Its parts stay whole, so that they are what a component could write.
            status = action.patch["status"]
            for name in status if len(status) > 1 else ():
                yield structs.replace(action, patch={"status": _omit(status, name)})
        case Patch():
            yield from (structs.replace(action, patch=patch) for patch in _iter_simpler(action.patch, None) if _is_filled(patch))
        case Delete() if action.options:
            yield structs.replace(action, options={})


def _find_plain(family: str, value: Object) -> Object:
    """Return the first object of the family that has this name, or else this kind. What it has is worth no attempt."""
    alike = [other for other in MATERIALS[family].objects if other["kind"] == value["kind"]]
    plain = min(alike, key=lambda other: get_key(other) != get_key(value), default={"kind": value["kind"], "metadata": {}})
    return plain | {"metadata": plain["metadata"] | {"name": value["metadata"]["name"]}}


def _is_filled(patch: Object) -> bool:
    return bool(patch) and {} not in patch.values()


def _iter_simpler(value: Any, plain: Any) -> Iterator[Any]:
    """Yield a value with each of its differences from a plain one undone, the outer ones first."""
    if plain == value:
        return
    if plain is not None and len(encode(plain)) <= len(encode(value)):
        yield plain
    if isinstance(value, dict):
        plain = plain if isinstance(plain, dict) else {}
        for key, child in value.items():
            if key not in plain:
                yield _omit(value, key)
            yield from (value | {key: simpler} for simpler in _iter_simpler(child, plain.get(key)))
    elif isinstance(value, list):
        plain = plain if isinstance(plain, list) else []
        for index, item in enumerate(value):
            if len(value) > max(1, len(plain)):
                yield [*value[:index], *value[index + 1 :]]
            for simpler in _iter_simpler(item, plain[index] if index < len(plain) else None):
                yield [*value[:index], simpler, *value[index + 1 :]]


def _omit(value: Object, key: str) -> Object:
    return {name: child for name, child in value.items() if name != key}
