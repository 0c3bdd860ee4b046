"""Fields whose values have another type than the API gives them, such as `"replicas": "3"`.

Kubernetes cannot store one, but another implementation may serve it. What it means is unknown, so the field is removed and
guarded (partial.py): only a check that reads it is void.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.partial import Field, guard_fields
from kubeproof.impl.apiserver.schema import NotDecodable, Type, type_named, type_of
from kubeproof.impl.apiserver.schema.objects import LENIENT

Path = tuple[str | int, ...]
"""The keys and the positions in lists that lead to a value."""


class Mistyped(NamedTuple):
    """A field of a wrong type, and what is expected of it. Its `content` may be confidential."""

    path: Path
    expectation: str
    content: object

    @property
    def field(self) -> Field:
        """The path without positions."""
        return tuple(step for step in self.path if isinstance(step, str))

    @property
    def name(self) -> str:
        return ".".join(self.field)


def list_mistyped(value: Object, api_version: str, kind: str) -> list[Mistyped]:
    """Return the innermost fields of an object that have a wrong type. Of a custom object, only the metadata have types."""
    if type_ := type_of(api_version, kind):
        return [*_list_wrong((), value, type_)]
    return [*_list_wrong(("metadata",), value.get("metadata"), type_named("meta.v1.ObjectMeta"))]


def _list_wrong(path: Path, value: Any, type_: Type) -> Iterator[Mistyped]:
    if value is None:
        return
    try:
        LENIENT.convert(value, type_)
    except NotDecodable as error:
        inner = [
            wrong for step, part, its_type in _list_parts(value, type_) for wrong in _list_wrong((*path, step), part, its_type)
        ]
        # An item cannot be removed from a list without changing the others' positions, so the list is wrong as a whole.
        if inner and all(isinstance(wrong.path[-1], str) for wrong in inner):
            yield from inner
        else:
            yield Mistyped(path, error.args[0], value)


def _list_parts(value: Any, type_: Type) -> list[tuple[str | int, Any, Type]]:
    if isinstance(value, list) and type_.is_list and type_.element:
        return [(index, item, type_.element) for index, item in enumerate(value)]
    if not isinstance(value, dict):
        return []
    if type_.is_map and type_.element:
        return [(key, part, type_.element) for key, part in value.items()]
    return [(key, part, type_.fields[key].type) for key, part in value.items() if key in type_.fields]


def remove_mistyped(value: Object, mistyped: Sequence[Mistyped]) -> Object:
    """Return an object without some of its fields."""
    for wrong in mistyped:
        value = _replace_parent(value, wrong.path, lambda parent, key: {other: parent[other] for other in parent if other != key})
    return value


def guard_mistyped(value: Object, wrong: Mistyped, report: Callable[[], None]) -> Object:
    """Return an object that calls `report` when a field is read that was removed from it. A default may stand in for that."""

    def guard(parent: Object, key: str) -> Object:
        guarded: Any = guard_fields(parent, [(key,)], report)
        # Versions with the same wrong content are known to be equal.
        guarded.hidden = {**getattr(parent, "hidden", {}), key: repr(wrong.content)}
        return guarded  # type: ignore[no-any-return]

    result: Object = _replace_parent(value, wrong.path, guard)
    return result


def _replace_parent(value: Any, path: Path, replace: Callable[[Object, str], Object]) -> Any:
    """Return a value in which the map with the last key of a path is replaced. A map that is absent stands for its content."""
    step, *rest = path
    if isinstance(step, int):
        return [_replace_parent(item, tuple(rest), replace) if index == step else item for index, item in enumerate(value)]
    part = dict.get(value, step)
    if not rest or part is None:
        return replace(value, step)
    return value | {step: _replace_parent(part, tuple(rest), replace)}
