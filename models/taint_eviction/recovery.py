"""That the taints become right from any state, and that the pods follow unless the leader has forgotten them.

The node lifecycle controller looks at all nodes every five seconds. The eviction controller acts only on changes, so not even a
resync brings back an eviction that it has dropped.
"""

from typing import Any

from kubeproof.models.logic import ENABLED, Formula, Liveness, exists, forall, iff, ite, number, those
from kubeproof.models.taint_eviction.safety import WELL_FORMED
from kubeproof.models.taint_eviction.state import (
    COUNTED,
    NODES_STAY,
    RATES,
    REPLACEMENTS,
    RETRIED,
    SOURCE,
    Attempt,
    Controller,
    Node,
    Pod,
    bound,
    created,
    environment,
    event,
    evicting,
    grace_left,
    is_in_flight,
    leads,
    lost,
    must_leave,
    node,
    node_cache,
    paused,
    pod_cache,
    ready,
    sees_bound,
    sees_ready,
    sees_tainted,
    spec,
    stopped,
    tainted,
    tainting,
    time_left,
    timer,
    tolerates,
    zero,
    zone,
)


def is_evicting(c: Any, p: Any) -> Formula:
    return exists(Attempt, lambda a: evicting(a, c, p))


def knows_readiness(c: Any, n: Any) -> Formula:
    return iff(sees_ready(c, n), ready(n))


def needs_taint(n: Any) -> Formula:
    return lost(n) & ~stopped(zone(n))


@spec.invariant(layer=1, using=WELL_FORMED, assumes=[RETRIED, REPLACEMENTS])
def no_pod_is_forgotten(c: Controller, p: Pod) -> Formula:
    """A leader has an event, a timer or a request for each pod that it finds on a tainted node."""
    return (leads(c) & bound(p) & must_leave(c, p)) >> (event(c, p) | timer(c, p) | is_evicting(c, p))


# ---- the nodes

live = Liveness(spec)
live.start_anywhere(*WELL_FORMED)
live.stop("lose", "report_ready", "change_rate", "reject_taint")
live.calms(
    "deliver_node",
    lambda n, is_ready, is_tainted: iff(is_ready, ready(n)) & iff(is_tainted, tainted(n)),
    "the watch of the nodes catches up",
)
live.calms(
    "untaint",
    lambda n: exists(Controller, lambda c: leads(c) & (sees_ready(c, n) | paused(c))),
    "the late requests to remove a taint come to an end",
)
live.assume("a_node_is_ready", exists(Node, ready), "otherwise Kubernetes evicts nothing")
leader = environment.end_failovers(live)
live.fair("deliver_node", "c n", only=lambda c, n: ~node_cache.is_current(c, n))
live.settles(
    "readiness_is_observed",
    "The leader knows which nodes are ready.",
    forall(Node, lambda n: knows_readiness(leader, n)),
    rank=[those(Node, lambda n: ready(n)), those(Node, lambda n: ~knows_readiness(leader, n))],
    helpful={"deliver_node": lambda c, n: (c == leader) & ~knows_readiness(c, n)},
)
live.fair("resume", "c", only=lambda c: exists(Node, lambda n: sees_ready(c, n)))
live.settles(
    "rates_are_restored",
    "The leader does not stay paused.",
    ~paused(leader),
    rank=[those(paused(leader))],
    helpful={"resume": ENABLED},
)

host = live.every("node", Node)
live.fair("time_passes", only=lambda d: number(1) <= d, because="time passes without bound")
live.fair("mark_unready", "n", only=lambda n: lost(n) & ready(n) & (grace_left(n) <= zero))
live.fair(
    "taint",
    "c n",
    only=lambda c, n: needs_taint(n) & ~sees_tainted(c, n) & ~tainting(c, n),
    because="a zone's queue is served in order",
)
live.fair("apply_taint", "c n")
is_unnoticed = needs_taint(host) & ready(host)
is_in_grace = is_unnoticed & (zero < grace_left(host))
lacks_taint = needs_taint(host) & ~ready(host) & ~tainted(host)
is_outdated = ~node_cache.is_current(leader, host)
live.settles(
    "lost_node_is_tainted",
    "A lost node is tainted, unless its zone is stopped, and the leader knows that.",
    needs_taint(host) >> (~ready(host) & tainted(host) & ~is_outdated),
    rank=[
        those(is_unnoticed),
        those(is_in_grace),
        ite(is_in_grace, grace_left(host), zero),
        those(lacks_taint),
        those(needs_taint(host) & ~ready(host) & is_outdated),
        those(lacks_taint & ~tainting(leader, host)),
    ],
    helpful={
        "time_passes": lambda: is_in_grace,
        "mark_unready": lambda n: (n == host) & is_unnoticed & ~is_in_grace,
        "deliver_node": lambda c, n: (c == leader) & (n == host) & needs_taint(n) & ~ready(n) & is_outdated,
        "taint": lambda c, n: (c == leader) & (n == host) & lacks_taint & ~is_outdated & ~tainting(c, n),
        "apply_taint": lambda c, n: (n == host) & lacks_taint & tainting(c, n),
    },
)
live.fair("untaint", "n", only=lambda n: exists(Controller, lambda c: leads(c) & sees_ready(c, n) & sees_tainted(c, n)))
has_stale_taint = ready(host) & tainted(host)
live.settles(
    "taints_recover",
    "Each ready node loses the NoExecute taints unreachable and not-ready, and each lost node gets one, unless evictions are"
    " stopped in its zone. That holds from any state, once one leader remains, requests succeed, some node is ready, and no more"
    " nodes fail or return. Evictions are stopped in a small zone in which most nodes are not ready. They can also stay stopped"
    " in a zone without a ready node, until the next leader starts, if no node of the cluster was ready and a node, ready or"
    " not, has then joined in a new zone.",
    ~has_stale_taint & (needs_taint(host) >> tainted(host)),
    rank=[
        those(Controller, lambda c: ready(host) & tainting(c, host)),
        those(has_stale_taint),
        those(has_stale_taint & is_outdated),
    ],
    helpful={
        "deliver_node": lambda c, n: (c == leader) & (n == host) & has_stale_taint & is_outdated,
        "untaint": lambda n: (n == host) & has_stale_taint & ~is_outdated,
    },
    source=SOURCE,
    assumes=(RATES, COUNTED, NODES_STAY),
)

# ---- their pods

it = live.every("pod", Pod)
live.start_initially()
live.calms("deliver_pod", lambda p, is_bound: iff(is_bound, bound(p)), "the watch of the pods catches up")
live.calms("reject_eviction", lambda p: ~bound(p), "requests eventually succeed")
live.assume("attempts_remain", exists(Attempt, lambda a: ~is_in_flight(a)), "only finitely many requests are in flight")
live.fair("deliver_pod", "c p", only=lambda c, p: ~pod_cache.is_current(c, p))
live.fair("observe", "c p", only=lambda c, p: event(c, p))
live.fair("evict", "c p")
live.fair("apply_eviction", "a c p")
is_stranded = bound(it) & (node(it) == host) & needs_taint(host) & ~tolerates(it)
is_unseen = is_stranded & ~sees_bound(leader, it)
is_unsent = is_stranded & sees_bound(leader, it) & ~is_evicting(leader, it)
is_waiting = is_unsent & timer(leader, it) & (zero < time_left(leader, it))
live.settles(
    "lost_pods_are_evicted",
    "If some node stays ready, each pod of a lost node is eventually evicted, unless it tolerates the taint forever, or"
    " evictions are stopped in its zone, as in a small one in which most nodes are not ready.",
    ~is_stranded,
    rank=[
        those(~created(it)),
        those(is_stranded),
        those(is_unseen),
        those(is_unsent),
        those(is_unsent & ~timer(leader, it)),
        those(is_waiting),
        ite(is_waiting, time_left(leader, it), zero),
    ],
    helpful={
        "deliver_pod": lambda c, p: (c == leader) & (p == it) & is_unseen,
        "observe": lambda c, p: (c == leader) & (p == it) & is_unsent & ~timer(c, p),
        "time_passes": lambda: is_waiting,
        "evict": lambda c, p: (c == leader) & (p == it) & is_unsent & timer(c, p) & ~is_waiting,
        "apply_eviction": lambda a, c, p: (p == it) & is_stranded & evicting(a, c, p),
    },
    source=SOURCE,
    assumes=(RETRIED, REPLACEMENTS, RATES, COUNTED, NODES_STAY),
    using=[*WELL_FORMED, "no_pod_is_forgotten"],
)

COUNT_NOTHING = (
    *("outage_taints_no_node", "recovered_node_stays_untainted"),
    *("untainted_node_keeps_its_pods", "each_outage_gets_full_toleration"),
)
for claim in spec.properties:
    if claim not in COUNT_NOTHING:
        spec.leaves_epr(claim, "each pod has a number of pods that its evictions have deleted")
