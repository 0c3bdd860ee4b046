"""The state of a whole cluster while its trace is replayed: its history of writes, and the lines that these come from."""

from collections.abc import Iterator
from dataclasses import replace

from kubeproof.conformance.conform.cluster.trace.actors import CLUSTER, OwnRequests, list_actors
from kubeproof.conformance.conform.cluster.trace.completion import OwnerLinks, complete, identify
from kubeproof.conformance.conform.cluster.trace.periods import SKEW_S, estimate_offset_s
from kubeproof.conformance.conform.cluster.trace.store import WatchedStore
from kubeproof.conformance.conform.cluster.trace.trace import NOWHERE, Change, Rest, Trace
from kubeproof.conformance.operators.harness.control_plane.server import derive_object_key
from kubeproof.conformance.operators.harness.record import Key, RecordedWrite, RuleFinding, Witness
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, uid
from kubeproof.conformance.systems.kubernetes.objects.history import Flags, History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import describe
from kubeproof.conformance.systems.kubernetes.rules.rule import Mismatch
from kubeproof.impl.apiserver.messages import Request


class ReplayedCluster:
    """Rules read its `history`. Specifications and excuses read the objects of its `setup`, and the writes `recorded` since.

    Step N is the period that rest N ends.
    """

    def __init__(self, trace: Trace, flags: Flags) -> None:
        self.trace = trace
        self.history = History(skew_s=SKEW_S, store=WatchedStore(trace), flags=flags)
        self.setup: dict[Key, Object] = {}
        self.recorded: list[RecordedWrite] = []
        self._links = OwnerLinks([change.new for change in (*trace.start, *trace.changes) if change.new])
        self._offset_s = estimate_offset_s(trace)
        self._latest: dict[str, tuple[Key, Change]] = {}
        """By uid, the key and the latest change of each object."""
        for change in (*_presume_namespaces(trace), *trace.start):
            write = self._make_write(change)._replace(actor="")
            self.history.add(write)
            self.setup[derive_object_key(write)] = write.value
        self._settled = [self.history.count]
        """The numbers of the states that all caches have had: the first one, and that of each rest so far."""

    @property
    def step(self) -> int:
        return len(self._settled)

    def add(self, change: Change, requests: OwnRequests, *, is_failover: bool) -> list[str]:
        """Append the write of a change. Return those who may have made it, of whom it is attributed to the first.

        There are none if only a field of a wrong type would tell.
        """
        observed = self._settled[0] if is_failover else self._settled[-1]
        self.history = self._make_history(change.time, observed)
        write = self._make_write(change)._replace(is_acknowledged=not is_failover)
        with self.trace.mistypings.observe() as misread:
            sent = requests.find_cause(change, write)
            actors = [sent.actor] if sent else list_actors(write, self.history)
        if sent:
            write = write._replace(request=Request(sent.method, sent.path))
        self.history.add(write._replace(actor=actors[0]))
        recorded = RecordedWrite(
            step=self.step,
            actor=actors[0],
            verb="evict" if write.request.path.endswith("/eviction") else write.change.removesuffix("s"),
            key=derive_object_key(write),
            old=write.old,
            new=write.new,
            replica=0 if sent else 1,
            controller="" if sent else actors[0],
            observed=observed - self._settled[0],
        )
        self.recorded.append(recorded)
        return [] if misread else actors

    def attribute(self, change: Change, actor: str) -> Write:
        """Attribute the write of the latest change to another of its possible actors, and return it."""
        version = self.history.store.latest[change.kind][change.key]
        if version.write.actor != actor:
            version.write = version.write._replace(actor=actor)
            self.recorded[-1] = self.recorded[-1]._replace(actor=actor, controller=actor)
        return version.write

    def view_at_rest(self, rest: Rest) -> History:
        """Return the history as it is at a rest, when no cache is stale."""
        return self._make_history(rest.time, self.history.count)

    def pass_rest(self, rest: Rest) -> None:
        """Start the next step."""
        self.history = self.view_at_rest(rest)
        self._settled.append(self.history.count)

    def get_kind(self, value: Object) -> str:
        """Return the plural of an object's kind."""
        return self._latest[uid(value)][1].kind

    def is_presumed(self, value: Object) -> bool:
        """Whether an object is a namespace that only other objects name, as that of a foreign pod on a simulated node."""
        change = self._latest[uid(value)][1]
        return change.kind == "namespaces" and not self.trace.by_name.get((change.kind, change.key))

    def make_finding(self, id_: str, mismatch: Mismatch, write: Write | None = None) -> RuleFinding:
        """Return the finding for a mismatch of the latest write, or else of the present state."""
        values = [mismatch.about, *mismatch.related, write.value if write else None]
        objects = {self._latest[uid(value)][0]: value for value in values if value}
        witness = Witness(len(self.recorded), None, tuple(objects.values()))
        if write:
            witness = witness._replace(position=len(self.recorded) - 1, write=self.recorded[-1])
        return Finding(id_, describe(mismatch, write), mismatch.code, tuple(objects), self.step, (witness,))

    def cite(self, value: Object | None) -> list[Evidence]:
        """Return the line with the latest state of an object, if there is an object."""
        if value is None:
            return []
        key, change = self._latest[uid(value)]
        return [Evidence(*change.line, f"the state of {key}")]

    def _make_history(self, time: float, observed: int) -> History:
        """Return a history of the same writes at a time of the test, at which all caches have the state `observed`."""
        now = max(self.history.now, time + self._offset_s)
        return replace(self.history, now=now, observed=observed, read=observed)

    def _make_write(self, change: Change) -> Write:
        old, new = [value and self.trace.fields.fill(change.kind, self._links.link(value)) for value in (change.old, change.new)]
        write = Write(CLUSTER, change.kind, old, new, time=self.history.now)
        self._latest[uid(write.value)] = derive_object_key(write), change
        return write


def _presume_namespaces(trace: Trace) -> Iterator[Change]:
    """Yield the namespaces that objects name, and that no list or watch has shown."""
    changes = [*trace.start, *trace.changes]
    shown = {change.key[1] for change in changes if change.kind == "namespaces"}
    for name in sorted({change.key[0] for change in changes} - {"", *shown}):
        value = complete("namespaces", {"metadata": {"name": name}})
        identify(value, None, 0)
        yield Change("namespaces", ("", name), None, value, "", 0, NOWHERE)
