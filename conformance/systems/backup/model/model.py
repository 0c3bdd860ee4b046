"""The entry point of the model of etcd's backup and restore: builds what `kubeproof explore` searches.

The main options are those of the restore: by how much it bumps the revision, and whether it marks that as compacted. The search
shows whether they protect clients that were watching before. `describe` formats states for counterexamples.
"""

from collections.abc import Collection, Iterable

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.backup.model import labels, properties
from kubeproof.conformance.systems.backup.model.state import Client, Cluster
from kubeproof.conformance.systems.backup.model.system import COMPACTIONS, DISCONNECTS, SAVES, WRITES, BackupSystem
from kubeproof.conformance.systems.store.model.menu import KEYS
from kubeproof.impl.store import KeyValue, Options

VERBS = {
    "write": "a client writes",
    "compact": "etcd compacts its history",
    "save": "an administrator takes a backup",
    "restore": "an administrator restores the backup",
    "list_all": "client $argument lists all keys",
    "watch_from": "client $argument starts to watch from the revision that it knows",
    "deliver": "client $argument receives the next response of its watch",
    "stream_ends": "the watch stream of client $argument breaks",
}
"""The sentence for each kind of step."""


def model(
    clients: int = 1,
    keys: int = 1,
    writes: int = 3,
    compactions: int = 0,
    disconnects: int = 0,
    saves: int = 1,
    restores: int = 1,
    bump: int = 0,
    *,
    mark_compacted: bool = True,
    saves_empty: bool = False,
    leaves_out: Collection[str] = (),
) -> Model:
    """Build the model: clients that list and watch all keys, of which the first is also deleted.

    - `writes`, `compactions`, `disconnects` and `saves` are budgets, each shared by all stores. The latest backup may be restored
      at any later moment, up to `restores` times.
    - A restore bumps the revision by `bump`, and marks it as compacted unless `mark_compacted` is off. With a bump of 0 it does
      neither.
    - `saves_empty` also backs up a store without writes.
    - `leaves_out` disables properties, to see the consequences where they do not hold.

    Raises InvalidInput if the settings contradict each other.
    """
    if not 1 <= keys <= len(KEYS):
        raise InvalidInput("size", None, f"keys: expected 1 to {len(KEYS)}, got {keys}")
    options = Options()
    possible_labels = list(labels.ALWAYS)
    if compactions:
        possible_labels.append(labels.COMPACTED)
    if disconnects:
        possible_labels.append(labels.DISCONNECTED)
    return Model(
        BackupSystem(clients, keys, restores, bump, mark_compacted, saves_empty, options),
        ("cluster",),
        messages_max=0,
        bounds={"restores": restores},
        faults=(DISCONNECTS, "restore"),
        budgets={WRITES: writes, COMPACTIONS: compactions, DISCONNECTS: disconnects, SAVES: saves},
        always=properties.list_invariants(options, leaves_out),
        sometimes=(properties.TOLD, properties.GOES_ON),
        may_end=properties.are_all_watching,
        labels=tuple(possible_labels),
        describe=describe,
        verbs=VERBS,
    )


def describe(value: object) -> str:
    """Describe a state in one line."""
    assert isinstance(value, Cluster)
    compacted = [f"compacted {value.server.compact_revision}"] if value.server.compact_revision > 0 else []
    saved = [] if value.saved is None else [f"backup of revision {value.saved.made.revision}"]
    contents = _describe_records(value.made.at(value.made.revision).values())
    store = ", ".join([f"revision {value.server.revision}", *compacted, f"has {contents}", *saved])
    return "; ".join([store, *(_describe_client(value, number, client) for number, client in enumerate(value.clients))])


def _describe_client(cluster: Cluster, number: int, client: Client) -> str:
    if not client.has_list:
        return f"client {number} has no list"
    text = f"client {number} knows revision {client.position}, believes {_describe_records(client.believes)}"
    stream = cluster.find_stream(number)
    if stream is not None:
        text += f", watches from {stream.watchers[0].watch.start_revision}"
        if not cluster.is_watching(number):
            text += ", which has been compacted"
    return text


def _describe_records(records: Iterable[KeyValue]) -> str:
    return " and ".join(f"{record.key.decode()} = {record.value.decode()}" for record in records) or "nothing"
