"""Collects how far a run follows one specification."""

from dataclasses import dataclass

from kubeproof.conformance.refinement.judge import NotAllowed
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.evidence import FailedGuard
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.impl.sim.world import World


@dataclass(slots=True)
class Tally:
    """A specification holds if it has accepted a step that it `needs`, and nothing was rejected, doubted or omitted."""

    name: str
    needs: str
    world: World
    accepted: int = 0
    finding: Finding[str, object] | None = None
    gap: Gap | None = None
    omitted: str = ""
    """The first thing that the mapping could not follow."""

    def reject(self, what: str, error: NotAllowed, about: str) -> None:
        """Note that the specification forbids `what` has just happened to the object with the name `about`."""
        if self.finding is None:
            guard = FailedGuard(self.name, error.action, error.guard) if error.action and error.guard else None
            self.finding = Finding(self.name, self._describe(what, error), error.reason, (about,), guard=guard)

    def doubt(self, what: str, error: NotAllowed, doubt: str) -> None:
        """Note a rejection that a limit of the mapping may have caused."""
        reason = f"{self._describe(what, error)}. That is not certain, since {doubt}"
        self.gap = self.gap or Gap(GapKind.UNSETTLED, reason, (self.name,))

    def omit(self, what: str, why: str) -> None:
        """Note something that the specification does not describe."""
        self.omitted = self.omitted or f"{self._format_time()}, {what}, and {why}"

    def build_account(self) -> Account:
        """Return the result so far."""
        account = Account(findings=[*filter(None, [self.finding])], gaps=[*filter(None, [self.gap])])
        if self.finding or self.gap:
            return account
        if self.omitted:
            account.outside[self.name] = self.omitted
            account.unfollowed.append(self.name)
        elif self.accepted:
            account.checked.append(self.name)
        else:
            account.outside[self.name] = f"this run lacks {self.needs}"
        return account

    def _describe(self, what: str, error: NotAllowed) -> str:
        why = f"the guard {error.reason} does not hold" if error.guard else str(error)
        return f"{self._format_time()}, {what}, which the specification {self.name} forbids: {why}"

    def _format_time(self) -> str:
        return f"at second {self.world.now_ms / 1000:.1f}"
