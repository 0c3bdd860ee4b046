"""Strategic merge patch: the type of a field decides how its lists are merged (apimachinery, pkg/util/strategicpatch/patch.go).

Directives in a patch: `$patch: replace` or `delete` in an object, `$retainKeys`, `$setElementOrder/LIST`, and
`$deleteFromPrimitiveList/LIST`.
"""

from collections.abc import Mapping, Sequence
from typing import Any

from kubeproof.impl.apiserver.errors import ApiError, bad_request
from kubeproof.impl.apiserver.schema import Field, Type
from kubeproof.impl.apiserver.strategy import Object

PATCH = "$patch"
RETAIN_KEYS = "$retainKeys"
SET_ORDER = "$setElementOrder"
DELETE_FROM = "$deleteFromPrimitiveList"


def strategic_merge_patched(value: Object, patch: Any, type_: Type) -> Object:
    """The object of a type with a patch merged into it. Raises ApiError."""
    if not isinstance(patch, dict | None):
        raise bad_request("error decoding patch: expected an object")
    return strategic_merged(value, patch or {}, type_)


def strategic_merged(value: Object, patch: Mapping[str, Any], type_: Type) -> Object:
    """The value of a type with a patch merged into it. Raises ApiError."""
    match patch.get(PATCH):
        case None:
            pass
        case "replace":
            return {name: each for name, each in patch.items() if name != PATCH}
        case "delete":
            return {}
        case directive:
            raise _failure(f"unknown patch type: {directive}")
    rest = dict(patch)
    result = _retained(value, rest)
    for directive in [name for name in rest if name.startswith(SET_ORDER)]:
        _merge_in_order(result, rest, directive, type_)
    for name, each in rest.items():
        if name.startswith(DELETE_FROM):
            _delete_from(result, _listed(name, DELETE_FROM), each, type_)
        elif each is None:
            result.pop(name, None)
        elif type(result.get(name)) is not type(each) or not isinstance(each, dict | list):
            _set(result, name, _without_directives(_without_nulls(each)))
        elif isinstance(each, dict):
            found = _field(type_, name)
            result[name] = each if found.patch_strategy == "replace" else strategic_merged(result[name], each, found.type)
        else:
            result[name] = _merged_list(result[name], each, _field(type_, name))
    return result


def _failure(message: str) -> ApiError:
    """An error that the real server does not foresee."""
    return ApiError(500, "", message)


def _field(type_: Type, name: str) -> Field:
    if found := type_.fields.get(name):
        return found
    raise _failure(f'unable to find api field in struct {type_.name} for the json field "{name}"')


def _is_merged(found: Field) -> bool:
    return "merge" in found.patch_strategy.split(",")


def _set(result: Object, name: str, value: Any) -> None:
    if value is DROPPED:
        result.pop(name, None)
    else:
        result[name] = value


# ---- directives


DROPPED = object()


def _without_directives(value: Any) -> Any:
    """A new value without the objects that are directives; DROPPED if it is one itself."""
    if isinstance(value, dict):
        if PATCH in value:
            return DROPPED
        return {name: kept for name, each in value.items() if (kept := _without_directives(each)) is not DROPPED}
    if isinstance(value, list):
        return [kept for each in value if (kept := _without_directives(each)) is not DROPPED]
    return value


def _without_nulls(value: Any) -> Any:
    if isinstance(value, dict):
        return {name: _without_nulls(each) for name, each in value.items() if each is not None}
    return [_without_nulls(each) for each in value] if isinstance(value, list) else value


def _listed(directive: str, prefix: str) -> str:
    """The list that a directive such as $setElementOrder/containers is about."""
    start, slash, name = directive.partition("/")
    if start != prefix or not slash:
        raise bad_request(f"invalid patch format of {prefix}")
    return name


def _retained(value: Object, patch: Object) -> Object:
    """A copy of the value, with the members that $retainKeys lists, if it is there."""
    keys = patch.pop(RETAIN_KEYS, DROPPED)
    if keys is DROPPED:
        return dict(value)
    given = [name for name, each in patch.items() if each is not None and not name.startswith((DELETE_FROM, SET_ORDER))]
    if not isinstance(keys, list) or any(name not in keys for name in given):
        raise bad_request("invalid patch format of retainKeys")
    return {name: each for name, each in value.items() if name in keys}


def _delete_from(result: Object, name: str, deleted: Any, type_: Type) -> None:
    """Remove elements from a list of strings or numbers."""
    if deleted is None:
        result.pop(name, None)
    elif isinstance(deleted, list) and isinstance(result.get(name), list):
        _field(type_, name)
        _require_one_type(result[name], deleted)
        result[name] = [each for each in result[name] if each not in deleted]


# ---- lists


def _merged_list(value: list[Any], patch: list[Any], found: Field) -> list[Any]:
    """The elements of a list and those of the patch. New ones stand before the old ones."""
    if not _is_merged(found):
        return patch
    elements, old = _united(value, patch, found)
    return _ordered(elements, [each for each in patch if not _is_directive(each)], old, found.patch_merge_key)


def _merge_in_order(result: Object, patch: Object, directive: str, type_: Type) -> None:
    """Merge the list that a $setElementOrder is about, and bring it into that order."""
    order, name = patch.pop(directive), _listed(directive, SET_ORDER)
    is_old, is_new = name in result, name in patch
    if not is_old and not is_new:
        return
    found, old, new = _field(type_, name), result.get(name, []), patch.pop(name, [])
    if not all(isinstance(each, list) for each in (order, old, new)):
        raise _failure(f"{directive}: expected lists")
    _require_order(order, new, found.patch_merge_key)
    _require_one_type(old, new)
    if not is_new:
        elements = old
    elif not is_old:
        elements = _without_directives(new)
    else:
        elements = _united(old, new, found)[0] if _is_merged(found) else new
    # Go appends new elements to the array of the old list, so that they take the places of deleted ones there.
    result[name] = _ordered(elements, order, elements[: len(old)], found.patch_merge_key)


def _require_order(order: list[Any], patch: list[Any], merge_key: str) -> None:
    """Raise ApiError unless the elements of a patch stand in $setElementOrder, in the same order."""
    rest = [each for each in reversed(patch) if not _is_directive(each) or each[PATCH] != "delete"]
    for each in order:
        while rest and _is_directive(rest[-1]):
            rest.pop()
        if rest and _key(rest[-1], merge_key) == _key(each, merge_key):
            rest.pop()
    if order and rest:
        raise _failure(f"the order in the patch does not match the {SET_ORDER} list")


def _united(value: list[Any], patch: list[Any], found: Field) -> tuple[list[Any], list[Any]]:
    """The old elements that stay, merged with those of the patch, and then the new ones; and the old ones alone."""
    if not value and not patch:
        return value, value
    if not _require_one_type(value, patch):
        return list(dict.fromkeys((*value, *patch))), value
    key = found.patch_merge_key
    if not key or not found.type.element:
        raise _failure(f"cannot merge lists without merge key for {found.name}")
    directives = [each[PATCH] for each in patch if PATCH in each]
    if unknown := [each for each in directives if each not in ("delete", "replace")]:
        raise _failure(f"unknown patch type: {unknown[0]}")
    new = [each for each in patch if PATCH not in each]
    deleted = [_key(each, key) for each in patch if each.get(PATCH) == "delete"]
    if "replace" in directives:
        return new, new
    old = [each for each in value if each.get(key) not in deleted]
    elements, places = list(old), _places(old, key)
    for each in new:
        place = places.setdefault(_key(each, key), len(elements))
        if place == len(elements):
            elements.append(each)
        else:
            elements[place] = strategic_merged(elements[place], each, found.type.element)
    return elements, old


def _ordered(elements: list[Any], order: list[Any], before: list[Any], merge_key: str) -> list[Any]:
    """The elements in an order. Others stand before the first that has followed them before."""
    wanted, places = _places(order, merge_key), _places(before, merge_key)
    ordered = sorted(
        (each for each in elements if _key(each, merge_key) in wanted), key=lambda each: wanted[_key(each, merge_key)]
    )
    others = [each for each in elements if _key(each, merge_key) not in wanted]
    others.sort(key=lambda each: places.get(_key(each, merge_key), len(places)))
    others.reverse()
    result = []
    for each in ordered:
        place = places.get(_key(each, merge_key), -1)
        while others and places.get(_key(others[-1], merge_key), place) < place:
            result.append(others.pop())
        result.append(each)
    return result + others[::-1]


def _is_directive(element: Any) -> bool:
    return isinstance(element, dict) and PATCH in element


def _places(elements: list[Any], merge_key: str) -> dict[Any, int]:
    """The position of each element of a list."""
    return {_key(each, merge_key): number for number, each in reversed([*enumerate(elements)])}


def _key(element: Any, merge_key: str) -> Any:
    """The value by which an element of a merged list is recognised: a string or a number is its own key."""
    key = element
    if merge_key:
        if not isinstance(element, dict) or merge_key not in element:
            raise _failure(f"map: {element} does not contain declared merge key: {merge_key}")
        key = element[merge_key]
    if isinstance(key, dict | list):
        raise _failure(f"merge key {key} is no string or number")
    return key


def _require_one_type(*lists: Sequence[Any]) -> bool:
    """Whether the elements are objects. Raises ApiError if some are of other types than the rest."""
    types = [type(each) for elements in lists for each in elements]
    if types[:1] == [list]:
        raise ApiError(422, "Invalid", "lists of lists are not supported")
    if len(set(types)) != 1:
        raise _failure("list element types are not identical")
    return types[0] is dict
