"""Runs that test the specification: what must be possible, what must not, and what each hypothesis prevents."""

from typing import Any

from kubeproof.models.expectations import LASTING, OWN_CREATIONS
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.logic import Script, exists, forall
from kubeproof.models.logic.specification import Steps
from kubeproof.models.replica_set.safety import all_lapses, answered_pods, highest_replicas, makers
from kubeproof.models.replica_set.state import (
    EXPIRY_QUEUES,
    Controller,
    Pod,
    Replica,
    expected,
    is_active,
    is_used,
    leads,
    pods,
    queued,
    removed,
    replica_set,
    replicas,
    wanted,
)


def _script(*steps: Any, pods: int = 2, replicas: int = 1, cycle: Steps = ()) -> Script:
    """Return a run that begins with the start of process 0, for a ReplicaSet with so many replicas."""
    sizes = {"pod": pods, "replica": replicas, "controller": 2}
    return Script((("start", {"c": 0}), *steps), sizes, given=forall(Replica, wanted), cycle=cycle)


def _step(action: str, c: int, p: int) -> tuple[str, dict[str, int]]:
    return action, {"c": c, "p": p}


def _make_pod(c: int, p: int) -> Steps:
    return _step("create", c, p), ("apply_creation", {"p": p})


crash = "stop", {"c": 0}
takeover = "start", {"c": 1}
request = _step("create", 0, 0)
first_pod = _make_pod(0, 0)
observed_pod = *first_pod, _step("observe", 0, 0)
scaled_down = *observed_pod, *_make_pod(0, 1), _step("observe", 0, 1), ("scale_down", {"x": 1}), "observe_spec"
first_deletion = *scaled_down, _step("delete_surplus", 0, 0)
second_deletion = _step("delete_surplus", 0, 1)
missed_pod = *first_pod, "evict", _step("observe_removal", 0, 0)
mistaken_pod = takeover, *_make_pod(1, 0), "evict", *_make_pod(0, 1), _step("observe", 0, 0), _step("observe_removal", 0, 0)
"""The former leader creates pod 1. It takes its successor's pod 0 for that, and observes its removal."""

# ---- what must be possible

replica_set.sometimes(
    "pod_is_replaced",
    "After a crash the next leader replaces a pod that was evicted.",
    _script(*first_pod, crash, takeover, "done", "evict", _step("observe_removal", 1, 0), *_make_pod(1, 1)),
    exists(Pod, is_active),
)
replica_set.sometimes(
    "surplus_is_deleted",
    "Two replicas become one, and one of two pods is deleted.",
    _script(*first_deletion, "apply_deletion", replicas=2),
    exists(Pod, removed) & exists(Pod, is_active),
)
replica_set.sometimes(
    "bound_is_reached",
    "Two leaders each create the only replica. One of them gets no response, and creates a third pod.",
    _script(takeover, *first_pod, *_make_pod(1, 1), _step("time_out", 0, 0), *_make_pod(0, 2), pods=3),
    (pods() == highest_replicas() * makers() + all_lapses()) & (answered_pods() == highest_replicas() * makers()),
    without=[ONE_WRITER],
)
replica_set.sometimes(
    "all_pods_are_deleted",
    "Two replicas become one. Two leaders each delete another pod, so that none is left.",
    _script(*first_deletion, takeover, _step("delete_surplus", 1, 1), "apply_deletion", "apply_deletion", replicas=2),
    ~exists(Pod, is_active),
    without=[ONE_WRITER],
)
replica_set.admits(
    "replicas_after_a_crash",
    "The leader crashes after it has requested a pod, and the next one finds that pod.",
    _script(request, crash, "apply_creation", takeover),
    "replicas_are_kept",
)

is_stuck = forall(Controller, lambda c: leads(c) & ~queued(c) & (expected(c) == 1)) & ~exists(Pod, is_used) & (replicas() == 1)
alone = {"pod": 2, "replica": 1, "controller": 1}
replica_set.admits(
    "replicas_after_a_resync",
    "The leader expects a pod that nobody has requested. That expires, and after the resync it creates one.",
    Script(("expire", "enqueue", *observed_pod), alone, given=is_stuck, cycle=("enqueue",)),
    "replicas_recover",
)

# ---- what must be impossible

replica_set.never(
    "needed_pod_is_deleted",
    "A new leader deletes the only pod that a ReplicaSet with one replica has ever had.",
    breaks="no_deletion_without_surplus",
    without=["delete_surplus.too_many_pods"],
    script=_script(*first_pod, takeover, _step("delete_surplus", 1, 0)),
)
replica_set.never(
    "late_deletion_of_needed_pod",
    "A leader has crashed. Its request removes the only pod that a ReplicaSet with one replica has ever had.",
    breaks="no_deletion_without_surplus",
    without=["delete_surplus.too_many_pods"],
    script=_script(*observed_pod, _step("delete_surplus", 0, 0), crash, "apply_deletion"),
)
replica_set.never(
    "one_leader_makes_two_pods",
    "Without any lapse, one leader creates two pods for one replica.",
    breaks="pods_are_bounded",
    forgets=["create.expected"],
    script=_script(*first_pod, *_make_pod(0, 1)),
)
replica_set.never(
    "expectations_never_expire",
    "The leader expects a pod that nobody has requested, and waits for it for ever, despite all resyncs.",
    breaks="replicas_recover",
    forgets=["expire.expected", "expire.lapses"],
    script=Script(("enqueue",), alone, given=is_stuck, cycle=(_step("expire", 0, 0), _step("expire", 0, 1), "enqueue")),
)
replica_set.never(
    "no_expectations",
    "A ReplicaSet with one replica creates a second pod before it has observed the first one.",
    breaks="no_surplus_pods",
    forgets=["create.expected"],
    script=_script(*first_pod, _step("create", 0, 1)),
)
replica_set.never(
    "deletion_is_not_expected",
    "A ReplicaSet is scaled from two pods to one, and deletes both before it has observed the first deletion.",
    breaks="only_surplus_is_deleted",
    forgets=["delete_surplus.expects_removal"],
    script=_script(*first_deletion, second_deletion, replicas=2),
)
replica_set.never(
    "pod_events_are_ignored",
    "The only pod is evicted. The informer delivers that, the key is not queued, and the pod is never replaced.",
    breaks="replicas_are_kept",
    forgets=["observe_removal.queued"],
    script=_script(*observed_pod, "done", "evict", "observe_removal"),
)
replica_set.never(
    "kruise_1785",
    "A list misses a pod that was created and removed. Its expectation never expires, so the pod is never replaced.",
    breaks="replicas_are_kept",
    forgets=["expire.expected", "expire.lapses"],
    script=_script(*missed_pod, cycle=(_step("expire", 0, 0), _step("expire", 0, 1))),
)
replica_set.never(
    "kubernetes_67662",
    "A creation times out and is not applied. The key is not queued again, so the pod is never created.",
    breaks="replicas_are_kept",
    forgets=["reject.queued"],
    script=_script(request, "done", "reject"),
)

# ---- what must be impossible, whatever has happened before

replica_set.never(
    "former_replicas_excuse_a_pod",
    "A ReplicaSet has once had two replicas, and now has one. Without any event, the leader creates two pods.",
    breaks="creations_follow_events",
    forgets=["create.expected"],
    script=_script(("scale_down", {"x": 1}), "observe_spec", *first_pod, _step("create", 0, 1), replicas=2),
)
replica_set.never(
    "former_pod_excuses_a_deletion",
    "The only pod was replaced long ago. The leader has observed that, and deletes the replacement.",
    breaks="deletions_follow_events",
    without=["delete_surplus.too_many_pods"],
    script=_script(*observed_pod, "evict", "observe_removal", *_make_pod(0, 1), _step("observe", 0, 1), second_deletion),
)
replica_set.never(
    "pending_creation_is_repeated",
    "The leader's caches are current, because its first creation is still in flight. It requests the only replica again.",
    breaks="creations_follow_events",
    without=["create.too_few_pods"],
    script=_script(request, _step("create", 0, 1)),
)
replica_set.never(
    "pending_deletion_is_repeated",
    "Two replicas become one. While the deletion of one pod is still in flight, the leader deletes the other one too.",
    breaks="deletions_follow_events",
    without=["delete_surplus.too_many_pods"],
    script=_script(*first_deletion, second_deletion, replicas=2),
)

# ---- what each hypothesis prevents

replica_set.never(
    "other_pod_meets_expectation",
    "A former leader takes a short-lived pod of its successor for its own, and creates a second one.",
    breaks="pods_per_leader",
    without=[OWN_CREATIONS],
    script=_script(*mistaken_pod, *_make_pod(0, 2), pods=3),
)
replica_set.needs(
    LISTS,
    "A stale list lacks the leader's pod, so it creates a second one.",
    breaks="pods_per_leader",
    script=_script(*observed_pod, _step("relist", 0, 0), *_make_pod(0, 1)),
)
replica_set.needs(
    EXPIRY_QUEUES,
    "A list misses a pod that was created and removed. Its expectation expires, but nothing starts another sync.",
    breaks="replicas_are_kept",
    script=_script(*missed_pod, "done", "expire"),
)

replica_set.mutant(
    "two_leaders",
    "A leader that was paused creates a pod concurrently with the new leader.",
    breaks="no_surplus_pods",
    without=["start.no_other_leader"],
    script=_script(takeover, *first_pod, _step("create", 1, 1)),
)
replica_set.mutant(
    "late_creation",
    "A creation of the former leader is applied after the next one has listed the pods.",
    breaks="no_surplus_pods",
    without=["start.no_late_write"],
    script=_script(request, crash, takeover, "apply_creation", _step("create", 1, 1)),
)
replica_set.needs(
    LISTS,
    "A new leader has no expectations, and its first list lacks the pod of its predecessor.",
    name="kubernetes_41675",
    breaks="no_surplus_pods",
    script=_script(*first_pod, crash, takeover, _step("relist", 1, 0), _step("create", 1, 1)),
)
replica_set.needs(
    LISTS,
    "The informer goes back in time, and no longer contains a pod that the controller has stopped to expect.",
    name="kubernetes_67998",
    breaks="no_surplus_pods",
    script=_script(*observed_pod, _step("relist", 0, 0), _step("create", 0, 1)),
)
replica_set.needs(
    LASTING,
    "The informer lags by more than five minutes, and the expectation expires.",
    name="kubernetes_129795",
    breaks="no_surplus_pods",
    script=_script(*first_pod, _step("expire", 0, 0), _step("create", 0, 1)),
)
replica_set.needs(
    KNOWN_OUTCOMES,
    "A pod is created, but the response is lost. The controller creates another one.",
    breaks="no_surplus_pods",
    script=_script(*first_pod, _step("time_out", 0, 0), _step("create", 0, 1)),
)

replica_set.needs(
    ONE_WRITER,
    "Two replicas become one, and two leaders each delete another pod.",
    breaks="only_surplus_is_deleted",
    script=_script(*first_deletion, takeover, _step("delete_surplus", 1, 1), replicas=2),
)
replica_set.needs(
    LISTS,
    "The informer delivers a removed pod again. The controller counts it, and deletes the one that is needed.",
    name="stale_list_deletes",
    breaks="only_surplus_is_deleted",
    script=_script(*first_deletion, "apply_deletion", "observe_removal", _step("relist", 0, 0), second_deletion, replicas=2),
)
replica_set.needs(
    LASTING,
    "The expectation of a deletion expires. The controller counts that pod again, and deletes the other one.",
    breaks="only_surplus_is_deleted",
    script=_script(*first_deletion, _step("expire", 0, 0), second_deletion, replicas=2),
)
replica_set.needs(
    KNOWN_OUTCOMES,
    "A deletion times out. The controller counts that pod again, and deletes the other one.",
    breaks="only_surplus_is_deleted",
    script=_script(*first_deletion, _step("time_out", 0, 0), second_deletion, replicas=2),
)
