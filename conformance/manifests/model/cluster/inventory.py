"""Sorts the flat list of a user's objects into what the search needs: nodes, workloads, Services, budgets and storage.

`Inventory` is built once for each `Problem`, and all searches of `kubeproof manifests` share it. It applies the API server's
defaults, pairs the deployed and the new version of each workload, and assigns the pods of a dump to their owners. A pod whose
controller is not modelled becomes *load*: it takes up capacity, but nothing is checked for it.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property

from kubeproof.conformance.manifests.model.cluster.api import RESOURCES, Admissions, Api
from kubeproof.conformance.manifests.model.cluster.jobs import derive_job, find_selected, is_recurring
from kubeproof.conformance.manifests.model.cluster.label_index import LabelIndex
from kubeproof.conformance.manifests.model.cluster.routes import Routes
from kubeproof.conformance.manifests.model.cluster.storage import Storage
from kubeproof.conformance.manifests.model.cluster.webhooks import Webhooks
from kubeproof.conformance.manifests.model.cluster.workloads import KINDS, Order, Workload, get_pod_template
from kubeproof.conformance.manifests.model.state import Memo
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.applying.dumps import find_controller_ref
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import is_awaited, list_steps
from kubeproof.conformance.systems.kubernetes.inputs.applying.jobs import UID_LABELS
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import WEBHOOKS
from kubeproof.conformance.systems.kubernetes.objects.fields import ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.controllers.kinds import BY_NAME
from kubeproof.impl.controllers.pods import has_ended
from kubeproof.impl.controllers.rollout import HASH
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins.node_selectors import Term
from kubeproof.impl.scheduler.plugins.spread_constraints import HOSTNAME
from kubeproof.impl.scheduler.plugins.volume_matching import node_terms

PRUNED = ("Service", "PodDisruptionBudget", "HorizontalPodAutoscaler", "ResourceQuota", "LimitRange")
"""The kinds that no longer count if the new version lacks them."""
STAYING = (
    "Namespace",
    "ServiceAccount",
    "PriorityClass",
    "RuntimeClass",
    "StorageClass",
    "PersistentVolume",
    "PersistentVolumeClaim",
)
"""The kinds that the pods of the deployed version are installed with, even if the new version lacks them."""
Domains = dict[str, set[str | None]]
"""The names of some nodes under "node", and those of their zones under "zone". None stands for nodes without a zone."""


class Inventory:
    """All that the groups of a problem share. Raises InvalidInput for objects that the API server rejects."""

    def __init__(self, problem: Problem, limits: Limits | None = None, admissions: Admissions | None = None) -> None:
        self.problem = problem
        new = {make_ref(value): value for value in problem.objects if is_built_in(value)}
        old = new if problem.old is None else {make_ref(value): value for value in problem.old if is_built_in(value)}
        self.is_dump = any(find_controller_ref(value) for ref, value in old.items() if ref.kind == "Pod")
        # A new version replaces a whole release, but only a part of a cluster.
        removed = set() if self.is_dump else old.keys() - new.keys()
        self.objects = [value for ref, value in (old | new).items() if ref not in removed or ref.kind not in PRUNED]
        self._by_kind: dict[str, list[Json]] = {}
        for value in self.objects:
            self._by_kind.setdefault(value["kind"], []).append(value)
        self.api = Api(self.objects, limits, problem.release, problem.minor, admissions)
        self.nodes = [_complete_node(value) for value in self.list_kind("Node")]
        if not self.nodes:
            raise InvalidInput("manifests", None, "expected at least one Node")
        self.domains = _collect_domains(self.nodes)
        self.domain_counts: Memo[str, int] = Memo(lambda key: len({node["metadata"]["labels"].get(key) for node in self.nodes}))
        """The number of values that the nodes have for a label. Its absence is one of them."""
        self._reaching = Memo(self._match_nodes)
        self.services = [value for value in self.list_kind("Service") if _selects_pods(value)]
        self.old_selectors = {ref: value["spec"].get("selector") for ref, value in old.items() if ref.kind == "Service"}
        self.budgets = [self.api.apply_defaults(value) for value in self.list_kind("PodDisruptionBudget")]
        self.workloads = [*self._find_workloads(old, new, removed)]
        self._routes = Routes(self.workloads)
        self.reroutings = dict(self._routes.find_reroutings(old, self.services)) if new is not old else {}
        self.former_selectors = {
            ref: old[ref]["spec"].get("selector") for ref in map(make_ref, self.budgets) if _is_reselected(ref, old, new)
        }
        """The selectors that budgets have lost by the change."""
        registered = [value for value in self.objects if make_ref(value) not in removed or value["kind"] not in WEBHOOKS]
        self.webhooks = Webhooks(registered, limits, problem.release, problem.minor)
        self.storage = Storage(self.api, self.objects, self.workloads)

    def list_kind(self, kind: str) -> list[Json]:
        """Return the objects of a built-in kind."""
        return [*self._by_kind.get(kind, ())]

    def is_portless(self, service: Json, workload: Workload) -> bool:
        """Whether a Service selects the pods of a workload without sending them traffic. A rerouting has its own ports."""
        ref = make_ref(service)
        return ref not in self.reroutings and workload in self._portless[ref]

    @cached_property
    def _portless(self) -> dict[Ref, set[Workload]]:
        return {make_ref(service): self._routes.find_portless(service) for service in self.services}

    @cached_property
    def samples(self) -> dict[Workload, list[PodInfo]]:
        """A pod of each given version of each workload, after admission. It lacks the labels that controllers add."""
        return {workload: [self._make_sample(workload, version) for version in workload.versions] for workload in self.workloads}

    @cached_property
    def by_labels(self) -> LabelIndex[Workload]:
        """The workloads by the labels of their samples."""
        return LabelIndex(
            (workload, workload.ref.namespace, pod.labels) for workload, pods in self.samples.items() for pod in pods
        )

    def find_reaching(self, volume: str) -> Domains:
        """Return the nodes to which a given volume is restricted, or none if it has no node affinity."""
        value = self.storage.volumes.get(volume)
        return self._reaching[(node_terms(ObjectInfo(value)) if value else None) or ()]

    def _match_nodes(self, terms: tuple[Term, ...]) -> Domains:
        numbers = [number for term in terms for number in self._by_node_labels.select(term.labels, None)]
        return _collect_domains([self.nodes[number] for number in numbers])

    @cached_property
    def _by_node_labels(self) -> LabelIndex[int]:
        return LabelIndex((number, "", node["metadata"]["labels"]) for number, node in enumerate(self.nodes))

    @cached_property
    def covering(self) -> dict[Workload, list[Json]]:
        """The budgets that select the pods of the latest version of each workload."""
        covering: dict[Workload, list[Json]] = {workload: [] for workload in self.workloads}
        for budget in self.budgets:
            selector = selector_of(budget["spec"].get("selector"))
            for workload in self.by_labels.select(selector, budget["metadata"]["namespace"]):
                if selector.matches(self.samples[workload][-1].labels):
                    covering[workload].append(budget)
        return covering

    def _make_sample(self, workload: Workload, value: Json) -> PodInfo:
        template = get_pod_template(value)
        namespace = workload.ref.namespace
        pod = {"metadata": template["metadata"] | {"name": "sample"}, "spec": template["spec"]}
        if workload.ref.kind == "StatefulSet":  # whose containers mount volumes that the template lacks
            own = [
                {"name": claim["metadata"]["name"], "emptyDir": {}} for claim in value["spec"].get("volumeClaimTemplates") or ()
            ]
            own_names = [volume["name"] for volume in own]
            others = [volume for volume in pod["spec"].get("volumes") or () if volume["name"] not in own_names]
            pod["spec"] = pod["spec"] | {"volumes": own + others}
        # A pod that already runs has passed admission. Like a rejected one, it is taken as it is.
        admitted = "" if workload.ref.kind == "Pod" and workload.pods else self.api.admit(namespace, pod)
        if isinstance(admitted, str):
            admitted = {"kind": "Pod", "metadata": pod["metadata"] | {"namespace": namespace}, "spec": pod["spec"], "status": {}}
        return PodInfo(admitted)

    def _find_workloads(self, old: dict[Ref, Json], new: dict[Ref, Json], removed: set[Ref]) -> Iterator[Workload]:
        """Yield the workloads: recurring Jobs, owners of pods with both their versions, and pods without a modelled owner."""
        given = old | new
        owners = {ref for ref, manifest in given.items() if ref.kind in KINDS and ref.kind != "Pod" and _is_modelled(manifest)}
        pods: dict[Ref, list[Json]] = {}
        for ref, pod in old.items():
            if ref.kind == "Pod" and not has_ended(pod) and (owner := find_workload(pod, given)) in owners:
                pods.setdefault(owner, []).append(pod)
        limits = find_autoscaler_limits(self.objects)
        change = self.problem.change
        resets = dict(change.resets)
        deployer = self.problem.deployer
        recurring = {ref: value for ref, value in given.items() if is_recurring(value, self.budgets, deployer)}
        jobs = {ref: job for ref, value in recurring.items() if ref not in removed and (job := derive_job(value, deployer))}
        selected = find_selected(jobs, self.budgets)
        for ref, value in given.items():
            if ref in recurring:
                if ref in jobs and (deployer or ref in selected):
                    job = self._apply_defaults(jobs[ref], None)
                    yield Workload(
                        ref, job, job, is_recurring=True, is_transient=ref not in selected, order=self.find_order(value)
                    )
            elif ref in owners:
                installed = self._apply_defaults(old[ref], limits.get(ref)) if ref in old else None
                updated = None if ref in removed else installed
                if new is not old and ref in new and (ref.kind != "Job" or installed is None):
                    updated = self._apply_update(installed, new[ref], limits.get(ref))
                reset = resets.get(ref) if installed else None
                if updated and reset is not None and limits[ref][0] <= reset <= limits[ref][1]:
                    if reset != updated["spec"]["replicas"]:
                        updated = updated | {"spec": updated["spec"] | {"replicas": reset}}
                    reset = None
                own = tuple(pods.get(ref, ()))
                yield Workload(
                    ref,
                    installed,
                    updated,
                    new is old,
                    own,
                    limits.get(ref),
                    sets_replicas=ref in change.written,
                    reset=reset,
                    omits_replicas=ref in change.omitted,
                    order=self.find_order(value),
                    keeps_images=self.problem.keeps_images,
                )
            elif ref.kind == "Pod" and not has_ended(value) and find_workload(value, given) not in owners:
                has_started = bool(find_controller_ref(value)) or value.get("status", {}).get("phase") == "Running"
                pod = value if has_started else self.api.apply_defaults(value)
                updated = None if ref in removed and not find_controller_ref(value) else pod
                yield Workload(ref, pod, updated, pods=(value,) if has_started else (), is_load=bool(find_controller_ref(value)))

    def find_order(self, value: Json) -> Order:
        """Return when the deployer applies an object. The installation of a dump is over."""
        deployer = self.problem.deployer
        if deployer is None or value["kind"] == "CronJob":
            return Order()
        install = [] if self.is_dump else list_steps(value, deployer, "install")
        return Order(install, list_steps(value, deployer, "upgrade"), is_awaited(value, deployer))

    def _apply_defaults(self, value: Json, limits: tuple[int, int] | None) -> Json:
        if limits and "replicas" not in value["spec"]:
            value = value | {"spec": value["spec"] | {"replicas": limits[0]}}
        stored = self.api.apply_defaults(_strip_generated_selector(value))
        return stored | {"status": value.get("status") or {}}

    def _apply_update(self, installed: Json | None, value: Json, limits: tuple[int, int] | None) -> Json:
        """Return a workload after the new version is applied. If its spec is unchanged, that is `installed` itself."""
        updated = self._apply_defaults(value, limits)
        if installed is None:
            return updated
        # The autoscaler, not the manifest, says how many replicas there are.
        if limits and make_ref(value) not in self.problem.change.written:
            replicas = min(max(installed["spec"]["replicas"], limits[0]), limits[1])
            updated = updated | {"spec": updated["spec"] | {"replicas": replicas}}
        if updated["spec"] == installed["spec"]:
            return installed
        self.api.require_update(installed, updated)
        return updated


def is_built_in(value: Json) -> bool:
    """Whether an object is of a kind of Kubernetes itself. A Service of Knative is not."""
    version = value.get("apiVersion")
    return (version, value["kind"]) in BY_NAME if version else value["kind"] in RESOURCES


def _complete_node(given: Json) -> Json:
    """Add the hostname label and the allocatable resources, as a node's kubelet would."""
    metadata = given["metadata"]
    status = given.get("status") or {}
    labels = {HOSTNAME: metadata["name"]} | (metadata.get("labels") or {})
    status = status | {"allocatable": status.get("allocatable") or status.get("capacity") or {}}
    return given | {"metadata": metadata | {"labels": labels}, "spec": given.get("spec") or {}, "status": status}


def _collect_domains(nodes: Sequence[Json]) -> Domains:
    return {
        "node": {node["metadata"]["name"] for node in nodes},
        "zone": {node["metadata"]["labels"].get(ZONE) for node in nodes},
    }


def _selects_pods(service: Json) -> bool:
    return bool(service["spec"].get("selector")) and service["spec"].get("type") != "ExternalName"


def _is_reselected(ref: Ref, old: dict[Ref, Json], new: dict[Ref, Json]) -> bool:
    return ref in old and ref in new and old[ref]["spec"].get("selector") != new[ref]["spec"].get("selector")


def _is_modelled(value: Json) -> bool:
    """Whether an object is explored as a workload. A ReplicaSet with an owner is not, and neither is a Job that has started."""
    if value["kind"] == "Job":
        return not (value.get("status") or {}).get("startTime")
    return value["kind"] != "ReplicaSet" or find_controller_ref(value) is None


def find_workload(pod: Json, given: dict[Ref, Json]) -> Ref | None:
    """Return the workload of a pod. If a dump lacks its ReplicaSet, the Deployment is inferred from that set's name."""
    owner = find_controller_ref(pod)
    if owner is None or owner.kind != "ReplicaSet":
        return owner
    if owner in given:
        return find_controller_ref(given[owner]) or owner
    suffix = f"-{(pod['metadata'].get('labels') or {}).get(HASH)}"
    return Ref("Deployment", owner.namespace, owner.name.removesuffix(suffix)) if owner.name.endswith(suffix) else owner


def find_autoscaler_limits(objects: Iterable[Json]) -> dict[Ref, tuple[int, int]]:
    """Return minReplicas and maxReplicas for each workload that has an autoscaler."""
    limits = {}
    for value in objects:
        if value["kind"] == "HorizontalPodAutoscaler":
            spec = value["spec"]
            target = Ref(spec["scaleTargetRef"]["kind"], value["metadata"]["namespace"], spec["scaleTargetRef"]["name"])
            limits[target] = spec.get("minReplicas", 1), spec["maxReplicas"]
    return limits


def _strip_generated_selector(value: Json) -> Json:
    """Remove the selector that a server has generated from a Job's UID, which another server would reject."""
    if value["kind"] != "Job" or value["spec"].get("manualSelector"):
        return value
    template = value["spec"]["template"]
    metadata = template.get("metadata") or {}
    labels = {name: text for name, text in (metadata.get("labels") or {}).items() if name not in UID_LABELS}
    spec = {name: content for name, content in value["spec"].items() if name != "selector"}
    return value | {"spec": spec | {"template": template | {"metadata": metadata | {"labels": labels}}}}
