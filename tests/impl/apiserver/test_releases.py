"""What the API server accepts, rejects and drops in each release."""

import json
from functools import partial
from random import Random

import pytest

from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import DEPLOYMENTS, JOBS, PODS
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.release import Behaviour, Release
from tests.impl.experiments import Experiments

WEB = {"app": "web"}
CONTAINERS = {"containers": [{"name": "main", "image": "app"}]}
WORKLOAD = {"selector": {"matchLabels": WEB}, "template": {"metadata": {"labels": WEB}, "spec": CONTAINERS}}
EXPERIMENTS = Experiments()
experiment = EXPERIMENTS.add

AUTOSCALERS = requests.Resource("/apis/autoscaling/v2", "horizontalpodautoscalers")
AUTOSCALER = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "maxReplicas": 2}
NETWORKING = "/apis/networking.k8s.io/v1"
PORTS = {"ports": [{"port": 80}]}
RULE = {"action": "Restart", "exitCodes": {"operator": "In", "values": [1]}}


class Server:
    """An API server without controllers."""

    def __init__(self, release):
        self.send = Alone(lambda: "2026-01-01T00:00:00Z", Random(0), settings=Settings(release=release)).handle
        self.send(requests.create(requests.SERVICE_ACCOUNTS.path("default"), {"metadata": {"name": "default"}}))

    def create(self, resource, spec, name="web", namespace="default"):
        self.path = resource.path(namespace, name)
        return self.send(requests.create(resource.path(namespace), {"metadata": {"name": name}, "spec": spec}))

    def patch(self, subresource="", **fields):
        """Change the object that was created last."""
        return self.send(requests.merge(self.path + subresource, fields))


def make_containers(name="main", **fields):
    return [{"name": name, "image": "app", **fields}]


def create_pod(release, **spec):
    return Server(release).create(PODS, CONTAINERS | spec)


@experiment(Behaviour.CONTAINER_RESTART_RULES, having=("Always", "Always", [RULE]), lacking=("Always", None, None))
def give_containers_restart_policies(release):
    containers = make_containers(restartPolicy="Always", restartPolicyRules=[RULE])
    spec = create_pod(release, containers=containers, initContainers=make_containers("side", restartPolicy="Always")).body["spec"]
    [main] = spec["containers"]
    return spec["initContainers"][0]["restartPolicy"], main.get("restartPolicy"), main.get("restartPolicyRules")


@experiment(Behaviour.ENV_FILES, having=201, lacking=422)
def read_a_variable_from_a_file(release):
    variable = {"name": "A", "valueFrom": {"fileKeyRef": {"volumeName": "data", "path": "env", "key": "A"}}}
    return create_pod(release, containers=make_containers(env=[variable]), volumes=[{"name": "data", "emptyDir": {}}]).code


@experiment(Behaviour.HOSTNAME_OVERRIDE, having="other", lacking=None)
def override_a_hostname(release):
    return create_pod(release, hostnameOverride="other").body["spec"].get("hostnameOverride")


@experiment(Behaviour.IMAGE_VOLUMES, having=2, lacking=0)
def mount_an_image(release):
    containers = make_containers(volumeMounts=[{"name": "model", "mountPath": "/data"}])
    pod = create_pod(release, containers=containers, volumes=[{"name": "model", "image": {"reference": "data"}}]).body
    return json.dumps(pod["spec"]).count("model")


@experiment(Behaviour.TEMPLATE_IMAGE_REFERENCE_REQUIRED, having=422, lacking=201)
def omit_the_reference_of_an_image(release):
    template = WORKLOAD["template"] | {"spec": CONTAINERS | {"volumes": [{"name": "model", "image": {}}]}}
    return Server(release).create(DEPLOYMENTS, WORKLOAD | {"template": template}).code


@experiment(Behaviour.RESTART_ALL_CONTAINERS, having=[201, 201], lacking=[422, 422])
def use_the_later_restart_rules(release):
    main = make_containers(restartPolicy="Never", restartPolicyRules=[RULE | {"action": "RestartAllContainers"}])
    sidecars = make_containers("side", restartPolicy="Always", restartPolicyRules=[RULE])
    return [create_pod(release, containers=main).code, create_pod(release, initContainers=sidecars).code]


@experiment(Behaviour.INIT_RESIZE_RESTART_REJECTED, having=422, lacking=201)
def give_an_init_container_a_resize_policy(release):
    policy = {"resourceName": "cpu", "restartPolicy": "RestartContainer"}
    return create_pod(release, initContainers=make_containers("init", resizePolicy=[policy])).code


@experiment(Behaviour.POD_LEVEL_RESIZE, having=200, lacking=422)
def resize_a_whole_pod(release):
    server = Server(release)
    server.create(PODS, CONTAINERS | {"resources": {"requests": {"cpu": "1"}}})
    return server.patch("/resize", spec={"resources": {"requests": {"cpu": "2"}}}).code


@pytest.mark.parametrize(("release", "is_stored"), [(Release.V1_35, False), (Release.V1_36, True)])
def test_a_pod_gets_resources_as_a_whole_only_where_these_can_be_resized(release, is_stored):
    server = Server(release)
    resources = {"requests": {"cpu": "1"}}
    server.create(PODS, {"containers": make_containers(resources=resources)})
    server.patch("/resize", spec={"resources": resources})
    pod = server.patch("/status", status={"resources": resources}).body
    assert ("resources" in pod["spec"], "resources" in pod["status"]) == (is_stored, is_stored)


@experiment(Behaviour.POD_CHANGES_CHECKED_WITH_NODE, having=403, lacking=200)
def resize_a_pod_on_a_missing_node(release):
    server = Server(release)
    server.create(PODS, {"nodeName": "missing", "containers": make_containers(resources={"requests": {"cpu": "1"}})})
    return server.patch("/resize", spec={"containers": make_containers(resources={"requests": {"cpu": "2"}})}).code


@experiment(Behaviour.DEVICES_IN_POD_STATUS, having=True, lacking=False)
def report_the_health_of_a_device(release):
    server = Server(release)
    server.create(PODS, {"containers": make_containers(resources={"limits": {"example.com/gpu": "1"}})})
    reported = {"name": "main", "allocatedResourcesStatus": [{"name": "example.com/gpu"}]}
    [stored] = server.patch("/status", status={"containerStatuses": [reported]}).body["status"]["containerStatuses"]
    return "allocatedResourcesStatus" in stored


@experiment(Behaviour.USER_NAMESPACE_OF_NODE_STORED, having=True, lacking=None)
def report_a_user_namespace(release):
    server = Server(release)
    server.create(requests.NODES, {}, namespace="")
    node = server.patch("/status", status={"nodeInfo": {"runningInUserNamespace": True}}).body
    return node["status"]["nodeInfo"].get("runningInUserNamespace")


@pytest.mark.parametrize(("release", "code"), [(Release.V1_34, 200), (Release.V1_35, 422)])
def test_an_unknown_container_follows_the_policy_of_its_pod_only_without_restart_rules(release, code):
    server = Server(release)
    server.create(PODS, CONTAINERS)
    server.patch("/status", status={"containerStatuses": [{"name": "other", "state": {"terminated": {"exitCode": 0}}}]})
    assert server.patch("/status", status={"containerStatuses": [{"name": "other", "state": {"running": {}}}]}).code == code


@experiment(Behaviour.BINDING_CLEARS_NOMINATION, having=None, lacking="a")
def bind_a_nominated_pod(release):
    server = Server(release)
    server.create(PODS, CONTAINERS)
    server.patch("/status", status={"nominatedNodeName": "a"})
    server.send(requests.create(f"{server.path}/binding", {"metadata": {"name": "web"}, "target": {"name": "a"}}))
    return server.send(requests.get(server.path)).body["status"].get("nominatedNodeName")


@experiment(Behaviour.SUSPENDED_JOBS_MUTABLE, having=[200, 200, 200], lacking=[200, 422, 422])
def change_a_suspended_job(release):
    def change(**spec):
        return server.patch(spec={"template": {"spec": spec}}).code

    server = Server(release)
    server.create(JOBS, {"suspend": True, "template": {"spec": CONTAINERS | {"restartPolicy": "Never"}}})
    codes = [change(nodeSelector={"pool": "a"}), change(containers=make_containers(resources={"requests": {"cpu": "2"}}))]
    server.patch("/status", status={"startTime": "2026-01-01T00:00:00Z", "conditions": [{"type": "Suspended", "status": "True"}]})
    return [*codes, change(nodeSelector={"pool": "b"})]


@experiment(Behaviour.AUTOSCALER_TOLERANCE, having="50m", lacking=None)
def set_a_tolerance(release):
    response = Server(release).create(AUTOSCALERS, AUTOSCALER | {"behavior": {"scaleUp": {"tolerance": "50m"}}})
    return response.body["spec"]["behavior"]["scaleUp"].get("tolerance")


@experiment(Behaviour.AUTOSCALER_MINIMUM_OF_ZERO, having=[201, 422, 422], lacking=[422, 422, 422])
def allow_zero_replicas(release):
    queue = {"type": "External", "external": {"metric": {"name": "queue"}, "target": {"type": "Value", "value": "1"}}}
    specs = [{"minReplicas": 0, "metrics": [queue]}, {"minReplicas": -1, "metrics": [queue]}, {"minReplicas": 0}]
    return [Server(release).create(AUTOSCALERS, AUTOSCALER | spec).code for spec in specs]


@experiment(Behaviour.VOLUME_LIMITS_MUTABLE, having=(True, 200), lacking=(False, 422))
def change_a_limit_of_volumes(release):
    server = Server(release)
    storage = partial(requests.Resource, "/apis/storage.k8s.io/v1")
    spec = server.create(storage("csidrivers"), {"nodeAllocatableUpdatePeriodSeconds": 60}, namespace="").body["spec"]
    driver = {"name": "web", "nodeID": "a"}
    server.create(storage("csinodes"), {"drivers": [driver]}, namespace="")
    response = server.patch(spec={"drivers": [driver | {"allocatable": {"count": 1}}]})
    return "nodeAllocatableUpdatePeriodSeconds" in spec, response.code


@experiment(Behaviour.RELAXED_SERVICE_NAMES, having=[201, 201], lacking=[422, 422])
def start_the_name_of_a_service_with_a_digit(release):
    server = Server(release)
    ingress = {"defaultBackend": {"service": {"name": "1web", "port": {"number": 80}}}}
    return [
        server.create(requests.SERVICES, PORTS, "1web").code,
        server.create(requests.Resource(NETWORKING, "ingresses"), ingress).code,
    ]


@experiment(Behaviour.STRICT_ADDRESSES, having=[422, 422, None], lacking=[201, 201, ["010.0.0.5"]])
def write_ambiguous_addresses(release):
    server = Server(release)
    policy = {"ingress": [{"from": [{"ipBlock": {"cidr": "192.168.0.5/24", "except": ["192.168.0.05/30"]}}]}]}
    return [
        server.create(requests.Resource(NETWORKING, "networkpolicies"), policy).code,
        create_pod(release, hostAliases=[{"ip": "::ffff:10.0.0.5", "hostnames": ["db"]}]).code,
        server.create(requests.SERVICES, PORTS | {"externalIPs": ["010.0.0.5"]}).body.get("spec", {}).get("externalIPs"),
    ]


@pytest.mark.parametrize("address", ["0127.0.0.1", "10.0.0.256", "10.0.0.5/32", " 10.0.0.5", "10"])
def test_a_lenient_release_still_rejects_wrong_addresses(address):
    assert Server(Release.V1_35).create(requests.SERVICES, PORTS | {"externalIPs": [address]}).code == 422


@experiment(Behaviour.MUTATING_POLICIES, having=201, lacking=404)
def bind_a_mutating_policy(release):
    bindings = requests.Resource("/apis/admissionregistration.k8s.io/v1", "mutatingadmissionpolicybindings")
    return Server(release).create(bindings, {"policyName": "web"}, namespace="").code


@experiment(Behaviour.BOUND_PODS_NOT_NOMINATED, having=[200, 422], lacking=[200, 200])
def nominate_a_waiting_and_a_bound_pod(release):
    server = Server(release)
    codes = []
    for name, node in ("waiting", ""), ("bound", "a"):
        server.create(PODS, CONTAINERS | {"nodeName": node}, name)
        codes.append(server.patch("/status", status={"nominatedNodeName": "b"}).code)
    return codes


@experiment(Behaviour.SELINUX_MOUNT_OPTION, having=[201, 201, 200, 200, 200], lacking=[422, 201, 422, 200, 200])
def label_volumes_by_a_mount_option(release):
    server = Server(release)
    codes = [create_pod(release, securityContext={"seLinuxChangePolicy": "MountOption"}).code]
    codes.append(server.create(DEPLOYMENTS, WORKLOAD).code)
    for policy in "MountOption", "Recursive", "MountOption":
        codes.append(server.patch(spec={"template": {"spec": {"securityContext": {"seLinuxChangePolicy": policy}}}}).code)
    return codes


@experiment(Behaviour.STATIC_ADMISSION_NAMES_RESERVED, having=[422, 201, 201], lacking=[201, 201, 201])
def take_the_name_of_a_static_binding(release):
    server = Server(release)
    bindings = requests.Resource("/apis/admissionregistration.k8s.io/v1", "mutatingadmissionpolicybindings")
    return [
        server.create(bindings, {"policyName": "web"}, "web.static.k8s.io", namespace="").code,
        server.create(bindings, {"policyName": "web"}, "static.k8s.io", namespace="").code,
        server.create(PODS, CONTAINERS, "web.static.k8s.io").code,
    ]


@experiment(Behaviour.BAD_DELETE_OPTIONS_REJECTED, having=[400, 400, 422], lacking=[500, 500, 422])
def delete_with_bad_options(release):
    bodies = (b"{", b'{"apiVersion": "v1", "kind": "Pod"}', b'{"propagationPolicy": "Never"}')
    return [Server(release).send(Request.to("DELETE", PODS.path("default", "web"), {}, body)).code for body in bodies]


def shorten_grace_period(release, grace_s, after_s, **settings):
    """Delete a pod with 300 s, and later with less. Return its grace period, and how long after the first deletion it ends."""
    now = 0
    send = Alone(lambda: timestamp(now), Random(0), settings=Settings(release=release, **settings)).handle
    send(requests.create(requests.SERVICE_ACCOUNTS.path("default"), {"metadata": {"name": "default"}}))
    pod = {"metadata": {"name": "web", "finalizers": ["a.io/b"]}, "spec": CONTAINERS | {"nodeName": "a"}}
    path = PODS.path("default", "web")
    send(requests.create(PODS.path("default"), pod))
    send(Request.to("DELETE", f"{path}?gracePeriodSeconds=300"))
    now = after_s
    metadata = send(Request.to("DELETE", f"{path}?gracePeriodSeconds={grace_s}")).body["metadata"]
    return metadata["deletionGracePeriodSeconds"], seconds(metadata["deletionTimestamp"])


@experiment(Behaviour.SHORTENED_GRACE_ENDS_NOW, having=[(0, 5), (1, 5), (1, 5), (6, 6)], lacking=[(0, 0), (2, 2), (5, 5), (6, 6)])
def shorten_a_grace_period_after_five_seconds(release):
    return [shorten_grace_period(release, grace_s, after_s=5) for grace_s in (0, 2, 5, 6)]


def test_the_server_of_an_earlier_run_lets_a_grace_period_end_in_the_past():
    assert shorten_grace_period(Release.V1_36, 2, after_s=5, exact_grace_periods=False) == (2, 2)


@experiment(Behaviour.CEL_LIST_FUNCTIONS, having=[201] * 16, lacking=[422] * 14 + [201] * 2)
def use_functions_of_lists(release):
    """What 1.34 lacks is what kube-apiserver 1.34.3 refuses."""
    calls = ["distinct()", "sort()", "sortBy(x, -x)", "slice(0, 1)", "reverse()"]
    lists = [*[f"[1].{call}" for call in calls], "[[1]].flatten()", "lists.range(1)", "['a.sort()'].filter(sort, [1].isSorted())"]
    codes = []
    for rule in [f"{each}.size() > 0" for each in lists]:
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-validations": [{"rule": rule}]}}
        spec = {"group": "a.example", "scope": "Cluster", "names": {"plural": "gates", "kind": "Gate"}}
        spec["versions"] = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
        definitions = requests.Resource("/apis/apiextensions.k8s.io/v1", "customresourcedefinitions")
        codes.append(Server(release).create(definitions, spec, "gates.a.example", "").code)
        selected = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}
        policy = {"matchConstraints": {"resourceRules": [selected]}, "validations": [{"expression": rule}]}
        policies = requests.Resource("/apis/admissionregistration.k8s.io/v1", "validatingadmissionpolicies")
        codes.append(Server(release).create(policies, policy, "rule", "").code)
    return codes


@experiment(Behaviour.STORAGE_CLASS_CHANGES_INVALID, having=["FieldValueInvalid"], lacking=["FieldValueForbidden"])
def change_the_provisioner_of_a_class(release):
    server = Server(release)
    classes = "/apis/storage.k8s.io/v1/storageclasses"
    server.send(requests.create(classes, {"metadata": {"name": "a"}, "provisioner": "example.com/a"}))
    status = server.send(requests.merge(f"{classes}/a", {"provisioner": "example.com/b"})).body
    return [cause["reason"] for cause in status["details"]["causes"]]


@pytest.mark.essential
@pytest.mark.parametrize("behaviour", EXPERIMENTS, ids=lambda behaviour: behaviour.name)
def test_a_row_changes_what_the_server_does(behaviour):
    EXPERIMENTS.check(behaviour)
