"""S5: a held Lease is taken over only after it has expired."""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.clocks import CLOCKS_DIFFER_S, Moment, seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts import Lease, Removal, Shown, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class LeaseTakeoverAfterExpiry(Property):
    """Each candidate measures the time since it saw the last renewal, which is later than the time in that renewal."""

    id = "lease_takeover_after_expiry"
    sentence = "A Lease that was not released changes hands only when its duration has passed since the last renewal."
    about = "Leases that change hands"
    resources = ("leases",)
    guard = ("election", "elector_try", "free_or_own_or_expired")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._latest: dict[str, tuple[Write | Shown, Moment]] = {}

    def changed(self, fact: Write | Shown) -> None:
        lease = fact.state
        if not isinstance(lease, Lease):
            return
        before, begin = self._latest.get(fact.name, (None, None))
        end = self.history.clocks.moment(fact)
        self._latest[fact.name] = fact, end
        if before is None or begin is None or not isinstance(before.state, Lease):
            return
        held = before.state
        if held.holder == lease.holder or not lease.holder:
            return
        self.is_judged = True
        if not held.holder or not held.renewed or not lease.renewed:
            return
        passed = seconds_between(held.renewed, lease.renewed)
        if passed + CLOCKS_DIFFER_S < held.seconds:
            self.violated(
                f"{lease.holder} takes Lease {fact.name} {passed:.1f} s after {held.holder} renewed it for {held.seconds:g} s",
                (before.place, f"{held.holder} renews it at {held.renewed}"),
                (fact.place, f"{lease.holder} takes it at {lease.renewed}"),
                is_certain=partial(self.history.clocks.is_within, held.seconds, begin, end),
            )

    def removed(self, fact: Write | Shown | Removal) -> None:
        self._latest.pop(fact.name, None)
