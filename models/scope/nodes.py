"""The fields for the specifications of nodes, kubelets and the cloud (rows.py)."""

from kubeproof.models import cloud, kubelets, load_balancers, nodes, routes, taint_eviction
from kubeproof.models.scope.rows import DELAYS_REMOVAL, MODELLED, NODE, OTHERS_DELETE, POD, SERVICE, UNREAD, Irrelevant, Table

LIFETIME = "metadata: ownerReferences finalizers deletionTimestamp"

TABLES: dict[str, Table] = {
    "nodes": {
        NODE: {
            MODELLED: "status: conditions",
            Irrelevant("It follows from the condition Ready, which the specification taint_eviction describes."): "spec: taints",
            OTHERS_DELETE: LIFETIME,
            UNREAD: "metadata: labels annotations",
        },
        "coordination.v1.Lease": {
            MODELLED: "metadata: name namespace spec: renewTime",
            nodes.LATER_RENEWALS: "spec: renewTime",
            OTHERS_DELETE: LIFETIME,
            UNREAD: (
                "metadata: labels annotations spec: holderIdentity leaseDurationSeconds acquireTime leaseTransitions strategy"
                " preferredHolder"
            ),
        },
    },
    "taint_eviction": {
        NODE: {
            MODELLED: "metadata: labels spec: taints status: conditions",
            taint_eviction.COUNTED: "metadata: labels",
            taint_eviction.TOLERATIONS: "spec: taints",
            taint_eviction.NODES_STAY: LIFETIME,
            UNREAD: "metadata: annotations",
        },
        POD: {
            MODELLED: "metadata: deletionTimestamp spec: nodeName tolerations",
            taint_eviction.TOLERATIONS: "spec: tolerations",
            taint_eviction.ONE_TOLERATION: "spec: tolerations",
            DELAYS_REMOVAL: "metadata: finalizers",
            UNREAD: "metadata: labels annotations ownerReferences status: phase",
        },
    },
    "kubelets": {
        POD: {
            MODELLED: "metadata: name namespace deletionTimestamp spec: nodeName",
            kubelets.FORCE: "metadata: deletionGracePeriodSeconds spec: terminationGracePeriodSeconds",
            kubelets.PHASES: "status: phase",
            kubelets.NODE_NAMES: "spec: nodeName",
            kubelets.NO_MIRRORS: "metadata: annotations",
            DELAYS_REMOVAL: "metadata: finalizers",
            OTHERS_DELETE: "metadata: labels ownerReferences",
        },
    },
    "cloud": {
        SERVICE: {
            MODELLED: "metadata: finalizers deletionTimestamp",
            cloud.FINALIZER_STAYS: "metadata: finalizers",
            Irrelevant("It only decides whether the controller requests a load balancer or deletes it, as it may at any time."): (
                "spec: type loadBalancerClass"
            ),
            OTHERS_DELETE: "metadata: ownerReferences",
            UNREAD: "metadata: labels annotations",
        },
        NODE: {
            MODELLED: "spec: podCIDR podCIDRs providerID",
            cloud.ALLOCATED: "spec: podCIDR podCIDRs",
            cloud.PROVIDER_IDS: "metadata: name spec: providerID",
            cloud.BY_UID: "metadata: name",
            Irrelevant("It only decides whether the controller asks the cloud."): "status: conditions",
            OTHERS_DELETE: LIFETIME,
            UNREAD: "metadata: labels annotations",
        },
    },
    "load_balancers": {
        SERVICE: {
            MODELLED: "metadata: deletionTimestamp spec: type loadBalancerClass",
            load_balancers.KEPT: "metadata: finalizers",
            load_balancers.PROVIDED: "metadata: annotations",
            OTHERS_DELETE: "metadata: ownerReferences",
            UNREAD: "metadata: labels",
        },
        NODE: {
            MODELLED: "metadata: name labels deletionTimestamp spec: taints providerID",
            load_balancers.HANDLED: "metadata: deletionTimestamp spec: taints",
            OTHERS_DELETE: "metadata: ownerReferences finalizers",
            UNREAD: "metadata: annotations",
        },
    },
    "routes": {
        NODE: {
            MODELLED: "metadata: name spec: podCIDR podCIDRs status: conditions",
            routes.TARGETS: "status: addresses",
            routes.CONDITIONS: "status: conditions",
            OTHERS_DELETE: LIFETIME,
            UNREAD: "metadata: uid labels annotations",
        },
    },
}
