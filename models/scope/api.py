"""The fields of any object and of a deletion, and those of quotas, addresses and namespaces."""

from kubeproof.models import admission, api
from kubeproof.models.scope.rows import DELAYS_REMOVAL, MODELLED, OTHERS_DELETE, REPORT, SERVICE, UNREAD, Irrelevant, Row, Table

OBJECT_META = "meta.v1.ObjectMeta"
DELETE_OPTIONS = "meta.v1.DeleteOptions"

ENVELOPE = Irrelevant("It only names the type of the request.")
CONTENT = Irrelevant("It is part of the object's content, and the model allows any content.")
NO_WRITE = Irrelevant("A dry run sends no transaction, so it is no write.")
NEW_NAME = Irrelevant("Each attempt with a generated name is a creation of its own.")

_OF_OBJECTS: dict[Row, str] = {
    MODELLED: "name namespace uid resourceVersion finalizers",
    NEW_NAME: "generateName",
    OTHERS_DELETE: "ownerReferences",
    DELAYS_REMOVAL: "deletionGracePeriodSeconds",
    CONTENT: "labels annotations generation selfLink creationTimestamp managedFields",
}
_OF_DELETIONS: dict[Row, str] = {
    ENVELOPE: "kind apiVersion",
    DELAYS_REMOVAL: "gracePeriodSeconds",
    NO_WRITE: "dryRun",
    api.NO_UNSAFE_DELETION: "ignoreStoreReadErrorWithClusterBreakingPotential",
}
_REMOVAL = "metadata: finalizers deletionTimestamp"

TABLES: dict[str, Table] = {
    "end_to_end": {
        OBJECT_META: {**_OF_OBJECTS, MODELLED: f"{_OF_OBJECTS[MODELLED]} deletionTimestamp"},
        DELETE_OPTIONS: {
            **_OF_DELETIONS,
            MODELLED: "propagationPolicy orphanDependents preconditions: resourceVersion",
            Irrelevant("It only makes more requests fail."): "preconditions: uid",
        },
    },
    "api": {
        OBJECT_META: {**_OF_OBJECTS, DELAYS_REMOVAL: "deletionTimestamp deletionGracePeriodSeconds"},
        DELETE_OPTIONS: {
            **_OF_DELETIONS,
            MODELLED: "preconditions",
            Irrelevant("It only sets the finalizers of the garbage collector."): "propagationPolicy orphanDependents",
        },
    },
    "admission": {
        "core.v1.ResourceQuota": {
            MODELLED: "spec: hard scopes scopeSelector status: hard used",
            admission.QUOTA_FIRST: "spec: hard status: hard",
            admission.OWN_RECORDS: "status: hard used",
            DELAYS_REMOVAL: _REMOVAL,
            OTHERS_DELETE: "metadata: ownerReferences",
            UNREAD: "metadata: labels annotations",
        },
        "core.v1.Namespace": {
            MODELLED: "metadata: deletionTimestamp status: phase",
            admission.NOT_FORCED: "spec: finalizers",
            DELAYS_REMOVAL: "metadata: finalizers",
            OTHERS_DELETE: "metadata: ownerReferences",
            UNREAD: "metadata: labels annotations",
            REPORT: "status: conditions",
        },
        SERVICE: {
            MODELLED: (
                "spec: type clusterIP clusterIPs ipFamilies ipFamilyPolicy ports healthCheckNodePort"
                " allocateLoadBalancerNodePorts"
            ),
            Irrelevant("No API server reserves it, and Services may share it."): "spec: externalIPs loadBalancerIP",
            DELAYS_REMOVAL: _REMOVAL,
            OTHERS_DELETE: "metadata: ownerReferences",
            UNREAD: "metadata: labels annotations",
        },
        "networking.v1.IPAddress": {
            MODELLED: "metadata: name spec: parentRef",
            admission.OWN_RECORDS: f"{_REMOVAL} ownerReferences labels",
            UNREAD: "metadata: annotations",
        },
    },
}
