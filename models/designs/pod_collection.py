"""The pod garbage collector removes the pods for which no kubelet will do that (pkg/controller/podgc).

A design has no clock and no numbers, so this one omits the quarantine of a missing node, and how many ended pods may stay.
"""

from kubeproof.models.typed_store import Design, Name

design = Design("pod_collection", sender="system:serviceaccount:kube-system:pod-garbage-collector")
Phase = design.value("Phase", "Pending", "Running", "Succeeded", "Failed")

Node = design.kind("Node", users=["create", "delete"], resource="nodes")
Node.field("ready", bool, "status.conditions[type=Ready].status", users=["create", "update"])
Node.field("out_of_service", bool, "spec.taints[key=node.kubernetes.io/out-of-service].effect", users=["create", "update"])

Pod = design.kind("Pod", users=["create", "delete"], resource="pods")
Pod.field("node", Name, "spec.nodeName", users=["create"])
Pod.field("phase", Phase, "status.phase", users=["create", "update"], required=True)
Pod.finalizer("held", "example.com/hold", users=["create", "update"])  # It stands for those of other controllers.


@design.user
def bind(do):
    """The scheduler gives a pod its node, which the API server allows only once, and not for a deleted pod."""
    do.update(do.get(Pod, node=None, deleting=False), node=do.any(Name))


def has_ended(pod):
    return pod.phase.is_in("Succeeded", "Failed")


def fail(do, pod):
    do.require(~has_ended(pod))
    do.patch(pod, precondition="uid", phase="Failed")


@design.controller(polls=True)
def fail_orphan(do):
    """Mark a pod as failed if the API server confirms that its node is gone."""
    pod = do.get(Pod, where=lambda pod: pod.node.is_set)
    do.missing(Node, name=pod.node, live=True)
    fail(do, pod)


@design.controller(polls=True)
def fail_unbound(do):
    """Mark a deleted pod as failed if it has no node."""
    fail(do, do.get(Pod, deleting=True, node=None))


@design.controller(polls=True)
def fail_fenced(do):
    """Mark a deleted pod as failed if its node is out of service."""
    pod = do.get(Pod, deleting=True)
    do.get(Node, name=pod.node, ready=False, out_of_service=True)
    fail(do, pod)


@design.controller(polls=True)
def remove(do):
    """Remove a pod that has ended, in one of these cases or because too many have."""
    do.delete(do.get(Pod, where=has_ended), force=True)


@design.on_update
def waiting_pod_does_not_fail(old: Pod, new: Pod):
    """A pod that waits for a node is not marked as failed."""
    return (new.phase == "Failed") >> (old.node.is_set | old.deleting)


@design.hazard(
    when=["stale-cache"],
    cause="The collector deletes a pod by its name, without a UID, so the request can hit the next pod of that name.",
    advice="Leave the pods of a deleted node to the collector, and do not also delete them by force.",
)
@design.on_delete
def only_ended_pod_is_removed(pod: Pod):
    """A pod is removed by force only after it has ended, or was marked as failed."""
    return Pod.past.exists(uid=pod.uid, where=has_ended)


@design.goal
def orphan_is_removed(pod: Pod):
    """No pod without a finalizer stays on a node that is gone."""
    return (pod.node.is_set & ~pod.held) >> Node.exists(name=pod.node)


@design.goal
def fenced_pod_is_removed(pod: Pod):
    """No deleted pod without a finalizer stays on a node that is out of service."""
    return (pod.deleting & ~pod.held) >> ~Node.exists(name=pod.node, ready=False, out_of_service=True)


@design.goal
def unbound_pod_ends(pod: Pod):
    """A deleted pod that has no node ends, so that its Job can count it."""
    return (pod.deleting & ~pod.node.is_set) >> has_ended(pod)
