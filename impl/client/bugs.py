"""Bugs of clients as switches, all off by default. k/k#N are issues or pull requests of kubernetes/kubernetes."""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of a client."""

    any_state_at_the_start: bool = bug(
        "k/k#59848",
        "safety",
        "A client that starts accepts a list from an API server that lags: after a restart its cache may be older than before.",
    )
    any_state_after_a_break: bool = bug(
        "k/k#67998",
        "safety",
        "When its watch has ended, a client relists at any state that its API server has: it may go back in time.",
    )
    own_writes_not_awaited: bool = bug(
        "k/k#22545, k/k#125638, KEP-5647",
        "safety",
        "A controller has no expectations, and acts before it observes its writes: it creates a second pod, or misses a revert.",
    )
    own_writes_awaited_briefly: bool = bug(
        "k/k#129795",
        "safety",
        "A controller's expectations expire after 5 minutes, before it has observed its writes: it creates the same pods again.",
    )


NO_BUGS = Bugs()

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
