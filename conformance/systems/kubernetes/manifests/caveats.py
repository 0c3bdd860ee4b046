"""What an exploration assumes, what it leaves out, and which events cannot happen."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.manifests.cluster.capacity import ZONE, request_of
from kubeproof.conformance.systems.kubernetes.manifests.cluster.inventory import Inventory, is_built_in
from kubeproof.conformance.systems.kubernetes.manifests.cluster.webhooks import UNKNOWABLE
from kubeproof.conformance.systems.kubernetes.manifests.cluster.workloads import ROLLING, Workload
from kubeproof.conformance.systems.kubernetes.manifests.events import Stage
from kubeproof.conformance.systems.kubernetes.manifests.outcomes import Note
from kubeproof.conformance.systems.kubernetes.manifests.world.world import Cluster
from kubeproof.conformance.systems.kubernetes.objects.references import Json, ref_of
from kubeproof.conformance.systems.kubernetes.objects.sentences import counted
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.framework.scheduling import NODES_MIN

NOT_RUN = {
    "CronJob": "its Jobs are not run",
    "ReplicationController": "its controller is not run",
    "CSINode": "limits of attached volumes are not counted",
    "CSIStorageCapacity": "storage never runs out",
    "MutatingWebhookConfiguration": "what webhooks change or deny is unknown",
    "ValidatingWebhookConfiguration": "what webhooks change or deny is unknown",
}
POD_FIELDS = {
    "resourceClaims": "its claims of devices are taken as granted on every node",
    "schedulingGates": "its scheduling gates are taken as removed",
    "readinessGates": "its readiness gates are taken as passed",
    "activeDeadlineSeconds": "the activeDeadlineSeconds of its pods never pass",
}
UNCOUNTED = ("count/replicasets.apps", "count/controllerrevisions.apps")


def why_impossible(inventory: Inventory, stages: Sequence[Stage]) -> str:
    """Why an event cannot happen, or ""."""
    events = {each for stage in stages for each in stage.events}
    workloads = [each for each in inventory.workloads if not each.is_load]
    if not workloads:
        return "the input has no workload"
    if "zone_loss" in events and len({each["metadata"]["labels"].get(ZONE) for each in inventory.nodes} - {None, ""}) < 2:
        return "the nodes are in fewer than two zones"
    if "scale" in events and not any(each.limits for each in workloads):
        return "no workload has a HorizontalPodAutoscaler"
    if any(stage.versions for stage in stages) and not any(each.ref.kind in ROLLING for each in workloads):
        return "the input has no Deployment, StatefulSet or DaemonSet"
    return ""


def assumptions(cluster: Cluster, events: Sequence[Sequence[Stage]]) -> tuple[str, ...]:
    """What the verdicts rest on."""
    inventory = cluster.inventory
    problem = cluster.inventory.problem
    stages = [stage for each in events for stage in each]
    names = {each for stage in stages for each in stage.events}
    kinds = {each.ref.kind for each in inventory.workloads}
    candidates = {
        "The scheduler's scores count, as if all nodes were equally loaded; of the best nodes it may take any.": problem.scores
        == "even",
        "A pod may go to any node that fits, whatever its scores.": problem.scores == "any",
        "The scheduler scores all nodes, not only a part of them.": len(inventory.nodes) > NODES_MIN and problem.scores == "even",
        "New pods become ready, and deleted ones terminate, after any time. Nothing else fails.": True,
        "Controllers observe current statuses, and finish each reconcile, except in a failover.": True,
        "A pod of the dump that is not ready stays so; its replacement becomes ready.": inventory.is_dump,
        "Pods of Jobs complete before an event starts.": "Job" in kinds,
        "A CronJob or hook that a budget selects has run before, and starts one more pod during a drain.": any(
            each.is_recurring for each in inventory.workloads
        ),
        "A drain evicts all pods but those of DaemonSets, as with --force and --delete-emptydir-data.": names
        & {"drain", "upgrade"},
        "A failed node never returns, and no administrator force-deletes its Node or its pods.": names
        & {"node_loss", "zone_loss"},
        "The event failover alone means a failover during a rollout.": any({*each.events} == {"failover"} for each in stages),
        "Services, budgets, quotas and classes are those of the new version throughout.": problem.old is not None,
    }
    said = [text for text, applies in candidates.items() if applies]
    return *said, *inventory.storage.assumptions, *dict.fromkeys(_of_dependencies(cluster))


def _of_dependencies(cluster: Cluster) -> Iterator[str]:
    inventory = cluster.inventory
    dependencies = cluster.relations.dependencies
    intercepting = dependencies.webhooks_of(inventory.workloads)
    if intercepting and not inventory.is_dump:
        yield "Webhooks are registered first in the event install, and after the installation in all others."
    for webhook, definition in inventory.webhooks.definitions.items():
        if webhook.service not in dependencies.backends:
            yield f"The webhooks of {webhook.configuration} that no explored pod serves always respond."
        for each in definition.get("matchConditions") or ():
            if webhook in intercepting and UNKNOWABLE.search(each["expression"]):
                yield f"The match condition {each['name']} of the webhook {webhook.name} is true."
    needed = {service for each in dependencies.needs_of(inventory.workloads) for service in each.services}
    for service in sorted(needed - dependencies.backends.keys()):
        yield f"{service} selects no explored pod, and is always available."


def not_modelled(inventory: Inventory) -> tuple[Note, ...]:
    """What the input has and the search leaves out."""
    problem = inventory.problem
    notes = []
    foreign = Counter([each["kind"] for each in problem.objects if not is_built_in(each)])
    notes += [
        Note(None, f"{counted(count, 'object')} of the kind {kind}: their controller is not run")
        for kind, count in foreign.items()
    ]
    explored = {each.ref for each in inventory.workloads}
    for kind, consequence in NOT_RUN.items():
        if found := [each for each in inventory.of_kind(kind) if ref_of(each) not in explored]:
            subject = ref_of(found[0]) if len(found) == 1 else None
            notes.append(Note(subject, f"{subject or counted(len(found), kind)}: {consequence}"))
    if load := sum(each.is_load for each in inventory.workloads):
        notes.append(
            Note(
                None,
                f"{counted(load, 'pod')} of other controllers: only load; they are not replaced, and their budgets stop no drain",
            )
        )
    scaled = {(each.ref.namespace, each.ref.name) for each in inventory.workloads if each.limits}
    for each in inventory.of_kind("HorizontalPodAutoscaler"):
        if (each["metadata"]["namespace"], each["spec"]["scaleTargetRef"]["name"]) not in scaled:
            notes.append(Note(ref_of(each), f"{ref_of(each)}: its target is no workload of the input"))
    for each in inventory.of_kind("ResourceQuota"):
        notes += [
            Note(ref_of(each), f"{ref_of(each)}: {name} is not counted")
            for name in UNCOUNTED
            if name in (each["spec"].get("hard") or ())
        ]
    for workload in [each for each in inventory.workloads if not each.is_load]:
        notes += [
            Note(workload.ref, f"{workload.ref}: {text}")
            for text in dict.fromkeys(_left_out(workload, inventory.samples[workload]))
        ]
    return tuple(notes)


def _left_out(workload: Workload, pods: Sequence[PodInfo]) -> Iterator[str]:
    for pod in pods:
        yield from [text for name, text in POD_FIELDS.items() if pod.spec.get(name)]
        if pod.scheduler_name != "default-scheduler":
            yield f"the default scheduler stands in for {pod.scheduler_name}"
        if any("ephemeral" in each for each in pod.spec.get("volumes") or ()):
            yield "its ephemeral volumes can be provisioned on every node, and use no quota"
    if workload.limits and any(_deletes_claims(each) for each in workload.versions):
        yield "its claims stay when it is scaled down"
    if workload.ref.kind != "Pod" and any(request_of(PodInfo(each)) != request_of(pods[0]) for each in workload.pods):
        yield "its pods request other resources than its template, which counts instead"


def _deletes_claims(value: Json) -> bool:
    return bool((value["spec"].get("persistentVolumeClaimRetentionPolicy") or {}).get("whenScaled") == "Delete")
