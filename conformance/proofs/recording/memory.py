"""Notices that a user's code has changed a variable, or anything that can be reached from one."""

from collections import deque
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from enum import Enum
from functools import partial
from itertools import chain
from types import BuiltinMethodType, FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any

from kubeproof.conformance.explore.lazy_imports import is_lazy, resolve_lazy
from kubeproof.conformance.proofs.recording.calls import is_users

SCALARS = str | bytes | int | float | None
Exemption = Callable[[object, str, object], bool]
"""Whether to skip an attribute or a variable of a closure, given its owner, its name and its value."""


def list_contents(value: Any, is_exempt: Exemption = lambda *_: False) -> list[object]:
    """Return what a value refers to directly. Other objects of kubeproof and of the standard library are opaque."""
    if isinstance(value, SCALARS | Enum | ModuleType):
        return []
    contents: list[object] = []
    match value:
        case Mapping():
            contents += chain.from_iterable(value.items())
        case list() | tuple() | set() | frozenset() | deque() | bytearray():
            contents += value
        case BaseException():
            contents += value.args
        case MethodType() | BuiltinMethodType():
            return [value.__self__]
        case partial():
            return [value.func, value.args, value.keywords]
        case staticmethod() | classmethod():
            return [value.__func__]
        case FunctionType() if is_users(value):
            contents += value.__defaults__, value.__kwdefaults__
            for name, cell in zip(value.__code__.co_freevars, value.__closure__ or (), strict=True):
                with suppress(ValueError):  # The variable has no value yet.
                    if not is_exempt(value, name, cell.cell_contents):
                        contents.append(cell.cell_contents)
    if isinstance(value, SimpleNamespace) or is_users(value if isinstance(value, type | FunctionType) else type(value)):
        attributes = select_variables(getattr(value, "__dict__", {}))
        contents += chain.from_iterable(each for each in attributes.items() if not is_exempt(value, *each))
        contents += (getattr(value, slot, None) for slot in getattr(type(value), "__slots__", ()))
        contents.append(type(value))
    return contents


def select_variables(namespace: Mapping[str, object]) -> dict[str, object]:
    """Return the variables without those that Python and its imports maintain."""
    return {name: value for name, value in namespace.items() if not name.endswith("__") and not isinstance(value, ModuleType)}


class Snapshot:
    """The values of some variables at one time, to any depth."""

    def __init__(self, is_exempt: Exemption = lambda *_: False) -> None:
        self._is_exempt = is_exempt
        self._scopes: list[tuple[Callable[[], Mapping[str, object]], dict[str, object]]] = []
        self._objects: dict[int, tuple[str, object, list[object]]] = {}

    def add(self, read_variables: Callable[[], Mapping[str, object]]) -> None:
        """Remember the variables that a function returns. `find_change` calls it again."""
        variables = select_variables(read_variables())
        self._scopes.append((read_variables, variables))
        pending = deque(variables.items())
        while pending:
            name, value = pending.popleft()
            if not isinstance(value, SCALARS) and id(value) not in self._objects:
                contents = list_contents(value, self._is_exempt)
                self._objects[id(value)] = name, value, contents
                pending += ((name, part) for part in contents)

    def find_variable(self, value: object) -> str | None:
        """Return a variable from which this object could be reached."""
        return self._objects[id(value)][0] if id(value) in self._objects else None

    def has_code(self) -> bool:
        """Whether a function or an object of a user's class could be reached."""
        return any(callable(value) for _, value, _ in self._objects.values())

    def find_change(self) -> str | None:
        """Return a variable that has another value by now, or from which a changed object could be reached."""
        for read_variables, variables in self._scopes:
            now = select_variables(read_variables())
            # The first use of a lazy import replaces its proxy, which is no change.
            used = {name: resolve_lazy(value) for name, value in variables.items() if not is_lazy(now.get(name))}
            before = select_variables(variables | used)
            for name in now | before:
                if name not in now or name not in before or _identify([now[name]]) != _identify([before[name]]):
                    return name
        for name, value, contents in self._objects.values():
            if _identify(list_contents(value, self._is_exempt)) != _identify(contents):
                return name
        return None


def _identify(values: Iterable[object]) -> list[object]:
    """Return something to compare, since `==` on a placeholder builds a formula."""
    return [value if isinstance(value, SCALARS) else id(value) for value in values]
