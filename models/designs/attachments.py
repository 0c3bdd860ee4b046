"""The attach-detach controller attaches a volume to the node of its pod, and detaches it (pkg/controller/volume/attachdetach).

This design is about a cluster with one CSI volume, which each pod uses. Do not check the log of another cluster with it: it would
report the detachment of one volume from a node that uses a second. A design cannot tell volumes apart, since a Node lists them
under names that are composed of two fields of the PersistentVolume. `kubeproof check` without `--spec` has a rule for any log,
`mounted_volumes_stay_attached`.

A design has no clock, so this one omits the six minutes for which the controller waits for a node that is not ready. Nor has it
the controller's memory, by which a volume gets only one node.
"""

from kubeproof.models.typed_store import Design, Name

design = Design("attachments", sender="system:serviceaccount:kube-system:attachdetach-controller")
Phase = design.value("Phase", "Pending", "Running", "Succeeded", "Failed")

Node = design.kind("Node", users=["create", "delete"], resource="nodes")
Node.field("ready", bool, "status.conditions[type=Ready].status", users=["create", "update"])
Node.field("out_of_service", bool, "spec.taints[key=node.kubernetes.io/out-of-service].effect", users=["create", "update"])
Node.field("in_use", bool, "status.volumesInUse", users=["create", "update"])

Pod = design.kind("Pod", users=["delete"], resource="pods")
Pod.field("node", Name, "spec.nodeName")
Pod.field("phase", Phase, "status.phase")

Attachment = design.kind("Attachment", users=[], resource="volumeattachments.storage.k8s.io")
Attachment.field("node", Name, "spec.nodeName")
Attachment.field("attached", bool, "status.attached")


def runs(pod):
    return pod.phase.is_in("Pending", "Running")


@design.user
def start(do):
    """A pod is put on a node that exists."""
    do.create(Pod, name=do.any(Name), node=do.get(Node).name, phase="Pending")


@design.user
def progress(do):
    """The kubelet reports the phase of a pod, until that has ended."""
    do.update(do.get(Pod, where=runs), phase=do.any(Phase))


@design.user
def confirm(do):
    """The CSI driver has attached the volume."""
    do.update(do.get(Attachment), attached=True)


def is_active(pod):
    return runs(pod) & ~pod.deleting


def is_in_use(node):
    return node.in_use & node.ready & ~node.out_of_service


@design.controller(polls=True)
def attach(do):
    """Attach the volume to the node of a pod, even if that Node was deleted meanwhile."""
    pod = do.get(Pod, where=runs)
    do.missing(Attachment, node=pod.node)
    do.create(Attachment, name=do.any(Name), node=pod.node)


@design.controller(polls=True)
def detach(do):
    """Detach it when the pod has ended or is deleted, unless a healthy node still reports it as in use."""
    name = do.any(Name)  # After a failed creation, the controller deletes an attachment that it has never observed.
    node = do.any(Name)
    do.missing(Attachment, name=name, where=lambda attachment: attachment.node != node)
    do.missing(Pod, node=node, where=is_active)
    do.missing(Node, name=node, where=is_in_use)
    do.delete(Attachment.named(name))


@design.on_create
def attached_only_for_a_pod(attachment: Attachment):
    """A volume is attached only to a node to which a pod was bound."""
    return Pod.past.exists(node=attachment.node)


@design.hazard(
    when=["stale-cache"],
    cause="The controller reads the node before it deletes the VolumeAttachment, and that request has no precondition.",
    advice="Expect a pod that returns to its node immediately to wait for a second attachment.",
)
@design.on_delete
def volume_in_use_stays(attachment: Attachment):
    """A volume is not detached from a healthy node that reports it as in use."""
    return ~Node.exists(name=attachment.node, where=is_in_use)


@design.goal(proven=False)
def pod_gets_its_volume(pod: Pod):
    """The volume is attached to the node of its pod, unless another node has it."""
    return (Node.exists(name=pod.node) & is_active(pod)) >> Attachment.exists()


@design.hazard(
    when=["restart", "stale-cache"],
    cause="After a restart or a timeout, a volume that the Node does not list as attached counts as mounted until that changes.",
    advice="If an unused volume stays attached, change the Node, for example by an annotation.",
)
@design.goal(proven=False)
def unused_volume_is_detached(attachment: Attachment):
    """The volume stays attached only for a pod, or while a node that is in service reports it as in use."""
    is_needed = Pod.exists(node=attachment.node) | Node.exists(name=attachment.node, in_use=True, out_of_service=False)
    return (attachment.attached & Node.exists(name=attachment.node)) >> is_needed
