"""Finds all fields for which an object is rejected, and mends them, so that the rest of it can still be checked.

A decoder stops at its first error. So each such field gets a value of its type, or is dropped, until the object is valid.
"""

import json
import re
from collections import Counter
from collections.abc import Callable, Hashable, Sequence
from copy import deepcopy
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from zlib import crc32

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.applying import admission
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field, identify_field, list_types
from kubeproof.conformance.systems.kubernetes.inputs.decoding.unknown_fields import reject_unknown_fields
from kubeproof.conformance.systems.kubernetes.inputs.helm.blanks import PLACEHOLDER
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import InvalidField, Manifest
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.alone import Alone

Keys = tuple[Key, ...]
ROUNDS_MAX = 200
REPLICAS = 2
"""The smallest number with which a workload can stay available."""


class Defect(NamedTuple):
    """A rejected field."""

    cause: Hashable
    """What is equal for the same field in another version of its object."""
    keys: Keys
    error: InvalidInput
    is_unknown: bool = False
    """Whether it is an unknown field, which a lenient deployer drops."""

    def quote_field(self, value: Json) -> str:
        """Return the text of the field in an object, or that of its labels if the server names them without `metadata`."""
        return str(get_field(value, self.keys) or get_field(value, (*self.keys[:-1], "metadata", *self.keys[-1:])))


@dataclass(slots=True)
class Diagnosis:
    """The defects of an object, and its `mended` value if there is one."""

    defects: list[Defect] = field(default_factory=list)
    mended: Json | None = None
    guessed: list[Keys] = field(default_factory=list)
    """The fields whose mended value may mean something else than the author's."""


def diagnose(
    manifest: Manifest, decode: Callable[[Manifest], Sequence[Found]], server: Alone, choice: ReleaseChoice, *, is_strict: bool
) -> Diagnosis:
    """Examine an object. `decode` returns the built-in objects that it stands for, and ignores unknown fields."""
    value = deepcopy(manifest.value)
    diagnosis = Diagnosis()
    counts: Counter[Hashable] = Counter()

    def record(keys: Keys, error: InvalidInput, *, is_unknown: bool = False) -> None:
        path = identify_field(value, keys)
        counts[path] += 1  # Elements without names share a path, and so do all labels.
        diagnosis.defects.append(Defect((path, counts[path]), keys, error, is_unknown))

    [type_] = list_types(value, ())
    if type_ and is_strict and manifest.metadata.keys().isdisjoint(["uid", "resourceVersion"]):
        for unknown in reject_unknown_fields(manifest, type_, choice):
            record(unknown.keys, unknown, is_unknown=True)
            del get_field(value, unknown.keys[:-1])[unknown.keys[-1]]
    touched: set[Keys] = set()
    is_validated = False
    for _ in range(ROUNDS_MAX):
        # The server names all fields at once, so what it objects to later is due to the mending.
        is_original = not is_validated
        try:
            objects = decode(Manifest(deepcopy(value), manifest.origin))
            errors = [error for found in objects if not found.is_saved for error in admission.list_own_errors(server, found)]
            is_validated = True
        except InvalidInput as error:
            errors = [error]
        if not errors:
            diagnosis.mended = value
            break
        paths = [each.keys if isinstance(each, InvalidField) else () for each in errors]
        for keys, each in zip(paths, errors, strict=True):
            if is_original and not any(keys[: len(other)] == other for other in touched):
                record(keys, each)
        if not type_ or not _mend(value, paths[0], touched, diagnosis.guessed):
            break
    return diagnosis


def _mend(value: Json, keys: Keys, touched: set[Keys], guessed: list[Keys]) -> bool:
    """Replace a field; if that has not helped, drop it, or else what contains it. Return whether anything was left to try."""
    if keys not in touched and (substitute := _find_substitute(value, keys)):
        get_field(value, keys[:-1])[keys[-1]], is_equivalent = substitute
    else:
        while get_field(value, keys) is None:
            keys = keys[:-1]
        if len(keys) < 2 or keys == ("metadata", "namespace"):
            return False
        del get_field(value, keys[:-1])[keys[-1]]
        is_equivalent = False
    touched.add(keys)
    if not is_equivalent:
        guessed.append(keys)
    return True


def _find_substitute(value: Json, keys: Keys) -> tuple[Any, bool] | None:
    """Return a value of a field's type, and whether it is as good as the intended one."""
    written = get_field(value, keys)
    type_ = list_types(value, keys)[-1]
    if not keys or not type_ or not isinstance(get_field(value, keys[:-1]), dict | list):
        return None
    name = str(keys[-1])
    if type_.name == "bytes":
        return "", True
    if type_.name == "string" and isinstance(written, int | float):
        return json.dumps(written), True
    if name == "image":
        return PLACEHOLDER, True
    if type_.name in ("int32", "int64", "IntOrString") and isinstance(written, str):
        if re.fullmatch(r"[0-9]{1,9}", written):
            return int(written), True
        if name.lower().endswith("port"):  # Only the equality of ports matters. These are valid as node ports, too.
            return 30000 + crc32(written.encode(errors="replace")) % 2768, True
    if name == "replicas":
        return REPLICAS, False
    if keys[-3:-1] in (("resources", "requests"), ("resources", "limits")):
        other = get_field(value, (*keys[:-2], "limits" if keys[-2] == "requests" else "requests", name))
        default = "1" if name == "cpu" else "1Gi"
        return (other if str(other)[:1].isdigit() else default), False
    return None
