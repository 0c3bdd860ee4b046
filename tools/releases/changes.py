"""Compares the facts of two releases, with a line for each change."""

from collections.abc import Iterator, Mapping
from itertools import groupby

from kubeproof.impl.feature_gates import CELLS, load_gates
from tools.releases.sources import Sources, read_earlier_gates, read_fields, read_gates, read_kinds, read_permissions


def compare_releases(old: Sources, new: Sources) -> dict[str, list[str]]:
    """Return the lines by their headings. Raises SourceError."""
    gates = read_earlier_gates(old, new), read_gates(new)
    return {
        "Feature gates whose default has changed": [*_compare_defaults(*gates)],
        "Other feature gates": [*_compare_declared_gates(*gates)],
        "Kinds that are served by default": _compare_sets(read_kinds(old), read_kinds(new)),
        "Fields of stable versions": _compare_fields(read_fields(old), read_fields(new)),
        "Permissions of built-in roles": [*_compare_permissions(read_permissions(old), read_permissions(new))],
    }


def _compare_defaults(old: Mapping[str, bool], new: Mapping[str, bool]) -> Iterator[str]:
    """A new gate that is on changes the behaviour, too."""
    for name, default in sorted(new.items()):
        if default != old.get(name, False):
            before = CELLS[old[name]] if name in old else "new"
            yield f"{name}: {before} -> {CELLS[default]} ({_describe_decision(name, default)})"


def _describe_decision(name: str, default: bool) -> str:
    """A decision is about the last change in the table, and says nothing about its reversal."""
    gate = load_gates().get(name)
    if gate and gate.decision and [*gate.defaults.values()][-1] == default:
        return gate.decision
    return "no decision"


def _compare_declared_gates(old: Mapping[str, bool], new: Mapping[str, bool]) -> Iterator[str]:
    yield from (f"added {name}, which is off" for name in sorted(new.keys() - old.keys()) if not new[name])
    yield from (f"removed {name}, which was {CELLS[old[name]]}" for name in sorted(old.keys() - new.keys()))


def _compare_fields(old: Mapping[str, set[str]], new: Mapping[str, set[str]]) -> list[str]:
    """A type that only one release has needs no lines, since its kind or the field that leads to it has one."""
    common = old.keys() & new.keys()
    before, after = ({f"{type_}.{field}" for type_ in common for field in fields[type_]} for fields in (old, new))
    return _compare_sets(before, after)


def _compare_permissions(old: set[tuple[str, str, str]], new: set[tuple[str, str, str]]) -> Iterator[str]:
    for words, changed in ("may now", new - old), ("may no longer", old - new):
        for (role, target), permissions in groupby(sorted(changed), key=lambda permission: permission[:2]):
            verbs = ", ".join(verb for _, _, verb in permissions)
            yield f"{role} {words} {verbs}: {target}"


def _compare_sets(old: set[str], new: set[str]) -> list[str]:
    return [f"added {name}" for name in sorted(new - old)] + [f"removed {name}" for name in sorted(old - new)]
