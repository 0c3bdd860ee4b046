"""JSON patch (RFC 6902), with the deviations of the library that Kubernetes uses (gopkg.in/evanphx/json-patch.v4, patch.go).

These are: `replace` of a missing member adds it, `copy` of a missing member gives null, `test` of a missing member against null
holds, indices may be negative, and what stands before the first slash of a path is ignored. `test` compares the text of strings
and numbers, not their values: 1 is not 1.0, and "a&b" is not equal to a stored "a&b", which Go writes as "a\\u0026b".
"""

import json
import re
from typing import Any

from kubeproof.impl.apiserver.errors import ApiError, bad_request, too_large
from kubeproof.impl.apiserver.patches.go_json import go_json
from kubeproof.impl.apiserver.schema import TOO_DEEP, is_too_deep

OPERATIONS_MAX = 10_000
COPIED_MAX = 3 * 1024 * 1024
"""The bytes that all `copy` operations of a patch may add, as each can double the object (apiserver, pkg/server/config.go)."""
REJECTED = "the server rejected our request due to an error in our request"
STRING = re.compile(r'"[^"\\]*(?:\\.[^"\\]*)*"')
INDEX = re.compile(r"[+-]?[0-9]+")


class DoesNotApply(Exception):
    """An operation fails, and with it the whole patch."""


def json_patched(value: Any, body: str) -> Any:
    """The value after all operations of a patch, which is valid JSON. Raises ApiError."""
    operations = _verbatim(body)
    if operations is None:
        return value
    if not isinstance(operations, list) or any(not isinstance(each, dict | None) for each in operations):
        raise bad_request("error decoding patch: expected a list of operations")
    if len(operations) > OPERATIONS_MAX:
        raise too_large(f"The allowed maximum operations in a JSON patch is {OPERATIONS_MAX}, got {len(operations)}")
    try:
        return _value(_apply_all(_verbatim(go_json(value)), operations))
    except DoesNotApply as error:
        raise ApiError(422, "Invalid", REJECTED) from error  # Kubernetes does not say why


def operation_problems(operations: Any) -> list[str]:
    """The unknown members of operations. Raises ApiError if one of the others has the wrong type."""
    if operations is None:
        return []
    if not isinstance(operations, list) or any(not isinstance(each, dict | None) for each in operations):
        raise bad_request("error decoding patch: expected a list of operations")
    problems = []
    for number, operation in enumerate(operations):
        for name, value in (operation or {}).items():
            if name not in ("op", "path", "from", "value"):
                problems.append(f'json patch unknown field "[{number}].{name}"')
            elif name != "value" and not isinstance(value, str | None):
                raise bad_request(f"error decoding patch: [{number}].{name}: expected a string")
    return problems


def _verbatim(text: str) -> Any:
    """The JSON value of a text with each string and number as it is written, a string with its quotes."""
    quoted = STRING.sub(lambda found: json.dumps(found[0]), text)
    return json.loads(
        quoted, parse_int=str, parse_float=str, object_pairs_hook=lambda pairs: {json.loads(key): each for key, each in pairs}
    )


def _value(verbatim: Any) -> Any:
    if isinstance(verbatim, dict):
        return {key: _value(each) for key, each in verbatim.items()}
    if isinstance(verbatim, list):
        return [_value(each) for each in verbatim]
    return json.loads(verbatim) if isinstance(verbatim, str) else verbatim


def _text(operation: dict[str, Any], member: str) -> str:
    """A member of an operation that must be a string."""
    text = _value(operation.get(member))
    if not isinstance(text, str):
        raise DoesNotApply(f"{member}: expected a string")
    return text


def _apply_all(document: Any, operations: list[Any]) -> Any:
    """The document after all operations. Each of them may nest it more deeply than the patch itself is."""
    copier = _Copier()
    try:
        for operation in operations:
            document = _applied(document, operation or {}, copier)
    except RecursionError:
        raise DoesNotApply(TOO_DEEP) from None
    if is_too_deep(document):
        raise DoesNotApply(TOO_DEEP)
    return document


def _applied(document: Any, operation: dict[str, Any], copier: _Copier) -> Any:
    """The document after one operation."""
    name, value = _value(operation.get("op")), operation.get("value")
    if name not in ("add", "copy", "move", "remove", "replace", "test"):
        raise DoesNotApply(f"unexpected kind of operation: {name}")
    if name in ("copy", "move"):
        place, key = _found(document, _text(operation, "from"))
        value = _get(place, key)
        if name == "move":
            _remove(place, key)
        else:
            value = copier.copy(value)
    path = _text(operation, "path")
    if not path and name in ("replace", "test"):
        return _replaced_or_tested(document, name, value)
    place, key = _found(document, path)
    if name == "remove":
        _remove(place, key)
    elif name == "replace":
        _get(place, key)
        place[_index(place, key) if isinstance(place, list) else key] = value
    elif name != "test":
        _add(place, key, value)
    elif _get(place, key) != value:
        raise DoesNotApply(f"testing value {path} failed")
    return document


def _replaced_or_tested(document: Any, name: str, value: Any) -> Any:
    """Replace or test the whole document."""
    if name == "replace" and not isinstance(value, dict | list):
        raise DoesNotApply("replace operation value must be object or array")
    if name == "test" and value != document:
        raise DoesNotApply("testing value of the whole document failed")
    return value


def _found(document: Any, path: str) -> tuple[Any, str]:
    """The object or list that contains what a path names, and its key there."""
    _, *keys = (key.replace("~1", "/").replace("~0", "~") for key in path.split("/"))
    for key in keys[:-1]:
        document = _get(document, key)
        if not isinstance(document, dict | list):
            keys = []
            break
    if not keys:
        raise DoesNotApply(f"doc is missing path: {path}")
    return document, keys[-1]


def _index(place: list[Any], key: str, *, size: int | None = None) -> int:
    """The position that a key means in a list, where -1 is the last one."""
    size = len(place) if size is None else size
    if not INDEX.fullmatch(key) or not -size <= int(key) < size:
        raise DoesNotApply(f"invalid index: {key}")
    return int(key) % size


def _get(place: Any, key: str) -> Any:
    return place[_index(place, key)] if isinstance(place, list) else place.get(key)


def _add(place: Any, key: str, value: Any) -> None:
    if isinstance(place, dict):
        place[key] = value
    else:
        size = len(place) + 1
        place.insert(size - 1 if key == "-" else _index(place, key, size=size), value)


def _remove(place: Any, key: str) -> None:
    if isinstance(place, dict) and key not in place:
        raise DoesNotApply(f"Unable to remove nonexistent key: {key}")
    del place[_index(place, key) if isinstance(place, list) else key]


class _Copier:
    """Copies values for one patch, and counts the bytes of their JSON."""

    def __init__(self) -> None:
        self._size = 0

    def copy(self, verbatim: Any) -> Any:
        if verbatim is None:
            return None
        text = _write(verbatim)
        self._size += len(text.encode(errors="replace"))
        if self._size > COPIED_MAX:
            raise DoesNotApply(
                f"Unable to complete the copy, the accumulated size increase of copy is {self._size}, "
                f"exceeding the limit {COPIED_MAX}"
            )
        return _verbatim(text)


def _write(verbatim: Any) -> str:
    """The text of a value of `_verbatim`, without spaces."""
    if isinstance(verbatim, dict):
        return "{" + ",".join([f"{go_json(key)}:{_write(each)}" for key, each in verbatim.items()]) + "}"
    if isinstance(verbatim, list):
        return f"[{','.join(map(_write, verbatim))}]"
    return verbatim if isinstance(verbatim, str) else go_json(verbatim)
