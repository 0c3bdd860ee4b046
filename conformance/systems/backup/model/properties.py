"""The properties that must hold across a restore of etcd from a backup. Their ids are those of models/backup.py.

Revisions must never fall or repeat, and a watching client's cache must match the store: it has no lost write, and misses no new
one. `kubeproof explore` checks that in every state against `made`, the history of the current store's writes, which is computed
independently of the store (systems/store/model/history.py).
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from kubeproof.conformance.explore.system import Local, Property
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.backup.model.state import Client, Cluster
from kubeproof.conformance.systems.backup.model.system import NOW_MS
from kubeproof.conformance.systems.store.model.history import Change
from kubeproof.impl.store import Options, Server
from kubeproof.impl.store.watch_state import Queued


def is_revision_monotone(state: Local) -> bool:
    """No store has returned a later revision than the present one."""
    return not isinstance(state, Cluster) or state.server.revision >= state.last_revision


def are_revisions_unique(state: Local) -> bool:
    """No revision belongs to two changes, even if one of them is lost."""
    if not isinstance(state, Cluster):
        return True
    written = {*state.lost, *state.made.changes}
    return len({change.revision for change in written}) == len(written)


def have_all_relisted(state: Local) -> bool:
    """Every open watch continues from a list of the present store."""
    return all(client.restores == cluster.restores for cluster, client in find_watching(state))


def have_skipped_nothing(state: Local) -> bool:
    """A watching client has received every change between its list and its position."""
    return all(
        {change.record for change in find_changes_since_list(cluster, client)} <= set(client.seen)
        for cluster, client in find_watching(state)
    )


def have_no_lost_writes(state: Local) -> bool:
    """A watching client has received nothing but the changes between its list and its position."""
    return all(
        set(client.seen) <= {change.record for change in find_changes_since_list(cluster, client)}
        for cluster, client in find_watching(state)
    )


def are_caches_correct(state: Local) -> bool:
    """A watching client's view equals the contents of the store at the client's position."""
    return all(client.believes == tuple(cluster.made.at(client.position).values()) for cluster, client in find_watching(state))


def is_canceled_only_if_compacted(state: Local) -> bool:
    """A watch is canceled as compacted only if the store is compacted beyond the client's next revision."""
    return all(client.position + 1 < cluster.server.compact_revision for cluster, client in find_canceled(state))


def are_all_watching(state: Local) -> bool:
    """When no more events are possible, every client has an open watch."""
    return len(list(find_watching(state))) == len(_get_clients(state))


@dataclass(frozen=True, slots=True)
class ReadBack:
    """Properties that read from the store itself."""

    options: Options

    def are_reads_correct(self, state: Local) -> bool:
        """At every readable revision the store returns what was written, or what its backup contained."""
        if not isinstance(state, Cluster):
            return True
        store = Server.restore(self.options, state.server, NOW_MS).store
        readable = range(max(1, store.compact_revision), store.revision + 1)
        return all(store.range(b"\x00", b"", revision).kvs == list(state.made.at(revision).values()) for revision in readable)


def find_watching(state: Local) -> Iterator[tuple[Cluster, Client]]:
    """Yield the clients that have an open watch."""
    if isinstance(state, Cluster):
        yield from ((state, client) for number, client in enumerate(state.clients) if state.is_watching(number))


def find_canceled(state: Local) -> Iterator[tuple[Cluster, Client]]:
    """Yield the clients whose stream holds a cancellation because of a compaction."""
    if isinstance(state, Cluster):
        for number, client in enumerate(state.clients):
            stream = state.find_stream(number)
            if stream is not None and any(
                isinstance(response, Queued) and response.compact_revision for response in stream.waiting
            ):
                yield state, client


def find_changes_since_list(cluster: Cluster, client: Client) -> list[Change]:
    """Return the changes between a client's list and its position."""
    return [change for change in cluster.made.changes if client.listed_at < change.revision[0] <= client.position]


def _get_clients(state: Local) -> tuple[Client, ...]:
    return state.clients if isinstance(state, Cluster) else ()


def list_invariants(options: Options, leaves_out: Collection[str] = ()) -> tuple[Property, ...]:
    """Return all invariants except those in `leaves_out`. Raises InvalidInput for an unknown name."""
    properties = (
        Property("revision_never_falls", "The revision never falls, across restores.", is_revision_monotone),
        Property("revisions_never_repeat", "A revision belongs to one write, across restores.", are_revisions_unique),
        Property("watchers_are_told", "No watch continues from a list made before a restore.", have_all_relisted),
        Property(
            "watchers_know_nothing_lost",
            "Everything that a watching client has received is in the store's history.",
            have_no_lost_writes,
        ),
        Property("watchers_skip_nothing", "A watching client has received every write up to its position.", have_skipped_nothing),
        Property(
            "watchers_believe_what_is_there", "A watching client's view equals the contents of the store.", are_caches_correct
        ),
        Property(
            "refused_only_if_compacted", "Only a client behind a compaction has to list again.", is_canceled_only_if_compacted
        ),
        Property(
            "reads_what_was_written", "A restored store has the contents of its backup.", ReadBack(options).are_reads_correct
        ),
    )
    if unknown := sorted(set(leaves_out) - {invariant.id for invariant in properties}):
        known = ", ".join(invariant.id for invariant in properties)
        raise InvalidInput("leaves_out", None, f"expected some of {known}, got {', '.join(unknown)}")
    return tuple(invariant for invariant in properties if invariant.id not in leaves_out)


def is_refused_after_restore(state: Local) -> bool:
    """A client with a list of a lost store has to list again."""
    return any(client.restores < cluster.restores and client.position > 0 for cluster, client in find_canceled(state))


def has_resumed_after_restore(state: Local) -> bool:
    """A client has listed after a restore that lost writes, and has received later writes."""
    return any(client.seen and client.restores and cluster.lost for cluster, client in find_watching(state))


TOLD = Property("told_after_restore", "A client with a list of a lost store has to list again.", is_refused_after_restore)
GOES_ON = Property("goes_on_after_restore", "A client has listed again and receives later writes.", has_resumed_after_restore)
