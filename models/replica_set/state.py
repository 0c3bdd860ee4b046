"""The state of one ReplicaSet: what is stored, what is in flight, what each process knows, and what has happened."""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.expectations import Expectations
from kubeproof.models.hypotheses import FINAL_PHASES, NO_FENCING, OWN_PODS
from kubeproof.models.logic import TRUE, Element, Formula, Hypothesis, Integer, Release, Specification, View, forall, iff


class Pod(Element):
    """A pod of the ReplicaSet, by its UID. It is active until it ends or is being deleted, and then counts as removed."""


class Replica(Element):
    """One of the replicas that the ReplicaSet may want: the first, the second, and so on."""


class Controller(Element):
    """One run of a controller process: after a restart it counts as another one."""


EXPIRY_QUEUES = Hypothesis("expiry_queues", "the ReplicaSet is queued when an expectation expires", unmet=True)

replica_set = Specification(
    "replica_set",
    "With any number of leaders, a ReplicaSet has a bounded number of pods, and returns to its replicas.",
    (Pod, Replica, Controller, Integer),
    universes=({"pod": 2, "replica": 1, "controller": 2}, {"pod": 3, "replica": 2, "controller": 1}),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            "An expectation (the controller's note of a pending creation or deletion) expires after five minutes. Before 1.36,"
            " a slower informer causes surplus pods (kubernetes#129795).",
            "Before 1.36, a leader whose watch lags takes the pods of another leader for those that it expects. If they have"
            " been deleted, it creates its own again.",
            "An expired expectation does not queue the ReplicaSet. That waits for its next event, or for the resync after 12 to"
            " 24 hours.",
            "A creation that has timed out can still be applied, as a surplus pod.",
        ),
        caveats=(
            "Here an informer changes its cache and calls its handler in one step. In Kubernetes a sync can come between the"
            " two. Before 1.36, a pod that the leader has not expected may then count twice, which is one more lapse.",
        ),
    ),
    hypotheses=(OWN_PODS, FINAL_PHASES),
)

# ---- the store

wanted = replica_set.relation("wanted", Replica, says="the stored spec wants this replica; their number is spec.replicas")
created = replica_set.relation("created", Pod, says="the pod was created, and may have been removed since")
removed = replica_set.relation("removed", Pod, says="the pod was removed")
replica_set.init("store", forall(Pod, lambda p: ~created(p) & ~removed(p)))

# ---- history

ever_wanted = replica_set.relation("ever_wanted", Replica, ghost=True, says="some version of the spec has wanted this replica")
always_wanted = replica_set.relation("always_wanted", Replica, ghost=True, says="each version of the spec has wanted it")
evicted = replica_set.relation("evicted", Pod, ghost=True, says="the pod was removed, but not by a controller")
timed_out = replica_set.relation("timed_out", Pod, ghost=True, says="the response to its creation was lost")
maker = replica_set.function("maker", Pod, to=Controller, ghost=True, says="the process that has requested the pod")
lapses = replica_set.integer("lapses", Controller, ghost=True, says="how often it may have lost count of a pod")
replica_set.init("one_version", forall(Replica, lambda x: iff(ever_wanted(x), wanted(x)) & iff(always_wanted(x), wanted(x))))
replica_set.init("no_faults", forall(Controller, Pod, lambda c, p: ~evicted(p) & ~timed_out(p) & (lapses(c) == 0)))

# ---- processes and their requests

environment = Environment(replica_set, Controller, stored=[wanted, created, removed])
leads = environment.leads
has_led = environment.has_led

creations = environment.requests("creating", Pod, says="its creation was requested, and may yet be applied", applies_once=True)
deletions = environment.requests("deleting", Pod, says="its deletion was requested, and may yet be applied", applies_once=True)
creating = creations.in_flight
deleting = deletions.in_flight

queued = environment.relation("queued", says="the ReplicaSet's key is in its work queue, or is being processed")
expectations = Expectations(environment)
expected = expectations.expected
expects = environment.relation("expects", Pod, says="it has requested the pod, and has neither observed it nor had an error")
expects_removal = environment.relation("expects_removal", Pod, says="it has deleted the pod, and not observed the removal yet")

sees_wanted = environment.relation("sees_wanted", Replica, says="the cached spec wants this replica")
sees = environment.relation("sees", Pod, says="its informer has passed the pod's creation")
sees_removed = environment.relation("sees_removed", Pod, says="its informer has passed the pod's removal")
spec_cache = environment.cache(
    "spec_cache",
    {sees_wanted: wanted},
    was_stored=lambda x, is_wanted: (always_wanted(x) >> is_wanted) & (is_wanted >> ever_wanted(x)),
    is_not_older=lambda *_: TRUE,  # A later version can have the same replicas as an earlier one.
)
pod_cache = environment.cache(
    "pod_cache",
    {sees: created, sees_removed: removed},
    was_stored=lambda p, is_created, is_removed: (is_created >> created(p)) & (is_removed >> (is_created & removed(p))),
    is_not_older=lambda c, p, is_created, is_removed: (sees(c, p) >> is_created) & (sees_removed(c, p) >> is_removed),
)

# ---- counting


def is_active(p: Any) -> Formula:
    return created(p) & ~removed(p)


def is_used(p: Any) -> Formula:
    return created(p) | creating(p)


def is_cached(c: Any, p: Any) -> Formula:
    return leads(c) & sees(c, p) & ~sees_removed(c, p)


def has_made(c: Any, p: Any) -> Formula:
    return is_used(p) & (maker(p) == c)


def counts(c: Any, p: Any) -> Formula:
    return is_cached(c, p) | expects(c, p)


def relies_on(c: Any, p: Any) -> Formula:
    return is_cached(c, p) & ~expects_removal(c, p)


def has_yet_to_see(c: Any, p: Any) -> Formula:
    return leads(c) & is_used(p) & ~sees(c, p)


replica_set.finite(Replica)
replica_set.in_use(Pod, is_used)

size = replica_set.size
replicas = size("replicas", Replica, lambda x: wanted(x), says="the replicas of the stored spec")
pods = size("pods", Pod, is_active, says="the active pods")
cached_replicas = size("cached_replicas", Controller, Replica, lambda c, x: sees_wanted(c, x), says="the replicas in its cache")
cached_pods = size("cached_pods", Controller, Pod, is_cached, says="the active pods in its cache")
counted_pods = size("counted_pods", Controller, Pod, counts, says="the pods that it has cached or expects")
reliable_pods = size("reliable_pods", Controller, Pod, relies_on, says="the cached pods that it has not deleted")
unseen_pods = size("unseen_pods", Controller, Pod, has_yet_to_see, says="the new pods that its informer may yet deliver")

# ---- pictures


@replica_set.picture(Pod)
def draw(view: View, p: object) -> str:
    """`created, observed by c1`."""
    marks = {"creation requested": creating, "created": created, "deletion requested": deleting, "removed": removed}
    state = [word for word, relation in marks.items() if view.holds(relation, p)]
    knows = {
        "observed": sees,
        "expected": expects,
        "observed as removed": sees_removed,
        "expected to be removed": expects_removal,
    }
    known = [f"{word} by {c}" for word, relation in knows.items() for c in view.all(Controller) if view.holds(relation, c, p)]
    return ", ".join([*state, *known]) if state else ""


@replica_set.picture(Replica)
def draw_replica(view: View, x: object) -> str:
    """`wanted, unlike in the cache of c1`."""
    stale = [c for c in view.all(Controller) if view.holds(leads, c) and view.holds(sees_wanted, c, x) != view.holds(wanted, x)]
    return ", ".join(["wanted" if view.holds(wanted, x) else "not wanted", *(f"unlike in the cache of {c}" for c in stale)])


@replica_set.picture(Controller)
def draw_controller(view: View, c: object) -> str:
    """`leader, expects 1, the key is queued`."""
    if not view.holds(leads, c):
        return ""
    queue = "the key is queued" if view.holds(queued, c) else "its queue is empty"
    return f"leader, expects {view.value(expected, c)}, {queue}"
