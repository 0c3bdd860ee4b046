"""Resolves the names that `lazy import` binds, since Python 3.15. Unlike a user's code, `vars(module)` has only their proxies."""

import types
from collections.abc import Iterable
from traceback import walk_tb
from typing import Any

_PROXY = getattr(types, "LazyImportType", None)


def is_lazy(value: object) -> bool:
    """Return whether a value is the proxy of an import that has not run yet."""
    return type(value) is _PROXY


def resolve_lazy(value: Any) -> object:
    """Return what a proxy stands for, and any other value as it is. A missing module is an error only where it is used."""
    try:
        return value.resolve() if is_lazy(value) else value
    except ImportError as error:
        if any(frame.f_code.co_name == "<module>" for frame, _ in walk_tb(error.__traceback__)):
            raise  # The module exists, and may have made only a part of its declarations.
        return value


def resolve_names(namespace: dict[str, Any], names: Iterable[str]) -> None:
    """Replace the proxies in some global variables."""
    for name in [name for name in names if is_lazy(namespace.get(name))]:
        namespace[name] = resolve_lazy(namespace[name])
