"""What all kinds have in common: objects are created once, change only where they differ, and go."""

import pytest

from kubeproof.impl.apiserver.custom.definition import CUSTOM_RESOURCE_DEFINITION
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.registry.pod_binding import BINDING
from kubeproof.impl.apiserver.registry.reviews import REVIEWS
from tests.impl.apiserver.client import Client
from tests.impl.apiserver.registry.test_certificate_signing_request import SPEC as SIGNING_REQUEST

POD = {"containers": [{"name": "a", "image": "a"}]}
TEMPLATE = {"metadata": {"labels": {"app": "web"}}, "spec": POD}
WORKLOAD = {"spec": {"selector": {"matchLabels": {"app": "web"}}, "template": TEMPLATE}}
JOB = {"template": {"spec": POD | {"restartPolicy": "Never"}}}
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
BACKEND = {"defaultBackend": {"service": {"name": "web", "port": {"number": 80}}}}
NEW_EVENT = {
    "regarding": {"namespace": "default"},
    "type": "Normal",
    "reason": "Made",
    "action": "Make",
    "eventTime": "2026-01-01T00:00:00.000000Z",
    "reportingController": "example.com/x",
    "reportingInstance": "x",
}
ROLE = {"roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "a"}}
TARGET = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
DEVICES = {"driver": "a", "allNodes": True, "pool": {"name": "a", "resourceSliceCount": 1}}
MATCH = {"resourceRules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]}
MUTATION = {"patchType": "JSONPatch", "jsonPatch": {"expression": "[JSONPatch{}]"}}
NAMES = {"APIService": "v1.example.com", "IPAddress": "10.0.0.1"}
LEAST = {
    "APIService": {"spec": {"group": "example.com", "version": "v1", "groupPriorityMinimum": 1, "versionPriority": 1}},
    "CSIStorageCapacity": {"storageClassName": "a"},
    "CertificateSigningRequest": {"spec": SIGNING_REQUEST},
    "ClusterRoleBinding": ROLE,
    "ControllerRevision": {"data": {"a": 1}, "revision": 1},
    "CronJob": {"spec": {"schedule": "@daily", "jobTemplate": {"spec": JOB}}},
    "DaemonSet": WORKLOAD,
    "Deployment": WORKLOAD,
    "EndpointSlice": {"addressType": "IPv4"},
    "Event": {"involvedObject": {"namespace": "default"}},
    "FlowSchema": {"spec": {"priorityLevelConfiguration": {"name": "a"}}},
    "HorizontalPodAutoscaler": {"spec": {"scaleTargetRef": TARGET, "maxReplicas": 1}},
    "IPAddress": {"spec": {"parentRef": {"resource": "services", "name": "a"}}},
    "Ingress": {"spec": BACKEND},
    "IngressClass": {"spec": {"controller": "example.com/x"}},
    "Job": {"spec": JOB},
    "MutatingAdmissionPolicy": {"spec": {"matchConstraints": MATCH, "mutations": [MUTATION], "reinvocationPolicy": "Never"}},
    "MutatingAdmissionPolicyBinding": {"spec": {"policyName": "a"}},
    "PersistentVolume": {"spec": {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/a"}}},
    "PersistentVolumeClaim": {"spec": CLAIM},
    "Pod": {"spec": POD},
    "PodTemplate": {"template": TEMPLATE},
    "PriorityLevelConfiguration": {"spec": {"type": "Limited", "limited": {"limitResponse": {"type": "Reject"}}}},
    "ReplicaSet": WORKLOAD,
    "ReplicationController": {"spec": {"template": TEMPLATE}},
    "ResourceSlice": {"spec": DEVICES},
    "RoleBinding": ROLE,
    "RuntimeClass": {"handler": "a"},
    "Service": {"spec": {"ports": [{"port": 80}]}},
    "ServiceCIDR": {"spec": {"cidrs": ["10.1.0.0/24"]}},
    "StatefulSet": WORKLOAD,
    "StorageClass": {"provisioner": "example.com/disk"},
    "ValidatingAdmissionPolicy": {"spec": {"matchConstraints": MATCH, "validations": [{"expression": "true"}]}},
    "ValidatingAdmissionPolicyBinding": {"spec": {"policyName": "a", "validationActions": ["Deny"]}},
    "VolumeAttachment": {"spec": {"attacher": "a", "nodeName": "a", "source": {"persistentVolumeName": "a"}}},
    "VolumeAttributesClass": {"driverName": "a", "parameters": {"a": "b"}},
}
"""What an object of the kind must have."""


KINDS_WITH_OBJECTS = [kind for kind in KINDS if kind not in (*REVIEWS, BINDING, CUSTOM_RESOURCE_DEFINITION)]


@pytest.mark.parametrize("kind", KINDS_WITH_OBJECTS, ids=lambda kind: kind.resource)
def test_life(kind):
    client = Client()
    client.create("default", "/api/v1/namespaces/default/serviceaccounts")
    folder = "namespaces/default/" if kind.namespaced else ""
    path = f"/{'apis' if kind.group else 'api'}/{kind.api_version}/{folder}{kind.plural}"
    least = NEW_EVENT if kind.api_version == "events.k8s.io/v1" else LEAST.get(kind.name, {})
    name = NAMES.get(kind.name, "one")
    created = client.create(name, path, **least)
    url = f"{path}/{name}"
    assert client.get(url) == created
    assert client.send("POST", path, {"metadata": {"name": name}} | least)[0] == 409
    created = client.send("PUT", url, created)[1]  # the first update of some kinds is written though it changes nothing
    assert client.send("PUT", url, created) == (200, created)

    patch = {"metadata": {"annotations": {"a": "b"}}}
    changed = client.patch(url, patch)
    assert changed["metadata"]["resourceVersion"] != created["metadata"]["resourceVersion"]
    assert client.patch(url, patch) == changed
    assert client.send("PUT", url, created)[0] == 409

    code, answer = client.send("DELETE", f"{url}?propagationPolicy=Background")
    assert code == 200
    assert (answer["kind"] == kind.name) == kind.strategy.returns_deleted
