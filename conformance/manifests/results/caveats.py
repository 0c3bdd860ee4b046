"""The fine print of a `kubeproof manifests` report, which keeps `holds` from claiming more than was checked.

- `explain_impossible` explains why an event cannot happen, such as a zone loss in a cluster with one zone.
- `list_assumptions` lists what the verdicts rest on, such as that new pods eventually become ready.
- `list_guesses` lists those assumptions that may be wrong for this very input, such as where its volumes are.
- `list_not_modelled` lists the objects and fields that the search ignores.

Only the statements that apply to the given input are returned.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from itertools import product

from kubeproof.conformance.manifests import simplifications
from kubeproof.conformance.manifests.model.cluster.capacity import ZONE, compute_request
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory, is_built_in
from kubeproof.conformance.manifests.model.cluster.stoppages import Stoppages
from kubeproof.conformance.manifests.model.cluster.webhooks import UNKNOWABLE
from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING, Workload
from kubeproof.conformance.manifests.model.detail import find_detail, runs_with_event
from kubeproof.conformance.manifests.model.events import Stage, parse_event
from kubeproof.conformance.manifests.model.world.exit_codes import find_untried_code
from kubeproof.conformance.manifests.model.world.world import Cluster
from kubeproof.conformance.manifests.outcomes import Note, Outcome
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.results.preferences import state_preference
from kubeproof.conformance.manifests.settings import IN_CONFIGURATION
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.framework.scheduling import NODES_MIN

CRASHED_LEADERS = "A lost leader has crashed, and writes no more. For a paused one, see `kubeproof failover FILE --search`."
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
    "activeDeadlineSeconds": "the activeDeadlineSeconds of its pods never pass",
}
UNCOUNTED = ("count/replicasets.apps", "count/controllerrevisions.apps")
NODE_FAILURES = frozenset(("node_loss", "zone_loss"))
EVEN_LOAD = simplifications.EVEN_LOAD.description
FIELDS_SHOWN = 3


def explain_impossible(inventory: Inventory, stages: Sequence[Stage]) -> str:
    """Return why an event cannot happen with this input, or "" if it can."""
    events = {event for stage in stages for event in stage.events}
    workloads = [workload for workload in inventory.workloads if not workload.is_load and workload.takes_part(stages)]
    if not workloads:
        return "it needs a workload, and the input has none"
    if "zone_loss" in events and len({node["metadata"]["labels"].get(ZONE) for node in inventory.nodes} - {None, ""}) < 2:
        setting = f"`zones` {IN_CONFIGURATION}" if inventory.problem.is_configured else "--zones"
        return f"it needs nodes in at least two zones: raise the number of zones ({setting}), or add such Nodes to the input"
    if "scale" in events and not any(workload.limits for workload in workloads):
        return "it needs a workload with a HorizontalPodAutoscaler, and the input has none"
    has_hooks = any(workload.is_recurring and workload.order.upgrade for workload in workloads)
    can_roll_out = has_hooks or any(workload.ref.kind in ROLLING for workload in workloads)
    if any(stage.versions for stage in stages) and not can_roll_out:
        return "it needs a Deployment, StatefulSet or DaemonSet, and the input has none"
    return ""


def list_assumptions(cluster: Cluster, events: Sequence[Sequence[Stage]]) -> tuple[str, ...]:
    """Return the general assumptions on which the verdicts rest."""
    inventory = cluster.inventory
    problem = cluster.inventory.problem
    stages = [stage for event in events for stage in event]
    names = {name for stage in stages for name in stage.events}
    kinds = {workload.ref.kind for workload in inventory.workloads}
    uses_scores = problem.scores == "even"
    has_recurring_pods = any(workload.is_recurring and not workload.is_transient for workload in inventory.workloads)
    runs_cron_jobs = "CronJob" in kinds and problem.deployer is not None
    has_drain = bool(names & {"drain", "upgrade"})
    has_node_failure = bool(names & NODE_FAILURES)
    has_plain_failover = any({*stage.events} == {"failover"} for stage in stages)
    candidates = {
        EVEN_LOAD: uses_scores,
        "A pod may go to any node that fits, whatever its scores.": problem.scores == "any",
        "The scheduler scores all nodes, not only a part of them.": len(inventory.nodes) > NODES_MIN and uses_scores,
        simplifications.RELIABLE_PODS.description: True,
        "Programs work with their settings, permissions and network. Nodes can pull their images and mount their volumes.": True,
        simplifications.CURRENT_CACHES.description: True,
        _describe(simplifications.COMPUTED_STATUSES, problem): True,
        _describe(simplifications.WHOLE_RECONCILES, problem): True,
        simplifications.RESTARTS.remedy: bool(problem.invariants)
        and problem.old is None
        and any(stage.versions for stage in stages),
        "A pod of the dump that is not ready stays so; its replacement becomes ready.": inventory.is_dump,
        _describe(simplifications.FINISHED_JOBS, problem): "Job" in kinds,
        "Each CronJob runs once an event has converged, and completes before the next one starts.": runs_cron_jobs,
        "A CronJob or hook that a budget selects has run before, and starts one more pod during a drain.": has_recurring_pods,
        "A drain evicts all pods but those of DaemonSets, as with --force and --delete-emptydir-data.": has_drain,
        "A failed node never returns, and no administrator force-deletes its Node or its pods.": has_node_failure,
        _describe_control_plane(cluster.stoppages): has_node_failure,
        CRASHED_LEADERS: "failover" in names,
        "The event failover alone means a failover during a rollout.": has_plain_failover,
        "Services, budgets, quotas and classes are those of the new version throughout.": problem.old is not None,
    }
    return tuple(text for text, applies in candidates.items() if applies)


def list_guesses(cluster: Cluster, outcomes: Sequence[Outcome]) -> tuple[str, ...]:
    """Return the assumptions that decide a verdict about this input, and that its user can tell to be wrong."""
    inventory = cluster.inventory
    guesses = [*state_preference(inventory, outcomes), *inventory.storage.assumptions, *_list_dependency_assumptions(cluster)]
    guesses += _list_gate_assumptions(inventory)
    guesses += _list_exit_assumptions(cluster, outcomes)
    stages = [stage for outcome in outcomes if "available" in outcome.checked for stage in parse_event(outcome.event)]
    # A busy cluster may put all pods of a Service on the node that fails.
    if inventory.problem.scores == "even" and any(NODE_FAILURES.intersection(stage.events) for stage in stages):
        guesses.append(EVEN_LOAD)
    guesses += [caveat for outcome in outcomes for caveat in outcome.caveats]
    return tuple(dict.fromkeys([*guesses, *_list_limits_of_passes(inventory.problem.invariants, outcomes)]))


def _list_gate_assumptions(inventory: Inventory) -> Iterator[str]:
    """A pod becomes ready after any delay, so the search covers a readiness gate that opens late, but none that stays closed."""
    for workload in inventory.workloads:
        if not workload.is_load:
            for gate in workload.list_readiness_gates():
                yield f"A controller opens the readiness gate {gate} for each new pod of {workload.ref}, sooner or later."


def _list_exit_assumptions(cluster: Cluster, outcomes: Sequence[Outcome]) -> Iterator[str]:
    """Yield the exit codes on which a Job acts and that no search has tried, if an invariant that observes the Job holds."""
    inventory = cluster.inventory
    observed: set[Workload] = set()
    for outcome, invariant in product(outcomes, inventory.problem.invariants):
        if outcome.properties.get(invariant.name) is Verdict.HOLDS:
            observed |= cluster.find_observed(invariant, parse_event(outcome.event))
    for job in filter(runs_with_event, inventory.workloads):
        if job in observed and (code := find_untried_code(job.versions[-1])):
            yield (
                f"The containers of {job.ref} exit with 0, or with 137 or 143 if their pod is deleted. "
                f"Its podFailurePolicy would treat another code, such as {code}, differently."
            )


def _list_limits_of_passes(invariants: Sequence[Invariant], outcomes: Sequence[Outcome]) -> Iterator[str]:
    """Yield the limits that apply in every search, if they could hide the violation of an invariant that holds."""
    for outcome, invariant in product(outcomes, invariants):
        if outcome.properties.get(invariant.name) is Verdict.HOLDS:
            yield simplifications.CURRENT_CACHES.description
            if outcome.event == "install" and not invariant.is_eventual:
                yield simplifications.UNOBSERVED_INSTALLATION.description


def list_met_limits(met: Collection[Simplification]) -> tuple[str, ...]:
    """Return a sentence for each limit that has omitted a step, and for the invented rollout if an invariant depends on that."""
    sentences = {
        simplifications.TERMINATING_PODS: f"A limit has omitted steps. {simplifications.TERMINATING_PODS.description}",
        simplifications.UNCHANGED_TEMPLATE: simplifications.UNCHANGED_TEMPLATE.description,
    }
    return tuple([sentence for simplification, sentence in sentences.items() if simplification in met])


def explain_detail(invariants: Sequence[Invariant]) -> tuple[str, ...]:
    """Return why the searches of some invariants are larger than that of the built-in properties, if there are any."""
    if not invariants:
        return ()
    fields = sorted([field for field in find_detail(invariants).fields if "." in field])
    if len(fields) > FIELDS_SHOWN + 1:
        fields[FIELDS_SHOWN:] = [f"{len(fields) - FIELDS_SHOWN} other fields"]
    kept = f"keeps {join_with_and(fields)} as a real cluster does" if fields else "tries every order of the steps"
    return (f"the search of an invariant {kept}, which takes more states",)


def _describe(simplification: Simplification, problem: Problem) -> str:
    """Return what the search of the built-in properties assumes, and how that of an invariant differs if there is one."""
    return f"{simplification.description} {simplification.remedy}" if problem.invariants else simplification.description


def _describe_control_plane(stoppages: Stoppages) -> str:
    plane = stoppages.plane
    if stoppages.assumes_stacked:
        return "Each control-plane node has a member of etcd, as with kubeadm. The pods of kube-system would show where they are."
    if plane.members:
        return (
            f"etcd runs on {join_with_and(sorted(plane.members))}. Without a majority of them, pods run on but none is replaced."
        )
    if plane.servers:
        return "etcd is outside the cluster, and survives. Without a control-plane node, pods run on but none is replaced."
    return "The control plane survives: the input has none of its nodes."


def _list_dependency_assumptions(cluster: Cluster) -> Iterator[str]:
    inventory = cluster.inventory
    dependencies = cluster.relations.dependencies
    intercepting = dependencies.collect_webhooks(inventory.workloads)
    if intercepting and not inventory.is_dump:
        yield "Webhooks are registered first in the event install, and after the installation in all others."
    for webhook, definition in inventory.webhooks.definitions.items():
        if webhook.service not in dependencies.backends:
            yield f"The webhooks of {webhook.configuration} that no explored pod serves always respond."
        for condition in definition.get("matchConditions") or ():
            if webhook in intercepting and UNKNOWABLE.search(condition["expression"]):
                yield f"The match condition {condition['name']} of the webhook {webhook.name} is true."
    needed = {service for need in dependencies.collect_needs(inventory.workloads) for service in need.services}
    for service in sorted(needed - dependencies.backends.keys()):
        yield f"{service} selects no explored pod, and is always available."


def list_not_modelled(inventory: Inventory) -> tuple[Note, ...]:
    """Return notes on the parts of the input that the search ignores."""
    problem = inventory.problem
    notes = []
    custom = [make_ref(value) for value in problem.objects if not is_built_in(value)]
    for kind, count in Counter([ref.kind for ref in custom]).items():
        if count == 1:
            notes += [Note(None, f"{ref}: its controller is not run") for ref in custom if ref.kind == kind]
        else:
            notes.append(Note(None, f"{count} objects of the kind {kind}: their controller is not run"))
    explored = {workload.ref for workload in inventory.workloads}
    for kind, consequence in NOT_RUN.items():
        if found := [value for value in inventory.list_kind(kind) if make_ref(value) not in explored]:
            subject = make_ref(found[0]) if len(found) == 1 else None
            notes.append(Note(subject, f"{subject or format_count(len(found), kind)}: {consequence}"))
    if load := sum(workload.is_load for workload in inventory.workloads):
        text = f"{format_count(load, 'pod')} of other controllers: they take capacity, but are not replaced, and stop no drain"
        notes.append(Note(None, text))
    scaled = {(workload.ref.namespace, workload.ref.name) for workload in inventory.workloads if workload.limits}
    for autoscaler in inventory.list_kind("HorizontalPodAutoscaler"):
        if (autoscaler["metadata"]["namespace"], autoscaler["spec"]["scaleTargetRef"]["name"]) not in scaled:
            notes.append(Note(make_ref(autoscaler), f"{make_ref(autoscaler)}: its target is no workload of the input"))
        elif not autoscaler["spec"].get("metrics"):
            notes.append(Note(make_ref(autoscaler), f"{make_ref(autoscaler)}: its metrics are taken as available"))
    for quota in inventory.list_kind("ResourceQuota"):
        for name in UNCOUNTED:
            if name in (quota["spec"].get("hard") or ()):
                notes.append(Note(make_ref(quota), f"{make_ref(quota)}: {name} is not counted"))
    for workload in inventory.workloads:
        if workload.is_load:
            continue
        for text in dict.fromkeys(_list_ignored_features(workload, inventory.samples[workload])):
            notes.append(Note(workload.ref, f"{workload.ref}: {text}"))
    return tuple(notes)


def _list_ignored_features(workload: Workload, pods: Sequence[PodInfo]) -> Iterator[str]:
    for pod in pods:
        yield from [text for name, text in POD_FIELDS.items() if pod.spec.get(name)]
        if pod.scheduler_name != "default-scheduler":
            yield f"the default scheduler stands in for {pod.scheduler_name}"
        if any("ephemeral" in volume for volume in pod.spec.get("volumes") or ()):
            yield "its ephemeral volumes can be provisioned on every node, and use no quota"
    if workload.limits and any(_deletes_claims(version) for version in workload.versions):
        yield "its claims stay when it is scaled down"
    if workload.ref.kind != "Pod" and any(
        compute_request(PodInfo(existing)) != compute_request(pods[0]) for existing in workload.pods
    ):
        yield "its pods request other resources than its template, which counts instead"


def _deletes_claims(value: Json) -> bool:
    return bool((value["spec"].get("persistentVolumeClaimRetentionPolicy") or {}).get("whenScaled") == "Delete")
