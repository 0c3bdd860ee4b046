"""The fields that decide where a pod is bound, and to which volume a claim (rows.py)."""

from kubeproof.models import conditional_binding, scheduling, volume_binding
from kubeproof.models.hypotheses import FINAL_PHASES, FIXED_LABELS, FIXED_RESOURCES, NAMESPACES_CACHED, SCHEDULED_PODS
from kubeproof.models.scope.rows import DELAYS_REMOVAL, MODELLED, NODE, OTHERS_DELETE, POD, REPORT, UNREAD, Irrelevant, Row, Table

NARROWS = Irrelevant("It can only keep a pod from a node, or choose among those that the specification allows.")
PREEMPTS = Irrelevant("It only orders the pods, and decides which are preempted; any pod may be deleted at any time.")

REQUESTS = "spec: resources overhead runtimeClassName spec.containers: resources spec.initContainers: resources restartPolicy"
RESIZED = (
    "spec: resources spec.containers: resources spec.initContainers: resources"
    " status: resize resources allocatedResources containerStatuses initContainerStatuses"
)
PORTS = "spec: hostNetwork spec.containers: ports spec.initContainers: ports restartPolicy"
SELECTION = "spec: nodeSelector tolerations spec.affinity: nodeAffinity"
ANTI_AFFINITY = "metadata: labels namespace spec.affinity: podAntiAffinity"
OTHER_FILTERS = (
    "spec: topologySpreadConstraints schedulingGates schedulingGroup resourceClaims volumes spec.affinity: podAffinity"
)
PRIORITY = "spec: priority priorityClassName preemptionPolicy status: nominatedNodeName"
OCCUPIES = "spec: nodeName status: phase"

BOUND_POD: dict[Row, str] = {
    SCHEDULED_PODS: "spec: nodeName schedulerName",
    FINAL_PHASES: "status: phase",
    PREEMPTS: PRIORITY,
    DELAYS_REMOVAL: "metadata: deletionTimestamp finalizers",
    UNREAD: "metadata: annotations spec.containers: restartPolicy",
}
"""What each specification of the scheduler says of a pod."""
RESOURCES_OF_POD: dict[Row, str] = {
    **BOUND_POD,
    MODELLED: f"{OCCUPIES} {REQUESTS}",
    FIXED_RESOURCES: RESIZED,
    NARROWS: f"{SELECTION} {OTHER_FILTERS} spec: hostNetwork spec.containers: ports spec.initContainers: ports"
    " spec.affinity: podAntiAffinity",
}
RESOURCES_OF_NODE: dict[Row, str] = {
    MODELLED: "status: allocatable",
    FIXED_RESOURCES: "status: allocatable",
    NARROWS: "metadata: labels annotations spec: unschedulable taints status: images declaredFeatures",
    OTHERS_DELETE: "metadata: ownerReferences finalizers deletionTimestamp",
}
NAMESPACE: dict[Row, str] = {
    MODELLED: "metadata: labels",
    FIXED_LABELS: "metadata: labels",
    NAMESPACES_CACHED: "metadata: labels",
    UNREAD: "metadata: annotations ownerReferences finalizers deletionTimestamp spec: finalizers status: phase conditions",
}

TABLES: dict[str, Table] = {
    "scheduling": {
        POD: {
            **BOUND_POD,
            MODELLED: f"{OCCUPIES} {REQUESTS} {SELECTION} {ANTI_AFFINITY}",
            FIXED_RESOURCES: RESIZED,
            FIXED_LABELS: "metadata: labels",
            scheduling.UNCONSTRAINED: (
                f"{SELECTION} {OTHER_FILTERS} spec: schedulerName hostNetwork spec.containers: ports spec.initContainers: ports"
                " status: nominatedNodeName metadata: deletionTimestamp"
            ),
            OTHERS_DELETE: "metadata: ownerReferences",
        },
        NODE: {
            MODELLED: "metadata: name labels spec: unschedulable taints status: allocatable",
            FIXED_RESOURCES: "status: allocatable",
            FIXED_LABELS: "metadata: labels",
            scheduling.UNCONSTRAINED: "metadata: labels spec: unschedulable taints status: declaredFeatures",
            NARROWS: "metadata: annotations status: images",
            OTHERS_DELETE: "metadata: ownerReferences finalizers deletionTimestamp",
        },
        "core.v1.Namespace": NAMESPACE,
    },
    "filters": {
        POD: {
            **BOUND_POD,
            MODELLED: f"{OCCUPIES} {SELECTION} {PORTS} {ANTI_AFFINITY} spec: runtimeClassName",
            FIXED_LABELS: "metadata: labels",
            NARROWS: f"{OTHER_FILTERS} spec: resources overhead spec.containers: resources spec.initContainers: resources",
            OTHERS_DELETE: "metadata: ownerReferences",
        },
        NODE: {
            MODELLED: "metadata: name labels spec: unschedulable taints",
            FIXED_LABELS: "metadata: labels",
            NARROWS: "metadata: annotations status: allocatable images declaredFeatures",
            OTHERS_DELETE: "metadata: ownerReferences finalizers deletionTimestamp",
        },
        "core.v1.Namespace": NAMESPACE,
    },
    "conditional_binding": {
        POD: {
            **{row: words for row, words in RESOURCES_OF_POD.items() if row is not SCHEDULED_PODS},
            conditional_binding.VERSIONED: "spec: nodeName schedulerName",
            OTHERS_DELETE: "metadata: labels ownerReferences",
        },
        NODE: RESOURCES_OF_NODE,
    },
    "volume_binding": {
        "core.v1.PersistentVolume": {
            MODELLED: (
                "metadata: labels spec: capacity accessModes volumeMode storageClassName volumeAttributesClassName claimRef"
                " status: phase"
            ),
            volume_binding.BINDERS: "metadata: annotations spec: claimRef status: phase",
            volume_binding.NO_RECYCLING: "spec: persistentVolumeReclaimPolicy",
            volume_binding.PROVISIONED_WINS: "metadata: annotations spec: persistentVolumeReclaimPolicy",
            volume_binding.VOLUMES_STAY: "metadata: name deletionTimestamp ownerReferences finalizers",
            volume_binding.FIXED_STORAGE: (
                "metadata: labels annotations spec: capacity accessModes storageClassName volumeAttributesClassName"
            ),
            Irrelevant("It can only keep a claim from the volume."): "spec: nodeAffinity",
            Irrelevant(
                "It says where the data is. The claims are about PersistentVolume objects, and two may share their data."
            ): (
                "spec: csi local hostPath nfs iscsi fc flexVolume gcePersistentDisk awsElasticBlockStore azureFile azureDisk"
                " glusterfs rbd cinder cephfs flocker vsphereVolume quobyte photonPersistentDisk portworxVolume scaleIO storageos"
                " mountOptions"
            ),
            REPORT: "status: message reason lastPhaseTransitionTime",
        },
        "core.v1.PersistentVolumeClaim": {
            MODELLED: "spec: accessModes selector resources volumeName storageClassName volumeMode volumeAttributesClassName",
            volume_binding.BINDERS: "metadata: annotations status: phase",
            volume_binding.FIXED_STORAGE: "spec: resources volumeAttributesClassName",
            Irrelevant("It only tells a provisioner what to write into a new volume."): "spec: dataSource dataSourceRef",
            OTHERS_DELETE: "metadata: ownerReferences",
            DELAYS_REMOVAL: "metadata: deletionTimestamp finalizers",
            UNREAD: "metadata: labels",
            REPORT: (
                "status: accessModes capacity conditions allocatedResources allocatedResourceStatuses"
                " currentVolumeAttributesClassName modifyVolumeStatus"
            ),
        },
    },
}
