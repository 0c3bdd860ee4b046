"""The final check of `kubeproof replay --real`: whether the hazard of a counterexample has occurred in the real cluster.

`CHECKS` has a function for each property of `explore failover` that a replay can decide, such as surplus pods or an
overcommitted node. It inspects the real objects and writes of an attempt, and returns a sentence about the violation, or None.
The checks share no code with the model's properties, so that they confirm it independently. Only what fits a node is
decided in one place for the whole harness.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import combinations, pairwise, permutations
from typing import NamedTuple

from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import MANAGER
from kubeproof.conformance.systems.kubernetes.failover_model.wording.transcript import Containers
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.amounts import format_amount
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_kind_and_name
from kubeproof.conformance.systems.kubernetes.rules.pools import find_node_shortages
from kubeproof.impl.client.requests import Object


class Change(NamedTuple):
    """A write that has changed an object. `cached` is the object that the informer of its sender had."""

    sender: str
    before: Object | None
    after: Object | None
    cached: Object | None = None
    subresource: str = ""


@dataclass
class Observation:
    """The `objects` at the end, all `changes`, and the `containers` that the kubelets of the Run have started for real pods.

    `outages` names the faults during which a write has failed, and `lost` has the objects that a restore has changed.
    `find_active_leaders` gives new work to the leaders of each kind that has several, and returns those that do it.
    """

    objects: list[Object] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)
    containers: list[Containers] = field(default_factory=list)
    outages: list[str] = field(default_factory=list)
    lost: list[Object] = field(default_factory=list)
    find_active_leaders: Callable[[], list[str]] = list

    def select(self, kind: str) -> list[Object]:
        """Return the objects of a kind at the end."""
        return [value for value in self.objects if value["kind"] == kind]

    def list_versions(self, kind: str) -> list[Object]:
        """Return all states that the objects of a kind have had."""
        return [change.after for change in self.changes if change.after and change.after["kind"] == kind]

    def select_dependents(self, kind: str, owner: Object) -> list[Object]:
        """Return the objects of a kind at the end that an owner controls."""
        return [value for value in self.select(kind) if fields.controller(value) == fields.uid(owner)]

    def list_deleted_owners(self, finalizer: str) -> list[Object]:
        """Return the objects that have been deleted with the finalizer of a propagation policy."""
        return [change.after for change in self.changes if change.after and finalizer in fields.finalizers(change.after)]


def find_surplus_pods(observed: Observation) -> str | None:
    """Find an owner with more active pods than it has ever requested."""
    for owner in observed.objects:
        uid = fields.uid(owner)
        pods = [pod for pod in observed.select_dependents("Pod", owner) if fields.is_active(pod)]
        if not pods:
            continue
        if owner["kind"] == "DaemonSet":
            for one, other in combinations(pods, 2):
                if fields.image(one) == fields.image(other) and one["spec"]["affinity"] == other["spec"]["affinity"]:
                    return f"{format_kind_and_name(owner)} has {fields.name(one)} and {fields.name(other)} for the same node"
            continue
        specs = [version["spec"] for version in observed.list_versions(owner["kind"]) if fields.uid(version) == uid]
        requested = max(spec.get("replicas", spec.get("parallelism", 0)) for spec in specs)
        if len(pods) > requested:
            return f"{format_kind_and_name(owner)} has {len(pods)} active pods, and has never requested more than {requested}"
    return None


def find_two_leaders(observed: Observation) -> str | None:
    """Find two leaders that do the same work."""
    leaders = observed.find_active_leaders()
    return f"{join_with_and(leaders)} both act on a new object" if len(leaders) > 1 else None


def find_overcommitted_node(observed: Observation) -> str | None:
    """Find a node whose pods request more CPU than it has."""
    for node in observed.select("Node"):
        pods = [pod for pod in observed.select("Pod") if fields.node_of(pod) == fields.name(node) and not fields.has_ended(pod)]
        for resource, total, _ in find_node_shortages(node, pods):
            if resource == "cpu":
                pod_names = join_with_and(map(format_kind_and_name, pods))
                capacity = node["status"]["allocatable"]["cpu"]
                return f"{pod_names} request {format_amount(total)} CPUs of {format_kind_and_name(node)}, which has {capacity}"
    return None


def find_broken_anti_affinity(observed: Observation) -> str | None:
    """Find two active pods in one domain, of which one must avoid the other."""
    labels = {fields.name(node): fields.labels(node) for node in observed.select("Node")}
    pods = [pod for pod in observed.select("Pod") if fields.node_of(pod) and fields.is_active(pod)]
    for one, other in permutations(pods, 2):
        for term in fields.items(one, "spec", "affinity", "podAntiAffinity", fields.REQUIRED):
            key = term["topologyKey"]
            domains = {labels[fields.node_of(pod)].get(key) for pod in (one, other)}
            if len(domains) == 1 and None not in domains and fields.selects(term.get("labelSelector"), fields.labels(other)):
                return f"{format_kind_and_name(one)} and {format_kind_and_name(other)} are both in {key}={domains.pop()}"
    return None


def find_miscounted_job(observed: Observation) -> str | None:
    """Find a Job that counts more successes than there were."""
    succeeded = {fields.uid(pod) for pod in observed.list_versions("Pod") if fields.at(pod, "status", "phase") == "Succeeded"}
    for job in observed.select("Job"):
        count = fields.at(job, "status", "succeeded") or 0
        if count > len(succeeded):
            successes = format_count(len(succeeded), "pod")
            return f"{format_kind_and_name(job)} has status.succeeded: {count}, after the success of {successes}"
    return None


def find_repeated_work(observed: Observation) -> str | None:
    """Find an active pod of a Job whose status has all completions."""
    for job in observed.select("Job"):
        uncounted = fields.items(job, "status", "uncountedTerminatedPods", "succeeded")
        completions = (fields.at(job, "status", "succeeded") or 0) + len(uncounted)
        for pod in observed.select_dependents("Pod", job):
            if fields.is_active(pod) and completions >= job["spec"]["completions"]:
                return f"{format_kind_and_name(pod)} is active after the last completion of {format_kind_and_name(job)}"
    return None


def find_outage(observed: Observation) -> str | None:
    """Find a time at which writes have failed."""
    return f"a write has failed {observed.outages[0]}" if observed.outages else None


def find_lost_write(observed: Observation) -> str | None:
    """Find acknowledged writes that a restore has undone."""
    return (
        f"the restore has undone writes to {join_with_and(map(format_kind_and_name, observed.lost))}" if observed.lost else None
    )


def find_duplicate_pod(observed: Observation) -> str | None:
    """Find a name of a pod for which containers run twice."""
    for one, other in combinations(observed.containers, 2):
        if one.pod == other.pod:
            return f"pod {one.pod} runs on {one.node} and on {other.node}"
    return None


def find_second_binding(observed: Observation) -> str | None:
    """Find a pod that has moved to another node."""
    for sender, before, after, *_ in observed.changes:
        if after and fields.node_of(before) not in ("", fields.node_of(after)):
            return f"{sender} has moved {format_kind_and_name(after)} from {fields.node_of(before)} to {fields.node_of(after)}"
    return None


def find_wrong_target(observed: Observation) -> str | None:
    """Find a write that has hit the successor of the object that it was meant for."""
    for sender, before, _, cached, _ in observed.changes:
        if before and cached and fields.uid(before) != fields.uid(cached):
            return f"a write of {sender} for an earlier {format_kind_and_name(before)} has hit its successor"
    return None


def find_deleted_claim(observed: Observation) -> str | None:
    """Find a claim that was deleted although its StatefulSet has never shrunk."""
    sizes = [version["spec"]["replicas"] for version in observed.list_versions("StatefulSet")]
    if any(later < earlier for earlier, later in pairwise(sizes)):
        return None
    for sender, before, after, *_ in observed.changes:
        if before and before["kind"] == "PersistentVolumeClaim" and fields.is_deleted(after):
            return f"{sender} has deleted {format_kind_and_name(before)}, although its StatefulSet was never scaled down"
    return None


def find_missing_pod(observed: Observation) -> str | None:
    """Find a StatefulSet that lacks a pod."""
    for owner in observed.select("StatefulSet"):
        count = len(observed.select_dependents("Pod", owner))
        if count < owner["spec"]["replicas"]:
            desired = format_count(owner["spec"]["replicas"], "pod")
            return f"{format_kind_and_name(owner)} has {count} of {desired}, and its controller is idle"
    return None


def find_unexpected_job(observed: Observation) -> str | None:
    """Find an unfinished Job that its CronJob does not list."""
    for owner in observed.select("CronJob"):
        active = {reference["uid"] for reference in fields.items(owner, "status", "active")}
        for job in _select_unfinished_jobs(observed, owner):
            if fields.uid(job) not in active:
                return f"{format_kind_and_name(owner)} does not list {format_kind_and_name(job)} as active"
    return None


def find_concurrent_jobs(observed: Observation) -> str | None:
    """Find a CronJob with more unfinished Jobs than its policy allows."""
    for owner in observed.select("CronJob"):
        jobs = _select_unfinished_jobs(observed, owner)
        if len(jobs) > 1 and owner["spec"]["concurrencyPolicy"] == "Forbid":
            return f"{join_with_and(map(format_kind_and_name, jobs))} of {format_kind_and_name(owner)} are both active"
    return None


def _select_unfinished_jobs(observed: Observation, owner: Object) -> list[Object]:
    jobs = observed.select_dependents("Job", owner)
    return [job for job in jobs if not fields.has(job, "Complete") and not fields.has(job, "Failed")]


def find_exceeded_budget(observed: Observation) -> str | None:
    """Find a last write that has evicted a healthy pod which its budget required. The removal of that pod may follow it."""
    last = next((change for change in reversed(observed.changes) if not fields.is_deleted(change.before)), None)
    if last is None or last.before is None or last.subresource != "eviction" or not fields.is_healthy(last.before):
        return None
    healthy = sum(fields.is_healthy(pod) and not fields.has_ended(pod) for pod in observed.select("Pod"))
    for budget in observed.select("PodDisruptionBudget"):
        required = budget["spec"]["minAvailable"]
        if healthy < required:
            return f"the eviction of {format_kind_and_name(last.before)} leaves {healthy} healthy of the {required} required pods"
    return None


def find_deleted_orphan(observed: Observation) -> str | None:
    """Find a pod that a controller has deleted after its owner was removed with the policy Orphan."""
    owners = {fields.uid(owner) for owner in observed.list_deleted_owners("orphan")}
    removed = set()
    for sender, before, after, *_ in observed.changes:
        if before and after is None and fields.uid(before) in owners:
            removed.add(fields.uid(before))
        elif before and fields.controller(before) in removed and fields.is_deleted(after) and sender.startswith(MANAGER):
            return f"{sender} has deleted {format_kind_and_name(before)}, which was to be orphaned"
    return None


def find_remaining_dependent(observed: Observation) -> str | None:
    """Find a pod that has outlived an owner which was deleted in the foreground."""
    remaining = {fields.uid(value) for value in observed.objects}
    for owner in observed.list_deleted_owners("foregroundDeletion"):
        pods = observed.select_dependents("Pod", owner)
        if pods and fields.uid(owner) not in remaining:
            return f"{format_kind_and_name(owner)} is removed before {join_with_and(map(format_kind_and_name, pods))}"
    return None


def find_stranded_pod(observed: Observation) -> str | None:
    """Find an owner that lacks a pod on the nodes that are not tainted as lost."""
    healthy = {fields.name(node) for node in observed.select("Node") if not node["spec"].get("taints")}
    if all(fields.name(node) in healthy for node in observed.select("Node")):
        return None
    for owner in (*observed.select("StatefulSet"), *observed.select("ReplicaSet"), *observed.select("Job")):
        pods = observed.select_dependents("Pod", owner)
        placed = [pod for pod in pods if pod["spec"].get("nodeName") in healthy and fields.is_active(pod)]
        is_waiting = any(pod["spec"].get("nodeName") not in healthy for pod in pods)
        if is_waiting and len(placed) < _count_wanted_pods(owner):
            return f"{format_kind_and_name(owner)} still lacks a pod on the nodes that are ready"
    return None


def _count_wanted_pods(owner: Object) -> int:
    """Return how many pods an owner runs. A Job runs no more than it needs, and a work queue starts none after a success."""
    spec = owner["spec"]
    if owner["kind"] != "Job":
        return int(spec.get("replicas", 1))
    parallelism = int(spec.get("parallelism", 1))
    succeeded = int(fields.at(owner, "status", "succeeded") or 0)
    if "completions" in spec:
        return min(parallelism, int(spec["completions"]) - succeeded)
    return int(fields.at(owner, "status", "active") or 0) if succeeded else parallelism


CHECKS: dict[str, Callable[[Observation], str | None]] = {
    "more_pods": find_surplus_pods,
    "two_leaders": find_two_leaders,
    "overcommitted_node": find_overcommitted_node,
    "broken_anti_affinity": find_broken_anti_affinity,
    "miscounted_job": find_miscounted_job,
    "repeated_work": find_repeated_work,
    "outage": find_outage,
    "lost_write": find_lost_write,
    "duplicate_pod": find_duplicate_pod,
    "one_pod_per_ordinal": find_duplicate_pod,
    "bound_once": find_second_binding,
    "no_lost_write": find_wrong_target,
    "deleted_replacement": find_wrong_target,
    "deleted_claim": find_deleted_claim,
    "missing_pod": find_missing_pod,
    "unexpected_job": find_unexpected_job,
    "concurrent_jobs": find_concurrent_jobs,
    "exceeded_budget": find_exceeded_budget,
    "deleted_orphan": find_deleted_orphan,
    "remaining_dependent": find_remaining_dependent,
    "stranded_pod": find_stranded_pod,
}
LASTING = ("missing_pod", "unexpected_job", "stranded_pod")
"""The hazards which say that a state lasts, although the leaders run."""
