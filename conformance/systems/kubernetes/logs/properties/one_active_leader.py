"""S5: only the holder of a Lease does the work that it guards."""

from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts import Binding, Lease, Removal, Shown, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History, Tenure
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class _Tenure(NamedTuple):
    holder: str
    actor: str
    began: Write


class _Late(NamedTuple):
    """A write of a process that had lost its Lease, if no log lacks that it had got it back."""

    fact: Write | Binding | Removal
    what: str
    identity: str


def _changed_nothing(fact: Write | Binding | Removal, later: Write | Shown) -> bool:
    """Whether a patch was sent after a change with a higher version: it was answered with an old one."""
    return isinstance(fact, Write) and not fact.is_new and isinstance(later, Write) and later.ended < fact.began


class OneActiveLeader(Property):
    """Kubernetes has no fencing, so that a leader that was paused can violate this. Processes differ by their user or address."""

    id = "one_active_leader"
    sentence = "A process that has lost its Lease to another one writes nothing more."
    about = "Leases that change hands in audit logs"
    resources = ("leases",)
    guard = ("control_plane", "write", "fencing_token")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._latest: dict[str, tuple[int, Lease]] = {}
        """The last version and state of each Lease."""
        self._tenures: dict[str, _Tenure] = {}
        self._free: set[str] = set()
        self._former: dict[str, dict[str, str]] = {}
        """The Leases that a process has lost, each with its identity as holder."""
        self._late: dict[str, _Late] = {}
        """By Lease, until its next change."""

    def changed(self, fact: Write | Shown) -> None:
        lease = fact.state
        if not isinstance(lease, Lease):
            return
        tenure = self._tenures.get(fact.name)
        if late := self._late.pop(fact.name, None):
            at, before = self._latest[fact.name]
            is_held_on = (before.holder, before.transitions) == (lease.holder, lease.transitions)
            if (is_held_on or (isinstance(fact, Write) and fact.expected == at)) and not _changed_nothing(late.fact, fact):
                self._report(fact.name, late)
        self._latest[fact.name] = fact.at, lease
        if not isinstance(fact, Write):
            return
        if not lease.holder:
            if fact.name not in self._free:
                self.history.tenures.append(Tenure(fact.name, "", fact.ended))
            self._free.add(fact.name)
            return
        if fact.name in self._free or not tenure or tenure.holder != lease.holder:
            self.history.tenures.append(Tenure(fact.name, lease.holder, fact.ended))
        self._free.discard(fact.name)
        if tenure and tenure.holder == lease.holder:
            return
        self.is_judged = self.is_judged or tenure is not None
        if tenure and tenure.actor != fact.actor:
            self._former.setdefault(tenure.actor, {})[fact.name] = tenure.holder
        self._former.get(fact.actor, {}).pop(fact.name, None)
        self._tenures[fact.name] = _Tenure(lease.holder, fact.actor, fact)

    def write(self, fact: Write) -> None:
        if fact.actor in self._former and fact.resource != "events":
            self._judge(fact, f"writes {fact.resource} {fact.name}")

    def binding(self, fact: Binding) -> None:
        if fact.actor in self._former:
            self._judge(fact, f"binds pod {fact.name}")

    def removal(self, fact: Removal) -> None:
        if fact.actor in self._former:
            self._judge(fact, f"deletes {fact.resource} {fact.name}")

    def end(self) -> None:
        for lease, late in self._late.items():
            self._report(lease, late)
        super().end()

    def _judge(self, fact: Write | Binding | Removal, what: str) -> None:
        for lease, identity in self._former[fact.actor].items():
            tenure, (_, latest) = self._tenures[lease], self._latest[lease]
            is_held = latest.holder == tenure.holder and tenure.began.at <= fact.at
            if is_held and lease != fact.name and lease not in self._late:
                self._late[lease] = _Late(fact, what, identity)

    def _report(self, lease: str, late: _Late) -> None:
        tenure, (fact, what, identity) = self._tenures[lease], late
        if self._former[fact.actor].pop(lease, None):  # one violation for each tenure
            self.violated(
                f"{fact.actor} {what} as {identity}, while {tenure.holder} holds Lease {lease}",
                (tenure.began.place, f"{tenure.holder} takes the Lease at resourceVersion {tenure.began.at}"),
                (fact.place, f"{fact.actor} {what} after resourceVersion {tenure.began.at}"),
            )
