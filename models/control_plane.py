"""The parts of a control plane together: ReplicaSets and a scheduler over one store, with API servers that lag.

For any number of objects, servers and processes, with crashes, lists of any server, and replicas that change. The other
specifications describe one part each, and say what ONE_WRITER would add: a role, such as scheduler, has one leader, and no write
of a former leader is applied after the next one has started. Leader election alone gives its first half (`election`),
as long as clocks and responses keep their bounds; nothing in Kubernetes gives the second. Here it is not assumed, but proven from
fencing tokens: a leader may be paused for any time, and the store rejects the writes of tokens below the greatest that it has
accepted. An execution of Kubernetes that meets the assumption is one in which the store would have rejected nothing.

A new leader also needs a consistent list, as it has no writes of its own to wait for. Afterwards it waits until its cache
reflects its own writes before it decides again, and may list from any server.

The contents of versions are rigid, so what the store, a watch cache or an informer shows is the set of versions that it has
received. A set has at most as many pods as replicas if each pod can be given a replica for itself, and the pods of a node fit if
each can be given a share for itself: "too few pods" and "fits" are "there is such an assignment", without arithmetic.
"""

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import (
    ATOMIC_WRITES,
    DEFAULT_FILTERS,
    FENCING_TOKENS,
    FINAL_PHASES,
    FIXED_RESOURCES,
    KNOWN_OUTCOMES,
    OWN_PODS,
    SCHEDULED_PODS,
)
from kubeproof.models.logic import ANY, Action, Element, Formula, Hypothesis, Release, Specification, View, exists, forall
from kubeproof.models.logic.specification import Script, Steps


class Pod(Element):
    """A pod, by its UID."""


class ReplicaSet(Element):
    """A ReplicaSet."""


class Replica(Element):
    """One of the replicas that a ReplicaSet wants."""


class Node(Element):
    """A node."""


class Share(Element):
    """A set of units of one node."""


class Assignment(Element):
    """A way to give each pod a replica, and a share of a node that is as large as its requests."""


class Unit(Element):
    """The smallest amount of a resource of one node that a pod can request."""


class Version(Element):
    """One write to the store."""


class Server(Element):
    """An API server with its watch cache."""


class Process(Element, ordered=True):
    """A controller manager or scheduler, by its fencing token. A candidate that is re-elected is another one."""


class Role(Element):
    """A component, such as the scheduler, whose processes compete for one Lease."""


FRESH_CACHES = Hypothesis(
    "fresh_caches",
    "a leader makes decisions only when its cache has its own writes, and everything that was written before it took over",
    unmet=True,
    like=("api.view_never_goes_back",),
)

control_plane = Specification(
    "control_plane",
    "With fencing tokens, controller managers and schedulers create no surplus pods and overcommit no node, even across"
    " failovers.",
    (Pod, ReplicaSet, Replica, Node, Share, Unit, Assignment, Version, Server, Process, Role),
    universes=(
        {"version": 6, "replicaset": 1, "replica": 1, "node": 1, "share": 1, "unit": 1, "assignment": 1, "server": 1},
        {"version": 6, "replicaset": 2, "replica": 1, "node": 1, "share": 1, "unit": 1, "assignment": 1, "server": 1},
    ),
    release=Release(
        "Kubernetes",
        unmet=(
            "Kubernetes has no fencing tokens. The claims that assume them cover only its runs in which no write of a former"
            " leader is applied.",
            "The ReplicaSet controller of 1.34 does not wait until its cache has its own writes, but relies on expectations.",
            "The scheduler treats a binding without a response as failed.",
            (
                "The proofs assume that a new leader starts with a consistent list. Before 1.35 its list can come from an API"
                " server that lags (kubernetes#59848)."
            ),
        ),
    ),
    hypotheses=(ATOMIC_WRITES,),
)

After = Callable[[Any], Any]

# ---- versions: what each write does

birth = control_plane.function("birth", Pod, to=Version, rigid=True, says="the write that creates the pod")
removal = control_plane.function("removal", Pod, to=Version, rigid=True, says="the write that removes the pod")
binds = control_plane.relation("binds", Version, Pod, rigid=True, says="the write binds the pod to a node")
target = control_plane.function("target", Version, to=Node, rigid=True, says="the node to which the write binds the pod")
sender = control_plane.function("sender", Version, to=Process, rigid=True, says="the process that requests the write")


def one_effect(v: Any, p: Any, q: Any) -> Formula:
    once = (birth(p) != removal(q)) & ((p == q) | ((birth(p) != birth(q)) & (removal(p) != removal(q))))
    return once & (binds(v, p) >> ((v != birth(q)) & (v != removal(q)) & (binds(v, q) >> (p == q))))


control_plane.axiom("one_effect", forall(Version, Pod, Pod, one_effect), "a write changes one pod in one way")

# ---- configuration

role = control_plane.function("role", Process, to=Role, rigid=True, says="the component that the process runs")
# Role is no enumeration: a cluster has further roles, and users' traces give each a name of their own.
controllers = control_plane.constant("controllers", Role, "the role of the controller manager")
schedulers = control_plane.constant("schedulers", Role, "the role of the scheduler")
control_plane.axiom("roles", controllers != schedulers, "the controller manager and the scheduler each have their own Lease")
owned = control_plane.relation("owned", Pod, ReplicaSet, rigid=True, says="the pod belongs to the ReplicaSet")
control_plane.axiom(
    "one_owner",
    forall(Pod, ReplicaSet, ReplicaSet, lambda p, o, q: (owned(p, o) & owned(p, q)) >> (o == q)),
    "a pod has one owner that controls it",
)
replica = control_plane.function(
    "replica", Assignment, Pod, to=Replica, rigid=True, ghost=True, says="the replica that the assignment gives the pod"
)
node = control_plane.function("node", Share, to=Node, rigid=True, says="the node of the share's units")
share = control_plane.function(
    "share", Assignment, Pod, to=Share, rigid=True, ghost=True, says="the share that the assignment gives the pod"
)
has = control_plane.relation("has", Share, Unit, rigid=True, says="the unit belongs to the share")

# ---- the store and its servers

written = control_plane.relation("written", Version, says="the store has applied the write")
in_flight = control_plane.relation("in_flight", Version, says="the write was requested, and may yet be applied")
cached = control_plane.relation("cached", Server, Version, says="the watch cache has received the write")
wanted = control_plane.relation("wanted", ReplicaSet, Replica, says="the replicas in the spec, as the controllers observe it")

# ---- processes

started = control_plane.relation("started", Process, says="the process has become leader")
leads = control_plane.relation("leads", Process, says="the process acts as leader")
fenced = control_plane.relation("fenced", Process, says="the store has accepted a newer fencing token of its role")
sees = control_plane.relation("sees", Process, Version, says="the informer has received the write")
awaits = control_plane.relation("awaits", Process, Version, says="the informer must have received the write before it decides")
unanswered = control_plane.relation("unanswered", Process, Version, says="it has requested the write, and got no response")

# ---- history

lowered = control_plane.relation(
    "lowered", ReplicaSet, ghost=True, says="the number of replicas was reduced since the last creation"
)
replaced = control_plane.relation("replaced", Process, ghost=True, says="another process of its role has become leader after it")
wrote = control_plane.relation("wrote", Process, ghost=True, says="the store has applied one of its writes")
followed = control_plane.relation(
    "followed", Process, ghost=True, says="after one of its writes, the store has applied one of another process of its role"
)

# ---- initially

control_plane.init("store", forall(Version, lambda v: ~written(v) & ~in_flight(v)))
control_plane.init("servers", forall(Server, Version, lambda a, v: ~cached(a, v)))
control_plane.init(
    "processes", forall(Process, Version, lambda w, v: ~started(w) & ~leads(w) & ~fenced(w) & ~sees(w, v) & ~unanswered(w, v))
)
control_plane.init("history", forall(Process, ReplicaSet, lambda w, o: ~replaced(w) & ~wrote(w) & ~followed(w) & ~lowered(o)))

Some = Callable[[Any], Formula]


def at_most_replicas(o: Any, these: Some, m: Any) -> Formula:
    """The assignment gives each of these pods of the set a wanted replica for itself."""

    def own(p: Pod) -> Formula:
        return owned(p, o) & these(p)

    apart = forall(Pod, lambda p, q: (own(p) & own(q) & (replica(m, p) == replica(m, q))) >> (p == q))
    return forall(Pod, lambda p: own(p) >> wanted(o, replica(m, p))) & apart


def fit(these: Callable[[Any, Any], Formula], m: Any) -> Formula:
    """The assignment gives each pod that these writes bind a share of its node for itself."""

    def apart(v: Version, u: Version, p: Pod, q: Pod) -> Formula:
        common = exists(Unit, lambda x: has(share(m, p), x) & has(share(m, q), x))
        return (these(v, p) & these(u, q) & (p != q)) >> ~common

    there = forall(Version, Pod, lambda v, p: these(v, p) >> (node(share(m, p)) == target(v)))
    return there & forall(Version, Version, Pod, Pod, apart)


def counts(w: Any, v: Any) -> Formula:
    """The process counts the write, because it sees it or has requested it."""
    return sees(w, v) | unanswered(w, v)


def acts(w: Any) -> Formula:
    """The process leads, and the store accepts its writes."""
    return leads(w) & ~fenced(w)


def may_come(v: Any) -> Formula:
    """The write is requested, and the store would accept it."""
    return in_flight(v) & ~fenced(sender(v))


def may_exist(p: Any) -> Formula:
    return (written(birth(p)) | may_come(birth(p))) & ~written(removal(p))


def may_take(v: Any, p: Any) -> Formula:
    """The write binds the pod, or may do so, and the pod is not removed."""
    return binds(v, p) & (written(v) | may_come(v)) & ~written(removal(p))


# ---- users


@control_plane.action
def scale_up(do: Action, o: ReplicaSet, x: Replica) -> None:
    """A ReplicaSet wants one more replica."""
    do.add(wanted, o, x)


@control_plane.action
def scale_down(do: Action, o: ReplicaSet, x: Replica) -> None:
    """A ReplicaSet wants one replica less."""
    do.remove(wanted, o, x)
    do.set(lowered, lambda q: lowered(q) | ((q == o) & wanted(o, x)))


@control_plane.action
def delete(do: Action, p: Pod) -> None:
    """A pod is deleted by a user, or by a controller that has too many."""
    do.require(written(birth(p)), "exists")
    do.add(written, removal(p))


# ---- leadership


def is_rival(x: Any, w: Any) -> Formula:
    """The first is another process of the same role."""
    return (x != w) & (role(x) == role(w))


@control_plane.action
def take_over(do: Action, w: Process) -> None:
    """A process presents its token to the store and becomes leader, whatever its predecessors still do.

    It waits until its informer has everything that is written now.
    """
    do.require(~started(w), "new_process")
    do.assume(FENCING_TOKENS, ~fenced(w), "fencing_token")
    do.set(fenced, lambda x: fenced(x) | (is_rival(x, w) & (x < w)))
    do.add(started, w)
    do.add(leads, w)
    do.set(awaits, lambda x, v: ((x == w) & written(v)) | ((x != w) & awaits(x, v)))
    do.set(replaced, lambda x: replaced(x) | (is_rival(x, w) & started(x)))


@control_plane.action
def stop(do: Action, w: Process) -> None:
    """A leader crashes, or stops because it has lost its Lease."""
    do.remove(leads, w)


# ---- requests and informers, the same for all roles


def request(do: Action, w: Process, v: Any) -> None:
    do.require(leads(w), "leads")
    do.require(sender(v) == w, "own_write")
    do.add(in_flight, v)
    do.add(unanswered, w, v)


@control_plane.action
def respond(do: Action, w: Process, v: Version) -> None:
    """A process learns that its write is applied, and waits until its informer has received it."""
    do.require(written(v), "written")
    do.remove(unanswered, w, v)
    do.add(awaits, w, v)


@control_plane.action
def reject(do: Action, w: Process, v: Version) -> None:
    """A process learns that its write has failed."""
    do.require(in_flight(v), "requested")
    do.remove(in_flight, v)
    do.remove(unanswered, w, v)


@control_plane.action
def relist(do: Action, w: Process, a: Server) -> None:
    """An informer replaces its cache by that of any server, which may be older."""
    do.set(sees, lambda x, v: ((x == w) & cached(a, v)) | ((x != w) & sees(x, v)))


@control_plane.action
def watch_event(do: Action, w: Process, a: Server, v: Version) -> None:
    """An informer receives a write."""
    do.require(cached(a, v), "cached")
    do.add(sees, w, v)


# ---- decisions


@control_plane.action
def create(do: Action, w: Process, o: ReplicaSet, p: Pod, m: Assignment) -> None:
    """The ReplicaSet controller counts fewer pods of a set than replicas, and creates one."""
    do.require(role(w) == controllers, "is_controller")
    do.require(~written(birth(p)) & ~in_flight(birth(p)) & ~written(removal(p)), "new_pod")
    do.require(owned(p, o), "owned")

    def has_too_few(known: Callable[[Any, Any], Formula]) -> Formula:
        return at_most_replicas(o, lambda q: (known(w, birth(q)) & ~sees(w, removal(q))) | (q == p), m)

    do.require(has_too_few(sees), "too_few_pods")
    do.assume(KNOWN_OUTCOMES, has_too_few(counts), "counts_unanswered")
    do.assume(FRESH_CACHES, forall(Pod, lambda q: (owned(q, o) & awaits(w, birth(q))) >> sees(w, birth(q))), "cache_is_fresh")
    request(do, w, birth(p))
    do.set(lowered, lambda q: lowered(q) & ((q != o) | fenced(w)))


@control_plane.action
def bind(do: Action, w: Process, p: Pod, v: Version, m: Assignment) -> None:
    """The scheduler finds a node with enough free resources for a pod."""
    do.require(role(w) == schedulers, "is_scheduler")
    do.require(binds(v, p) & ~written(v) & ~in_flight(v), "new_binding")
    do.require(sees(w, birth(p)), "sees_pod")

    def fits(known: Callable[[Any, Any], Formula]) -> Formula:
        return fit(lambda u, q: binds(u, q) & ((u == v) | (known(w, u) & ~sees(w, removal(q)))), m)

    do.require(fits(sees), "fits")
    do.assume(KNOWN_OUTCOMES, fits(counts), "counts_unanswered")
    do.assume(FRESH_CACHES, forall(Version, Pod, lambda u, q: (binds(u, q) & awaits(w, u)) >> sees(w, u)), "cache_is_fresh")
    request(do, w, v)


# ---- the store and its servers


@control_plane.action
def write(do: Action, v: Version) -> None:
    """The store applies a write. The response may be lost."""
    do.require(in_flight(v), "requested")
    do.assume(FENCING_TOKENS, ~fenced(sender(v)), "fencing_token")
    do.require(forall(Pod, Version, lambda p, u: (binds(v, p) & binds(u, p)) >> ~written(u)), "not_bound")
    do.require(forall(Pod, lambda p: binds(v, p) >> (written(birth(p)) & ~written(removal(p)))), "exists")
    do.remove(in_flight, v)
    do.add(written, v)
    do.add(wrote, sender(v))
    do.set(followed, lambda x: followed(x) | (is_rival(x, sender(v)) & wrote(x)))


@control_plane.action
def server_observe(do: Action, a: Server, v: Version) -> None:
    """A watch cache receives a write."""
    do.require(written(v), "written")
    do.add(cached, a, v)


# ---- invariants


@control_plane.invariant
def seen_is_written(a: Server, w: Process, v: Version) -> Formula:
    return (cached(a, v) | sees(w, v)) >> written(v)


@control_plane.invariant
def writes_in_order(p: Pod, v: Version) -> Formula:
    """A write is requested before it is applied, and a pod is created before it is bound or removed."""
    later = written(removal(p)) | (binds(v, p) & written(v))
    return (in_flight(v) >> (~written(v) & started(sender(v)))) & (later >> written(birth(p)))


@control_plane.invariant
def removals_are_not_requested(p: Pod) -> Formula:
    return ~in_flight(removal(p))


@control_plane.invariant
def who_leads_has_started(w: Process) -> Formula:
    return (leads(w) | wrote(w)) >> started(w)


@control_plane.invariant(assumes=(FENCING_TOKENS,))
def older_tokens_are_fenced(w: Process, x: Process) -> Formula:
    return ((started(w) & is_rival(x, w) & (x < w)) | replaced(x) | followed(x)) >> fenced(x)


def reckons(w: Any, v: Any) -> Formula:
    return (written(v) >> (awaits(w, v) | unanswered(w, v))) & (may_come(v) >> unanswered(w, v))


@control_plane.invariant(assumes=(FENCING_TOKENS,))
def controller_reckons(w: Process, p: Pod) -> Formula:
    """The controller must observe every pod that exists, and has requested all that may yet be created."""
    return (acts(w) & (role(w) == controllers)) >> reckons(w, birth(p))


@control_plane.invariant(assumes=(FENCING_TOKENS,))
def scheduler_reckons(w: Process, p: Pod, v: Version) -> Formula:
    """The scheduler must observe every binding, and has requested all that may yet be applied."""
    return (acts(w) & (role(w) == schedulers) & binds(v, p)) >> reckons(w, v)


@control_plane.invariant
def senders_have_roles(p: Pod, v: Version) -> Formula:
    controls = (in_flight(birth(p)) | written(birth(p))) >> (role(sender(birth(p))) == controllers)
    return controls & ((binds(v, p) & (in_flight(v) | written(v))) >> (role(sender(v)) == schedulers))


# ---- promised properties

COUNTS_ALL = FENCING_TOKENS, FRESH_CACHES, KNOWN_OUTCOMES


def is_applied(v: Version, after: After) -> Formula:
    """The step applies a write that a process has requested."""
    return in_flight(v) & after(written(v))


@control_plane.step(source="client-go leaderelection.go", assumes=(FENCING_TOKENS,))
def one_leader_per_role(v: Version, after: After) -> Formula:
    """The writes of two leaders of one component never alternate: once another leader has written after a leader, the earlier one
    writes no more."""
    return is_applied(v, after) >> ~followed(sender(v))


@control_plane.step(source="client-go leaderelection.go, fencing", assumes=(FENCING_TOKENS,))
def no_write_of_a_former_leader(v: Version, after: After) -> Formula:
    """No write of a leader is applied after the next leader of the same component has started."""
    return is_applied(v, after) >> ~replaced(sender(v))


@control_plane.invariant(source="ReplicaSet; KEP-5647; kubernetes#129795", assumes=(*COUNTS_ALL, OWN_PODS, FINAL_PHASES))
def no_surplus_pods(o: ReplicaSet) -> Formula:
    """A ReplicaSet has at most as many pods as replicas, unless these were reduced since it has last created one.
    Pods that have ended or are terminating do not count."""
    return lowered(o) | exists(Assignment, lambda m: at_most_replicas(o, may_exist, m))


@control_plane.invariant(
    source="NodeResourcesFit; kubernetes#60469",
    assumes=(*COUNTS_ALL, SCHEDULED_PODS, DEFAULT_FILTERS, FIXED_RESOURCES, FINAL_PHASES),
)
def capacity_is_kept() -> Formula:
    """The requests of all pods that are bound to a node, or may be, fit on it. Pods that have ended do not count."""
    return exists(Assignment, lambda m: fit(may_take, m))


@control_plane.invariant(source="BindingREST, assignPod")
def bound_once(p: Pod, v: Version, u: Version) -> Formula:
    """A pod is bound to a node at most once."""
    return (binds(v, p) & binds(u, p) & written(v) & written(u)) >> (v == u)


for guard in ("create.too_few_pods", "bind.fits"):
    control_plane.needs_not(guard, "`counts_unanswered` implies it; this is the part of it that a release meets")
control_plane.needs_not("bind.sees_pod", "the API server rejects the binding of a pod that does not exist")

# ---- pictures


@control_plane.picture(Pod)
def draw(view: View, p: object) -> str:
    """`created, bound to n1`."""

    def done(v: object, word: str) -> list[str]:
        return [word] if view.holds(written, v) else [f"{word} in flight"] if view.holds(in_flight, v) else []

    bindings = [v for v in view.all(Version) if view.holds(binds, v, p)]
    bound = [f"{word} to {view.value(target, v)}" for v in bindings for word in done(v, "bound")]
    return ", ".join([*done(view.value(birth, p), "created"), *bound, *done(view.value(removal, p), "removed")])


@control_plane.picture(Process)
def draw_process(view: View, w: object) -> str:
    marks = {"leads": leads, "fenced": fenced}
    state = [word for word, relation in marks.items() if view.holds(relation, w)]
    return ", ".join([f"{view.value(role, w)}", *state]) if view.holds(started, w) else ""


# ---- witnesses

one = {"version": 6, "replicaset": 1, "replica": 1, "node": 1, "share": 1, "unit": 1, "assignment": 1}
"""One replica, so that there is one assignment, and one unit, which two pods request."""
ours = forall(Pod, ReplicaSet, owned) & forall(Share, Unit, has)
controls = ours & forall(Process, lambda w: role(w) == controllers)
both = ours & exists(Process, lambda w: role(w) == controllers) & exists(Process, lambda w: role(w) == schedulers)

first: Steps = ("scale_up", ("take_over", {"w": 0}), ("create", {"p": 0}), "write")
second: Steps = (("create", {"p": 1}), "write")
paused: Steps = ("scale_up", ("take_over", {"w": 0}), ("create", {"w": 0, "p": 0}), ("take_over", {"w": 1}))
"""A leader is paused after it has requested a pod, and the next one begins with a newer token."""

control_plane.sometimes(
    "pod_is_created_and_bound",
    "A ReplicaSet gets a pod, and the scheduler binds it.",
    Script(
        ("scale_up", "take_over", "create", "write", "server_observe", "take_over", "watch_event", "bind", "write"), one, both
    ),
    exists(Pod, Version, lambda p, v: binds(v, p) & written(v)),
)
control_plane.sometimes(
    "fencing_replaces_a_paused_leader",
    "A leader is paused after a request. The next one fences it off and creates the pod, and the delayed request is rejected.",
    Script((*paused, ("create", {"w": 1, "p": 1}), "write", ("reject", {"w": 0})), one, controls),
    exists(Pod, lambda p: written(birth(p))) & exists(Process, lambda w: leads(w) & fenced(w)),
)

# ---- mutants


def forget_expectation(do: Action, w: Process, v: Version) -> None:
    """The informer shows a write that the controller expects, and the controller forgets it."""
    do.require(sees(w, v), "seen")
    do.remove(unanswered, w, v)


control_plane.mutant(
    "kubernetes_67998",
    "A controller has observed the pod that it expects. Then it lists from a server that lags, and its cache loses the pod.",
    breaks="no_surplus_pods",
    actions=[forget_expectation],
    script=Script(
        (*first, ("server_observe", {"a": 0}), "watch_event", "forget_expectation", ("relist", {"a": 1}), *second), one, controls
    ),
)


def start_without_consistent_list(do: Action, w: Process) -> None:
    """A new leader accepts any list, as there are no writes of its own to wait for."""
    do.require(forall(Process, lambda x: ~leads(x)), "no_other_leader")
    do.add(started, w)
    do.add(leads, w)
    do.remove(awaits, w, ANY)


control_plane.mutant(
    "kubernetes_41675",
    "A new leader lists from a server that lags, and creates a pod that exists.",
    breaks="no_surplus_pods",
    actions=[start_without_consistent_list],
    script=Script((*first, "stop", ("start_without_consistent_list", {"w": 1}), *second), one, controls),
)
control_plane.never(
    "late_write",
    "A creation of the former leader is applied after the next one has started, as in Kubernetes.",
    breaks="no_surplus_pods",
    forgets=["take_over.fenced"],
    script=Script((*first[:3], "stop", ("take_over", {"w": 1}), ("write", {}), *second), one, controls),
)
control_plane.never(
    "no_fencing",
    "The store accepts a write with an old token: a former leader, which was paused, creates a second pod.",
    breaks="no_surplus_pods",
    without=["write.fencing_token"],
    script=Script((*paused, ("create", {"w": 1, "p": 1}), "write", "write"), one, controls),
)
control_plane.never(
    "paused_leader_writes",
    "A leader is paused after a request, the next one starts, and the request is applied.",
    breaks="no_write_of_a_former_leader",
    without=["write.fencing_token"],
    script=Script((*paused, "write"), one, controls),
)
control_plane.never(
    "older_token_takes_over",
    "A process with an older token becomes leader, and then its predecessor's request is applied.",
    breaks="no_write_of_a_former_leader",
    without=["take_over.fencing_token"],
    script=Script(("scale_up", ("take_over", {"w": 1}), "create", ("take_over", {"w": 0}), "write"), one, controls),
)

observed: Steps = ("server_observe", ("take_over", {"w": 1}), "watch_event")
"""A second process starts, and observes the first pod."""
control_plane.never(
    "leaders_alternate",
    "A leader creates a pod, the next leader creates one, and then the first one again.",
    breaks="one_leader_per_role",
    without=["write.fencing_token"],
    script=Script(
        (*first, "scale_up", "scale_up", *observed, ("create", {"w": 1}), "write", ("create", {"w": 0}), "write"),
        {**one, "pod": 3, "replica": 3, "server": 1},
        controls,
    ),
)
control_plane.never(
    "two_pods_on_one_unit",
    "Two pods that each request the only unit of a node are both bound to it.",
    breaks="capacity_is_kept",
    without=["bind.fits", "bind.counts_unanswered"],
    script=Script(
        (
            *first,
            "scale_up",
            *second,
            *observed,
            "server_observe",
            "watch_event",
            ("bind", {"p": 0}),
            "write",
            ("bind", {"p": 1}),
            "write",
        ),
        {**one, "replica": 2, "server": 1},
        both,
    ),
)
control_plane.never(
    "second_binding",
    "A pod that is bound is bound again.",
    breaks="bound_once",
    without=["write.not_bound"],
    script=Script((*first, *observed, "bind", "write", "bind", "write"), {**one, "pod": 1, "version": 4, "server": 1}, both),
)
control_plane.never(
    "creation_after_scaling_to_zero",
    "A ReplicaSet is scaled to zero, requests a pod, and is scaled to zero again.",
    breaks="no_surplus_pods",
    without=["create.too_few_pods", "create.counts_unanswered"],
    script=Script(("scale_up", "scale_down", "take_over", "create", "scale_down"), one, controls),
)
control_plane.never(
    "another_replica_set_excuses_surplus",
    "A ReplicaSet without replicas gets a pod. Another one creates a pod, and is scaled down.",
    breaks="no_surplus_pods",
    without=["create.too_few_pods", "create.counts_unanswered"],
    script=Script(
        (
            *("take_over", ("create", {"o": 0}), "write"),
            *(("scale_up", {"o": 1}), ("create", {"o": 1}), ("scale_down", {"o": 1})),
        ),
        {**one, "replicaset": 2},
        ~exists(ReplicaSet, Replica, wanted),
    ),
)
control_plane.never(
    "two_creations_for_one_replica",
    "The controller requests two pods for the only replica, and neither is written yet.",
    breaks="no_surplus_pods",
    without=["create.counts_unanswered"],
    script=Script(("scale_up", "take_over", "create", "create"), one, controls),
)

without_capacity = both & forall(Share, Version, lambda h, v: node(h) != target(v))
two_nodes = {**one, "pod": 1, "version": 3, "server": 1, "node": 2}

control_plane.never(
    "binding_to_node_without_capacity",
    "The scheduler requests a binding to a node that has no resources.",
    breaks="capacity_is_kept",
    without=["bind.fits", "bind.counts_unanswered"],
    script=Script((*first, *observed, "bind"), two_nodes, without_capacity),
)
control_plane.never(
    "pod_on_node_without_capacity",
    "A pod is bound to a node that has no resources.",
    breaks="capacity_is_kept",
    without=["bind.fits", "bind.counts_unanswered"],
    script=Script((*first, *observed, "bind", "write"), two_nodes, without_capacity),
)

# ---- runs without a hypothesis


def create_pod(pod: int) -> Steps:
    """Process 0 creates a pod by the version of the same number, and the API server observes it."""
    return ("create", {"w": 0, "p": pod}), ("write", {"v": pod}), ("server_observe", {"v": pod})


def bind_pod(process: int, pod: int) -> Steps:
    """A scheduler observes one of two pods, and requests its binding."""
    return ("watch_event", {"w": process, "v": pod}), ("bind", {"w": process, "p": pod, "v": 2 + pod})


one_requested: Steps = (("take_over", {"w": 0}), *create_pod(0), *create_pod(1), ("take_over", {"w": 1}), *bind_pod(1, 0))
two_pods = {**one, "replica": 2, "server": 1}

control_plane.never(
    "two_bindings_for_one_unit",
    "The scheduler requests two bindings for the only unit of a node, and neither is applied yet.",
    breaks="capacity_is_kept",
    without=["bind.counts_unanswered"],
    script=Script((*one_requested, *bind_pod(1, 1)), two_pods, both),
)
control_plane.needs(
    FRESH_CACHES,
    "The scheduler gets the response to a binding, and gives the same unit to another pod before its cache has that binding.",
    breaks="capacity_is_kept",
    script=Script((*one_requested, ("write", {"v": 2}), ("respond", {"w": 1, "v": 2}), *bind_pod(1, 1)), two_pods, both),
)
control_plane.needs(
    FENCING_TOKENS,
    "The binding of a former scheduler is applied after its successor has given the same unit to another pod.",
    breaks="capacity_is_kept",
    script=Script(
        (*one_requested, ("take_over", {"w": 2}), *bind_pod(2, 1), ("write", {"v": 2})), two_pods | {"process": 3}, both
    ),
)
control_plane.needs(
    FRESH_CACHES,
    "The controller gets the response to a creation, and creates another pod before its cache has the first.",
    breaks="no_surplus_pods",
    script=Script((*first, "respond", *second), one, controls),
)
