"""The state of one DaemonSet: what is stored, what is in flight, what each process knows, and what has happened."""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import FINAL_PHASES, NO_FENCING, OWN_PODS
from kubeproof.models.logic import TRUE, Element, Formula, Hypothesis, Release, Specification, View, forall, iff


class Pod(Element):
    """A pod of the DaemonSet, by its UID."""


class Node(Element):
    """The name of a node."""


class Profile(Element):
    """The name, the labels and the taints of a node at some time. A name without a Node has a profile that nothing tolerates."""


class Template(Element):
    """A pod template of the DaemonSet."""


class Controller(Element):
    """One run of a controller process: after a restart it counts as another one."""


NO_SURGE = Hypothesis("no_surge", "the DaemonSet's maxSurge is 0, as by default; otherwise an update adds a second pod to a node")
FIXED_TARGETS = Hypothesis(
    "fixed_targets",
    "no client or webhook binds a DaemonSet's pod to another node than its own, or changes its node affinity or the labels that"
    " name its template",
)

daemon_set = Specification(
    "daemon_set",
    "With any number of leaders, a node gets a bounded number of a DaemonSet's pods, and returns to exactly one if it is suited.",
    (Pod, Node, Profile, Template, Controller),
    universes=(
        {"pod": 2, "node": 1, "profile": 2, "template": 2, "controller": 2},
        {"pod": 3, "node": 2, "profile": 2, "template": 2, "controller": 2},
    ),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            "An expectation (the controller's note of a pending creation) expires after five minutes. Before 1.36, a slower"
            " informer causes a second pod on a node.",
            "A creation that has timed out can still be applied, as a second pod on its node.",
        ),
        caveats=(
            "Here an informer changes its cache and calls its handler in one step. In Kubernetes a sync can come between the"
            " two, so a pod that is already cached may still be taken for an expected one.",
        ),
    ),
    hypotheses=(OWN_PODS, FINAL_PHASES, NO_SURGE, FIXED_TARGETS),
)

# ---- the store

suits = daemon_set.relation("suits", Template, Profile, rigid=True, says="such a node is to get a pod (shouldRun)")
tolerates = daemon_set.relation(
    "tolerates", Template, Profile, rigid=True, says="a pod may stay on such a node (shouldContinueRunning)"
)
daemon_set.axiom(
    "suited_is_tolerated",
    forall(Template, Profile, lambda t, f: suits(t, f) >> tolerates(t, f)),
    "the two differ only in a taint NoSchedule, which keeps new pods away (NodeShouldRunDaemonPod)",
)

template = daemon_set.function("template", to=Template, says="the template of the stored DaemonSet")
profile = daemon_set.function("profile", Node, to=Profile, says="the profile of the stored node")
created = daemon_set.relation("created", Pod, says="the pod was created, and may have been removed since")
ended = daemon_set.relation("ended", Pod, says="the pod has reached the phase Succeeded or Failed")
deleted = daemon_set.relation("deleted", Pod, says="the pod is terminating, or was removed")
removed = daemon_set.relation("removed", Pod, says="the pod was removed, or has both ended and been deleted")
target = daemon_set.function("target", Pod, to=Node, says="the node for which the pod was requested")
template_of = daemon_set.function("template_of", Pod, to=Template, says="the template with which the pod was requested")
daemon_set.init("store", forall(Pod, lambda p: ~created(p) & ~ended(p) & ~deleted(p) & ~removed(p)))

# ---- history

had_template = daemon_set.relation("had_template", Template, ghost=True, says="the DaemonSet has had this template")
had_profile = daemon_set.relation("had_profile", Node, Profile, ghost=True, says="the node has had this profile")
maker = daemon_set.function("maker", Pod, to=Controller, ghost=True, says="the process that has requested the pod")
lost = daemon_set.relation("lost", Pod, ghost=True, says="its maker has at some time neither expected nor observed the pod")
dismissed = daemon_set.relation("dismissed", Pod, ghost=True, says="a deletion of a controller was applied to the pod")
daemon_set.init("one_template", forall(Template, lambda t: iff(had_template(t), t == template())))
daemon_set.init("one_profile", forall(Node, Profile, lambda n, f: iff(had_profile(n, f), f == profile(n))))
daemon_set.init("no_history", forall(Pod, lambda p: ~lost(p) & ~dismissed(p)))

# ---- processes and their requests

environment = Environment(daemon_set, Controller, stored=[template, profile, created, ended, deleted, removed])
leads = environment.leads
has_led = environment.has_led

creations = environment.requests("creating", Pod, says="its creation was requested, and may yet be applied", applies_once=True)
deletions = environment.requests("deleting", Pod, says="its deletion was requested, and may yet be applied", applies_once=True)
creating = creations.in_flight
deleting = deletions.in_flight

expects = environment.relation("expects", Pod, says="it has requested the pod, and still waits for it")
"""The controller keeps only a number, which is never below the size of this set. It syncs when that is 0."""

sees_template = daemon_set.function("sees_template", Controller, to=Template, says="the template in its cache")
sees_profile = daemon_set.function("sees_profile", Controller, Node, to=Profile, says="the node's profile in its cache")
sees = environment.relation("sees", Pod, says="its informer has passed the pod's creation")
sees_ended = environment.relation("sees_ended", Pod, says="its informer has passed the pod's end")
sees_deleted = environment.relation("sees_deleted", Pod, says="its informer has passed the pod's deletion")
sees_removed = environment.relation("sees_removed", Pod, says="its informer has passed the pod's removal")


def _was_stored(p: Any, is_created: Any, has_ended: Any, is_deleted: Any, is_removed: Any) -> Formula:
    is_past = (is_created >> created(p)) & (has_ended >> ended(p)) & (is_deleted >> deleted(p)) & (is_removed >> removed(p))
    was_stored: Formula = is_past & ((has_ended | is_deleted) >> is_created) & (is_removed >> is_deleted)
    return was_stored


def _is_not_older(c: Any, p: Any, is_created: Any, has_ended: Any, is_deleted: Any, is_removed: Any) -> Formula:
    has_deletion = (sees_deleted(c, p) >> is_deleted) & (sees_removed(c, p) >> is_removed)
    return (sees(c, p) >> is_created) & (sees_ended(c, p) >> has_ended) & has_deletion


# A later version of the DaemonSet or of a node can equal an earlier one.
template_cache = environment.cache(
    "template_cache", {sees_template: template}, was_stored=had_template, is_not_older=lambda *_: TRUE
)
node_cache = environment.cache("node_cache", {sees_profile: profile}, was_stored=had_profile, is_not_older=lambda *_: TRUE)
pod_cache = environment.cache(
    "pod_cache",
    {sees: created, sees_ended: ended, sees_deleted: deleted, sees_removed: removed},
    was_stored=_was_stored,
    is_not_older=_is_not_older,
)


def is_used(p: Any) -> Formula:
    return created(p) | creating(p)


def is_present(p: Any) -> Formula:
    return created(p) & ~removed(p)


def is_running(p: Any) -> Formula:
    """The pod has not ended, and is not terminating. It may be pending."""
    return created(p) & ~ended(p) & ~deleted(p)


def is_cached(c: Any, p: Any) -> Formula:
    return sees(c, p) & ~sees_removed(c, p)


def are_twins(p: Any, q: Any) -> Formula:
    are_on_one_node: Formula = (p != q) & (target(p) == target(q))
    return are_on_one_node


daemon_set.finite(Node)
daemon_set.in_use(Pod, is_used)

# ---- pictures


@daemon_set.picture(Pod)
def draw(view: View, p: object) -> str:
    """`for n1, created, observed by c1`."""
    marks = {
        "creation requested": creating,
        "created": created,
        "ended": ended,
        "deletion requested": deleting,
        "deleted": deleted,
        "removed": removed,
    }
    state = [word for word, relation in marks.items() if view.holds(relation, p)]
    knows = {"expected": expects, "observed": sees, "observed as removed": sees_removed}
    known = [f"{word} by {c}" for word, relation in knows.items() for c in view.all(Controller) if view.holds(relation, c, p)]
    return ", ".join([f"for {view.value(target, p)}", *state, *known]) if state else ""


@daemon_set.picture(Node)
def draw_node(view: View, n: object) -> str:
    """`suited`."""
    pair = view.value(template), view.value(profile, n)
    if view.holds(suits, *pair):
        return "suited"
    return "closed to new pods" if view.holds(tolerates, *pair) else "not suited"
