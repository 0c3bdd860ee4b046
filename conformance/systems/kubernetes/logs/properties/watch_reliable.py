"""S3: a watch shows every change."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Write
from kubeproof.conformance.systems.kubernetes.logs.history import History, Revision
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class WatchReliable(Property):
    """A change that no watch has shown counts only when a later request shows that the store has kept it."""

    id = "watch_reliable"
    sentence = "A watch shows every change of its resource, also across reconnects."
    about = "changes that another log shows while a recorded watch goes on"
    guard = ("api", "watch_event", "in_order")
    needs_order = False

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._unseen: dict[tuple[str, str], Revision] = {}

    def revision(self, revision: Revision) -> None:
        self.is_judged = self.is_judged or revision.lines > 1 or bool(revision.missing)
        if not revision.missing or revision.is_lost:
            return
        if revision.kept:
            self._report(revision, revision.kept)
        else:
            self._unseen[revision.key] = revision

    def write(self, fact: Write) -> None:
        if not self._unseen or not fact.expected:
            return
        unseen = self._unseen.get((fact.resource, fact.name))
        if unseen and fact.expected == unseen.at:
            self._report(self._unseen.pop(unseen.key), fact.place)

    def _report(self, revision: Revision, kept: int) -> None:
        what = f"{revision.resource} {revision.name} at resourceVersion {revision.at}"
        streams = ", ".join(revision.missing)
        self.violated(f"missing in {streams}: {what}", (revision.place, what), (kept, "the store has kept it"))
