"""Scripts of requests with which users clean up, and which the API server must serve: under full quotas, and for collections.

restrictions.py has the requests that it must reject. Each function in SCRIPTS builds one test case (../script.py).
"""

from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.systems.kubernetes.rules import api
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    claim,
    container,
    namespace,
    pod,
    report,
    workload,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import Script, Send, create, delete, forbidden, patch, send
from kubeproof.conformance.systems.kubernetes.scripted.scripts.api import add_label
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    REPLICA_SETS,
    RESOURCE_QUOTAS,
    SECRETS,
    SERVICES,
    Resource,
)


def spent_quotas() -> Script:
    """A ResourceQuota is used up, and then lowered. Objects of each kind are still changed, deleted and released."""

    def create_each(name: str) -> dict[Resource, Send]:
        return {
            PODS: pod(name, containers=[container(cpu="1")]),
            SERVICES: create(SERVICES, name, spec={"type": "NodePort", "ports": [{"port": 80}]}),
            PERSISTENT_VOLUME_CLAIMS: claim(name),
            CONFIG_MAPS: create(CONFIG_MAPS, name),
            SECRETS: create(SECRETS, name),
            REPLICA_SETS: workload(REPLICA_SETS, name),
        }

    hard = dict.fromkeys(("pods", "requests.cpu", "services", "services.nodeports", "persistentvolumeclaims"), "1")
    hard |= dict.fromkeys(("configmaps", "secrets", "count/replicasets.apps"), "1") | {"requests.storage": "1Gi"}
    nothing = dict.fromkeys(hard, "0")
    objects = create_each("it")
    setup = [ACCOUNT, create(RESOURCE_QUOTAS, "quota", spec={"hard": hard})]
    setup += [patch(RESOURCE_QUOTAS, "quota", status={"hard": hard, "used": nothing}), *objects.values()]
    actions = [
        forbidden(*create_each("more").values()),
        *(patch(resource, "it", metadata=HOLD) for resource in objects),
        *(patch(RESOURCE_QUOTAS, "quota", spec={"hard": nothing}), patch(RESOURCE_QUOTAS, "quota", status={"hard": nothing})),
        *(add_label(resource, "it", "over") for resource in objects),
        *(report("it"), patch(PERSISTENT_VOLUME_CLAIMS, "it", status={"phase": "Bound"})),
        patch(SERVICES, "it", spec={"type": "ClusterIP", "ports": [{"port": 80}]}),
        *(delete(resource, "it") for resource in objects),
        *(patch(resource, "it", metadata={"finalizers": None}) for resource in objects),
    ]
    return Script([api.permitted_requests_succeed, api.forbidden_requests_fail], setup, actions)


def collections() -> Script:
    """Pods in each state are deleted as a collection, with each option, and their twins are deleted one by one."""

    def create_pods(prefix: str, labels: dict[str, str]) -> Iterator[Send]:
        """Yield pods in the order of their names, so that one with a grace period comes before and after each other one."""
        yield pod(f"{prefix}-0", labels, nodeName="a")
        yield pod(f"{prefix}-1", labels)
        yield pod(f"{prefix}-2", labels, HOLD, nodeName="a", terminationGracePeriodSeconds=60)
        yield from (pod(f"{prefix}-3", labels, nodeName="a"), report(f"{prefix}-3", "False", "Succeeded"))
        yield from (pod(f"{prefix}-4", labels, nodeName="a"), delete(PODS, f"{prefix}-4", gracePeriodSeconds=10))

    def delete_both(group: str, **options: Any) -> Iterator[Send]:
        yield from (delete(PODS, f"{api.SINGLY}/{group}-{number}", **options) for number in range(5))
        yield send("DELETE", PODS, f"{api.COLLECTIVELY}/", options, f"?labelSelector={group}")

    groups = "plain", "brief", "orphaning"
    setup = []
    for each in api.COLLECTIVELY, api.SINGLY:
        setup += [namespace(each), *(step for group in groups for step in create_pods(f"{each}/{group}", {group: "yes"}))]
    actions = [
        *(*delete_both("plain", dryRun=["All"]), *delete_both("plain")),
        *delete_both("brief", gracePeriodSeconds=20),
        *delete_both("orphaning", propagationPolicy="Orphan"),
    ]
    return Script([api.collections_are_deleted_by_member, api.permitted_requests_succeed], setup, actions)


SCRIPTS = spent_quotas, collections
