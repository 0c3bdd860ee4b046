"""Tells whether an unusually stale cache explains a write that breaks a rule. Kubernetes sets no limit to the lag of a watch."""

from bisect import bisect_left
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import fields

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.checker import is_violated
from kubeproof.conformance.systems.kubernetes.rules.rule import Rule

SPARE_WRITES = 2000
"""A history of a trace keeps this many writes that are older than the assumed lag, for slow syncs and stale caches."""
FRESH_FROM_CACHE = frozenset(
    {"namespaces_are_open", "evicted_for_a_taint", "ordinals_start_in_order", "only_surplus_is_deleted", "data_is_retained"}
)
"""These rules expect fresh states of actors that only read a cache. Those of the others are responses, which no lag changes."""
WITHOUT_CACHE = frozenset({"pods_end_first"})
"""The earlier versions that these accept are those that the API server has read within the request."""
BEYOND_SEARCH = (
    f"a very stale cache may explain this write, since only the last {SPARE_WRITES:,} writes were searched for one; "
    "give the longest lag that you accept with --cache-lag"
)


class _WatchedHistory(History):
    """A history that notes whether a rule asks how old a cache may be."""

    is_asked = False

    def __getattribute__(self, name: str) -> object:
        if name == "observed":
            self.is_asked = True
        return super().__getattribute__(name)


def depends_on_cache(rule: Rule, write: Write, history: History) -> bool:
    """Whether the lag of a cache can change what a rule says about the latest write."""
    if rule.id in FRESH_FROM_CACHE | WITHOUT_CACHE:
        return rule.id in FRESH_FROM_CACHE
    watched = _WatchedHistory(**{field.name: getattr(history, field.name) for field in fields(history)})
    with suppress(Unrecorded):
        rule.holds(write, watched)
    return watched.is_asked


def find_older_state(
    rule: Rule, write: Write, history: History, states: Sequence[int], prepare: Callable[[int], None] = lambda _state: None
) -> int | None:
    """Return the first of some ever older states from which on the latest write may keep a rule, or None.

    `prepare` gets the state before each run of the rule. Its last call is for the returned one.
    """
    usual = history.observed, history.read

    def may_keep(state: int) -> bool:
        prepare(state)
        history.observed = state
        if rule.id in FRESH_FROM_CACHE:
            history.read = state
        with suppress(Unrecorded):
            return not is_violated(rule.holds(write, history))
        return True

    if rule.id in WITHOUT_CACHE:
        return None
    try:
        # A rule accepts what any state since the observed one justifies, so an older one can only add to that.
        found = bisect_left(states, True, key=may_keep)
        return states[found] if found < len(states) and may_keep(states[found]) else None
    finally:
        history.observed, history.read = usual


def describe_lag(lag_s: int) -> str:
    """Return the doubt about such a write, with both ways to settle it."""
    return (
        f"only a cache that lags by {lag_s} s explains this write; "
        f"give --cache-lag {lag_s}s if yours may lag so far, or a shorter time to rule that out"
    )
