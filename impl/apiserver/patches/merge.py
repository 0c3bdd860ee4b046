"""JSON merge patch (RFC 7386) as in the library that Kubernetes uses (gopkg.in/evanphx/json-patch.v4, merge.go).

It removes null also from lists, unless a list takes the place of an object.
"""

from typing import Any

from kubeproof.impl.apiserver.errors import bad_request


def merge_patched(value: Any, patch: Any) -> Any:
    """The object with a patch merged into it. Raises ApiError."""
    if not isinstance(patch, dict):
        raise bad_request("error decoding patch: expected an object")
    return merged(value, patch)


def merged(value: Any, patch: Any) -> Any:
    """The value with the members of the patch, where null removes a member."""
    if not isinstance(patch, dict):
        return patch if isinstance(value, dict) else _without_nulls(patch)
    if not isinstance(value, dict):
        return _without_nulls(patch)
    result = dict(value)
    for name, each in patch.items():
        if each is None:
            result.pop(name, None)
        elif result.get(name) is None:
            result[name] = _without_nulls(each)
        else:
            result[name] = merged(result[name], each)
    return result


def _without_nulls(value: Any) -> Any:
    """A new value without members that are null, also in lists, where the RFC keeps them."""
    if isinstance(value, dict):
        return {name: _without_nulls(each) for name, each in value.items() if each is not None}
    return [_without_nulls(each) for each in value] if isinstance(value, list) else value
