"""Recognises a key of kubeproof.toml that was meant for its top, but stands below a heading such as `[invariants]`.

In TOML, all keys after a heading belong to that table. So a line that is appended to the file lands in its last table.
"""

from typing import Any

from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import InvalidKey, convert, reject_key


def reject_slipped_invariants(project: Project) -> None:
    """Raise InvalidKey for a key under `invariants` that is no valid invariant, but would be valid at the top.

    Invariants may have any name, and are otherwise only read with the manifests, which may be what has slipped.
    """
    for name, given in project.invariants.items():
        candidates: dict[tuple[str, ...], Any] = {(name,): given}
        if isinstance(given, dict):
            candidates |= {(name, key): value for key, value in given.items()}
        for keys, value in candidates.items():
            if _fits_top(keys[-1], value) and (problem := _find_problem(name, given)):
                raise reject_key(("invariants", *keys), problem)


def explain_slip(error: InvalidKey, table: Any) -> InvalidKey:
    """Return an error with the advice to move its key, if that is inside a table and would be valid at the top."""
    value = table
    for key in error.keys:
        if isinstance(value, list) and isinstance(key, int):
            value = value[key]
        else:
            value = value.get(key) if isinstance(value, dict) else None
    if len(error.keys) < 2 or not _fits_top(error.keys[-1], value):
        return error
    advice = f"if `{error.keys[-1]}` is meant for the whole configuration, move this line above the heading of `{error.keys[0]}`"
    return reject_key(error.keys, f"{error.args[-1]}; {advice}")


def _fits_top(key: str | int, value: object) -> bool:
    if key not in Project.__struct_fields__ or value is None:
        return False
    try:
        convert({key: value}, Project)
    except InvalidKey:
        return False
    return True


def _find_problem(name: str, given: object) -> str | None:
    from kubeproof.conformance.systems.kubernetes.invariants import read_invariants

    try:
        for invariant in read_invariants({name: given}, "invariants", has_tables=True):
            invariant.resolve()
    except InvalidInput as error:
        return str(error.args[-1]).removeprefix(f"invariants.{name}: ")
    return None
