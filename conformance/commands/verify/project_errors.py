"""Points an engine's complaint about its input at the line of kubeproof.toml that caused it.

`kubeproof verify` passes the entries of the configuration to the engines of other commands. These speak of their options, as in
"--event: expected ...", or name a missing file. But the user has typed no option, and needs the key and its line instead.
"""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from kubeproof.conformance.commands.configuration import HERE, locate_error, matches_nothing, read_table
from kubeproof.conformance.run.results.result import InputError, InvalidInput, Result
from kubeproof.conformance.run.settings.configuration import Keys, reject_key

UNMATCHED = "no file matches this pattern; add such files, or correct or remove the pattern"


def point_at_key(error: InputError, folder: Path, entry: Keys) -> InvalidInput | None:
    """Return an error with the file, line and key, if it is about a key of `entry` or a missing file that the table names."""
    if error.line is not None:
        return None
    culprit = error.where
    values = dict(_list_values(read_table(folder), ()))
    name = culprit.removeprefix("--").partition(" ")[0].replace("-", "_")
    # The key of a repeatable option is its plural. An only entry may be written without a list, and then has no position.
    for keys in [(*parent, key) for parent in (entry, entry[:-1]) for key in (name, f"{name}s")]:
        if len(keys) > 1 and keys in values:
            return locate_error(folder, reject_key(keys, error.problem))
    for keys, value in values.items():
        if value == culprit == "":
            return locate_error(folder, reject_key(keys, "expected a path, got an empty text"))
        if value == culprit and not os.path.exists(folder / culprit):  # Path.exists raises for a name that is too long.
            is_unmatched = "command" not in keys and matches_nothing(culprit, folder)
            return locate_error(folder, reject_key(keys, f"{culprit}: {UNMATCHED if is_unmatched else error.problem}"))
    return None


def _list_values(value: Any, keys: Keys) -> Iterator[tuple[Keys, Any]]:
    yield keys, value
    if isinstance(value, dict):
        for key, item in value.items():
            yield from _list_values(item, (*keys, key))
    elif isinstance(value, list):
        for position, item in enumerate(value):
            yield from _list_values(item, (*keys, position))


def attribute_result(result: Result, entry: Keys) -> Result:
    """Let the message about invalid input name its key in the configuration. `entry` is where the job's own keys are."""
    if result.input_error and (error := point_at_key(result.input_error, HERE, entry)):
        return error.make_result(result.subject, result.kind, result.details, seconds=result.seconds)
    return result
