"""Lists what a specification makes of each field of the API types that it is about."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kubeproof.models.scope import api, elections, nodes, objects, scheduler, workloads
from kubeproof.models.scope.defaults import BOOKKEEPING, DEFAULTS, METADATA
from kubeproof.models.scope.rows import Row, Table, list_paths

TABLES: dict[str, Table] = {
    **api.TABLES,
    **elections.TABLES,
    **scheduler.TABLES,
    **workloads.TABLES,
    **objects.TABLES,
    **nodes.TABLES,
}
"""By the names of the specifications. Those of Raft and etcd have none."""
OBJECT_META = "meta.v1.ObjectMeta"


class Entry(NamedTuple):
    """The fields of a type that have a row."""

    type: str
    row: Row
    paths: tuple[str, ...]


def list_entries(name: str) -> Iterator[Entry]:
    """Yield the entries of a specification, type by type. Its own precede the defaults that they leave."""
    for type_, rows in TABLES.get(name, {}).items():
        paths = {row: [*list_paths(words)] for row, words in rows.items()}
        decided = tuple(f"{path}." for own in paths.values() for path in own)
        for defaults in _list_defaults(type_, is_kind=any(path.startswith("metadata.") for path in decided)):
            for row, words in defaults.items():
                paths.setdefault(row, []).extend(path for path in list_paths(words) if not f"{path}.".startswith(decided))
        yield from (Entry(type_, row, tuple(found)) for row, found in paths.items() if found)


def _list_defaults(type_: str, *, is_kind: bool) -> Iterator[Mapping[Row, str]]:
    if type_ == OBJECT_META:
        yield METADATA
    if is_kind:
        yield {BOOKKEEPING: "kind apiVersion"}
        yield {row: f"metadata: {words}" for row, words in METADATA.items()}
    yield DEFAULTS.get(type_, {})
