"""The base class of each command's options, and the types of value that several commands have."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Annotated, Any, ClassVar

from msgspec import Meta, Struct

from kubeproof.conformance.run.results.result import InvalidInput

DEFAULT_SEED = 1
Count = Annotated[int, Meta(ge=0)]
Positive = Annotated[int, Meta(ge=1)]
Seconds = Annotated[float, Meta(ge=0)]
Invariants = dict[str, str] | list[str]
"""Expressions in CEL by their names, or as on the command line: NAME=CEL."""
Assignments = dict[str, Any] | list[str]
"""The values of `--set` by their keys, or as on the command line: KEY=VALUE. Their engine checks their types."""


class Options(Struct, forbid_unknown_fields=True):
    """What a user asks of a command. The fields are named like its flags, and are the keys of its entry in kubeproof.toml."""

    kind: ClassVar[str]
    """The kind of the command's results."""
    patterns: ClassVar[tuple[str, ...]] = ()
    """The fields that list files, which kubeproof.toml may name by patterns."""


class InvalidOptions(InvalidInput, TypeError):
    """Raised for options that exclude each other. It is a usage error in the terminal, and also a TypeError in Python."""

    def __str__(self) -> str:
        return str(self.args[-1])


def reject_option(flag: str, problem: str) -> InvalidOptions:
    """Return the error for an option. The problem names the flag, by which `verify` finds the key."""
    return InvalidOptions(flag, None, problem)


def require_clear_node(node: str | None) -> None:
    """Raise InvalidInput if the value of `--node` has two meanings."""
    if not node:
        return
    from kubeproof.conformance.nodes.catalogue import explain_ambiguity  # It loads all of Raft.

    if problem := explain_ambiguity(node):
        raise reject_option("--node", problem)


def list_assignments(given: Mapping[str, object] | list[str]) -> list[str]:
    """Return settings or invariants as they are written on the command line."""
    if isinstance(given, list):
        return [*given]
    return [f"{key}={str(value).lower() if isinstance(value, bool) else value}" for key, value in given.items()]


def split_settings(arguments: Sequence[str], settings: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the arguments and the settings of a command line, on which further settings may follow one `--set`."""
    further = [argument for argument in arguments if settings and "=" in argument]
    return [argument for argument in arguments if argument not in further], [*settings, *further]


def require_distinct_settings(settings: Iterable[str]) -> None:
    """Raise InvalidInput if two arguments of `--set` give one key different values."""
    by_key: dict[str, str] = {}
    for setting in settings:
        key = setting.partition("=")[0]
        if by_key.setdefault(key, setting) != setting:
            raise InvalidInput("--set", None, f"{key} is given twice: expected it once, got {by_key[key]} and {setting}")
