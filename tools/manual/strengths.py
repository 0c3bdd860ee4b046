"""Tells whether a rule of Kubernetes is about the true state, or accepts what a stale cache would justify.

A rule of the second kind is silent when a controller acts on an old cache, so it is no evidence for a promise about the cluster.
No rule declares its strength, since that could be wrong. It follows from the members of `History` that the rule's code can reach.
"""

import inspect
from collections.abc import Iterator
from functools import cache, cached_property, partial
from types import CodeType, ModuleType

from kubeproof.conformance.systems import kubernetes
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule
from kubeproof.models.logic.specification import Strength

OF_TRUE_STATE = frozenset(
    [
        *("now", "flags", "cloud", "machines", "responses", "count", "add", "copy", "unsettled"),
        *("objects", "before", "get_state", "writes", "count_pods", "is_in_terminating_namespace"),
    ]
)
"""The members of `History` that do not depend on what a cache may have. Any other one makes a rule relative to a cache."""


@cache
def derive_strength(rule: Rule) -> Strength:
    """Return whether a rule is about the true state, or relative to what its actor may have observed."""
    of_caches = {name for name in dir(History) if not name.startswith("_")} - OF_TRUE_STATE
    is_relative = not of_caches.isdisjoint(_iter_names(rule.holds, set()))
    return Strength.VIEW_RELATIVE if is_relative else Strength.TRUE_STATE


def _iter_names(value: object, visited: set[int]) -> Iterator[str]:
    """Yield the names of attributes and globals in the code of a value, and in all our code that it refers to."""
    if id(value) in visited or value is History:
        return
    visited.add(id(value))
    parts: list[object] = []
    if isinstance(value, partial):
        parts = [value.func, *value.args, *value.keywords.values()]
    elif isinstance(value, tuple | list | dict):  # A rule is a tuple, too.
        parts = [*(value.values() if isinstance(value, dict) else value)]
    elif isinstance(value, property):
        parts = [value.fget]
    elif inspect.isclass(value) and _is_ours(value.__module__):
        parts = [*vars(value).values(), *value.__bases__]
    elif inspect.isfunction(value) and _is_ours(value.__module__):
        names = {*_iter_own_names(value.__code__)}
        yield from names
        parts = [value.__globals__.get(name) for name in names]
        modules = [part for part in parts if isinstance(part, ModuleType) and _is_ours(part.__name__)]
        parts += [vars(module).get(name) for module in modules for name in names]
        parts += [cell.cell_contents for cell in value.__closure__ or ()]
        parts += [value.__defaults__, value.__kwdefaults__]
    elif inspect.ismethod(value):
        parts = [value.__func__, value.__self__]
    elif hasattr(value, "__wrapped__"):  # Such as a cached function, or a static method.
        parts = [value.__wrapped__]
    elif isinstance(value, cached_property):
        parts = [value.func]
    if _is_ours(type(value).__module__):  # An instance brings its methods and its fields.
        parts += [type(value), *(getattr(value, name, None) for name in getattr(value, "__slots__", ()))]
        parts += getattr(value, "__dict__", {}).values()
    for part in parts:
        yield from _iter_names(part, visited)


def _iter_own_names(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _iter_own_names(constant)


def _is_ours(module: str) -> bool:
    return module.startswith(kubernetes.__name__)
