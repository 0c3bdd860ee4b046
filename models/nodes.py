"""Node lifecycle: a node that renews its Lease in time is not declared unreachable.

For any number of nodes and renewals, and any durations. The controller measures on its own clock how long it has seen no
renewal, and declares a node unreachable after the grace period, which is `evict` here. That is exact for the renewals that it
has seen. What has really happened also depends on how late its watch shows a renewal, for which the property assumes a bound.
The bound matters only at that moment, so a controller can meet it by reading the Lease again.

Taints follow from the condition Ready, whoever writes it (taint_eviction/). So a node that reports that it is not ready loses
its pods, however punctually it renews its Lease.

That no two pods of one identity run, whatever happens to nodes, is in kubelets.py.
"""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import (
    Action,
    Element,
    Formula,
    Hypothesis,
    Real,
    Release,
    Specification,
    View,
    exists,
    forall,
    number,
)
from kubeproof.models.logic.specification import Script, Strength


class Node(Element):
    """A node."""


class Renewal(Element):
    """A renewal of a node's Lease."""


class Passage(Element):
    """An interval of time."""


LATER_RENEWALS = Hypothesis(
    "later_renewals",
    "each version of a node's Lease has a later renewTime than all before it; the controller ignores others, such as those of a"
    " kubelet whose clock was set back",
)

nodes = Specification(
    "nodes",
    "The node lifecycle controller does not declare a node unreachable that renews its Lease in time, provided that the"
    " controller's watch has a bounded delay.",
    (Node, Renewal, Passage, Real),
    universes=({"node": 1, "renewal": 1, "passage": 1}, {"node": 1, "renewal": 2, "passage": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            (
                "Nothing bounds the delay of a watch. Up to 1.36, a controller manager that was paused, or whose watch hangs,"
                " declares healthy nodes unreachable (kubernetes#138698, kubernetes#85221)."
            ),
        ),
        caveats=(
            "The properties are about the moment of a leader's decision. A renewal of the Lease does not change the Node, so a"
            " late write can still mark a node that has returned since. The specification taint_eviction allows for that.",
        ),
    ),
    hypotheses=(LATER_RENEWALS,),
)

DELAY = Hypothesis(
    "prompt_watches",
    "when the controller decides that a node is unreachable, it has observed all renewals of the grace period that are older than"
    " a fixed bound (`delay`)",
    unmet=True,
    fixed_in="1.37",  # The controller reads the Lease from an API server first (kubernetes#138698).
)
After = Callable[[Any], Any]
zero = number(0)

# ---- configuration

grace = nodes.constant("grace", Real, "node-monitor-grace-period, or node-startup-grace-period if that is shorter")
delay = nodes.constant("delay", Real, "the maximal time from a renewal until the controller observes it")
node = nodes.function("node", Renewal, to=Node, rigid=True, says="the node whose Lease it renews")
length = nodes.function("length", Passage, to=Real, rigid=True, says="the duration of the interval")
nodes.axiom(
    "durations", (zero <= delay) & (zero < grace) & forall(Passage, lambda p: zero <= length(p)), "durations are not negative"
)

# ---- state

stored = nodes.relation("stored", Renewal, says="the API server has stored the renewal")
age = nodes.function("age", Renewal, to=Real, says="the time since the renewal was stored")
leads = nodes.relation("leads", says="a controller is leader")
seen = nodes.relation("seen", Renewal, says="the controller has observed the renewal, or became leader after it")
silence = nodes.function("silence", Node, to=Real, says="the time since the controller has observed a renewal, or became leader")
evicted = nodes.relation("evicted", Node, says="the controller has declared it unreachable: its condition Ready is Unknown")
wronged = nodes.relation("wronged", Node, ghost=True, says="it was declared unreachable, although it had renewed in time")

nodes.init("renewals", forall(Renewal, lambda r: ~stored(r) & ~seen(r)))
nodes.init("nodes", ~leads() & forall(Node, lambda n: ~evicted(n) & ~wronged(n)))


# ---- actions


@nodes.action
def time_passes(do: Action, p: Passage) -> None:
    """All ages grow."""
    do.set(age, lambda r: age(r) + length(p))
    do.set(silence, lambda n: silence(n) + length(p))


@nodes.action
def renew(do: Action, r: Renewal) -> None:
    """A kubelet renews the Lease of its node."""
    do.require(~stored(r), "new_renewal")
    do.add(stored, r)
    do.assign(age, (r,), zero)


@nodes.action
def observe(do: Action, r: Renewal) -> None:
    """The controller observes a renewal, and starts its timer for the node again."""
    do.require(stored(r), "stored")
    do.add(seen, r)
    do.assign(silence, (node(r),), zero)


@nodes.action
def start(do: Action) -> None:
    """A new leader gives every node the whole grace period."""
    do.add(leads)
    do.set(seen, lambda r: stored(r))
    do.set(silence, lambda _: zero)


@nodes.action
def stop(do: Action) -> None:
    """The leader crashes."""
    do.remove(leads)


def renewed_in_time(r: Renewal, n: Node) -> Formula:
    """The node has renewed its Lease within the grace period, and so long ago that the controller should have seen it."""
    return stored(r) & (node(r) == n) & (delay < age(r)) & (age(r) < grace)


@nodes.action
def evict(do: Action, n: Node) -> None:
    """The controller has observed no renewal during the grace period, and declares the node unreachable."""
    do.require(leads(), "leads")
    do.require(grace <= silence(n), "grace_period")
    do.assume(DELAY, forall(Renewal, lambda r: renewed_in_time(r, n) >> seen(r)), "seen_in_time")
    do.add(evicted, n)
    do.set(wronged, lambda m: wronged(m) | ((m == n) & exists(Renewal, lambda r: renewed_in_time(r, n))))


# ---- invariants


@nodes.invariant
def seen_are_stored(r: Renewal) -> Formula:
    return (seen(r) >> stored(r)) & (stored(r) >> (zero <= age(r)))


@nodes.invariant
def silence_began_after_seen(r: Renewal) -> Formula:
    return (leads() & seen(r)) >> (silence(node(r)) <= age(r))


# ---- promised properties


@nodes.step(source="KEP-589; node_lifecycle_controller.go", strength=Strength.VIEW_RELATIVE)
def evicted_was_silent(r: Renewal, after: After) -> Formula:
    """A leader decides that a node is unreachable only if it has observed no renewal during the grace period."""
    return (~evicted(node(r)) & after(evicted(node(r))) & seen(r)) >> (grace <= age(r))


@nodes.invariant(source="KEP-589; kubernetes#32510", assumes=(DELAY,))
def no_healthy_node_is_evicted(n: Node) -> Formula:
    """A leader decides that a node is unreachable only if that has not renewed its Lease during the grace period, not counting
    renewals so recent that they may still be on their way. A node that reports that it is not ready still gets the taint
    not-ready."""
    return ~wronged(n)


# ---- pictures


@nodes.picture(Node)
def draw(view: View, n: object) -> str:
    """`silent for 41, renewed 3 ago, not seen, evicted`."""
    renewals = [r for r in view.all(Renewal) if view.value(node, r) == n and view.holds(stored, r)]
    ages = [f"renewed {view.value(age, r)} ago{'' if view.holds(seen, r) else ', not observed'}" for r in renewals]
    return ", ".join(
        [f"no renewal observed for {view.value(silence, n)}", *ages, *(["evicted"] if view.holds(evicted, n) else [])]
    )


# ---- witnesses and mutants

one = {"node": 1, "renewal": 1, "passage": 2}

nodes.sometimes(
    "silent_node_is_evicted",
    "A node stops renewing its Lease, and is evicted.",
    Script(("start", "renew", "observe", "time_passes", "evict"), one),
    exists(Node, evicted),
)


def start_from_record(do: Action) -> None:
    """A new leader continues with the times that the former one has recorded."""
    do.add(leads)
    do.set(seen, lambda r: stored(r))


nodes.mutant(
    "kubernetes_32510",
    "A new leader evicts nodes that have renewed their Leases while there was no leader.",
    breaks="no_healthy_node_is_evicted",
    actions=[start_from_record],
    script=Script(("start", "stop", "time_passes", "renew", "time_passes", "start_from_record", "evict"), one),
)
nodes.never(
    "kubernetes_85221",
    "The watch of the Leases hangs, and healthy nodes seem to be dead.",
    breaks="no_healthy_node_is_evicted",
    without=[DELAY],
    script=Script(
        ("start", "time_passes", "renew", "time_passes", "evict"),
        one,
        ends=forall(Renewal, lambda r: (delay < age(r)) & (age(r) < grace)),
    ),
)
nodes.never(
    "no_grace_period",
    "The controller evicts a node that has renewed its Lease in time, as it has observed.",
    breaks="evicted_was_silent",
    without=["evict.grace_period"],
    script=Script(("start", "renew", "observe", "evict"), one),
)
