"""Protects the files that kubeproof.toml names from the outputs of `verify`, and from those of its entries."""

from collections.abc import Iterator, Sequence
from contextlib import suppress

import msgspec

from kubeproof.conformance.commands.configuration import HERE, expand_patterns, find_configuration, name_configuration
from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.run.disk.replacing import Input, Output, list_mentioned, require_replaceable
from kubeproof.conformance.run.results.result import InvalidInput

NO_INPUTS = ("out", "exclude", "accept", "invariants", "always", "eventually", "kinds", "only")
"""The text of these keys is never a file to read, although it may resemble one."""


def require_safe_outputs(project: Project, given: Sequence[Output]) -> None:
    """Raise InvalidInput unless the outputs of the command line and of all entries may be written."""
    require_replaceable(given, _list_inputs(project))
    for position, entry in enumerate(project.simulate):
        key = f"`out` of simulate[{position}] in {name_configuration(HERE)}"
        for output in entry.list_outputs():
            require_replaceable([*given, output._replace(option=key)], _list_inputs(project))


def _list_inputs(project: Project) -> Iterator[Input]:
    configuration = find_configuration(HERE)
    source = str(configuration or "")
    yield Input(source)
    for text in _list_texts(msgspec.to_builtins(project)):
        yield from list_mentioned(text, source)
        with suppress(InvalidInput, OSError):  # Its entry reports a wrong pattern.
            yield from (Input(path, source, is_named=False) for path in expand_patterns([text], HERE))


def _list_texts(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, dict):
        yield from _list_texts([inner for key, inner in value.items() if key not in NO_INPUTS])
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _list_texts(item)
