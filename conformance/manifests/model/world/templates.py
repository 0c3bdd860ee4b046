"""Interns the pods of a search of `kubeproof manifests`, so that a state can store each pod as one integer.

A `Template` is a pod after admission, without a generated name or a node, together with facts that the search needs all the
time: which Services and budgets select it, and which claims it uses. A pod in a state is the number of its template plus its
phase (`state.py`). `Templates.object` turns it back into an API object when code of `impl/` must read it.

Controllers only copy most of a pod template. To make their calls cheap, they get an *abridged* one, in which a digest stands
for the rest.
"""

import json
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from functools import cache
from hashlib import sha256
from typing import Any

from kubeproof.conformance.manifests.model.cluster.groups import Group
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.needs import Needs, find_needs
from kubeproof.conformance.manifests.model.cluster.obstacles import (
    NO_OBSTACLES,
    Obstacles,
    find_failing_probe,
    find_obstacles,
)
from kubeproof.conformance.manifests.model.cluster.workloads import NEVER_READY, get_pod_template
from kubeproof.conformance.manifests.model.events import Version
from kubeproof.conformance.manifests.model.state import (
    AVAILABLE,
    AWAITED,
    COMPLETED,
    LONG_AGO,
    NO_POD,
    NOMINATED,
    NOW,
    PHASE,
    PREEMPTED,
    READY,
    STARTING,
    TEMPLATE,
    TERMINATING,
    UNREADY,
    State,
)
from kubeproof.conformance.manifests.model.world.pod_statuses import NO_MARKS, Marks, build_status
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.controllers.daemon_pods import REQUIRED
from kubeproof.impl.node.images import behaviour
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.claims import claim_names

ANY_NODE = "any-node"
READ_BY_CONTROLLER = {
    "DaemonSet": ("nodeName", "nodeSelector", "affinity", "tolerations", "hostNetwork"),
    "StatefulSet": ("volumes",),
    "Job": ("restartPolicy",),
}
"""The fields of a pod's specification that its controller reads. It only copies the others."""
LEFT_OUT = ("nodeName", "resourceClaims", "schedulingGates")
GRACE_S = 30
AGE_S = 1000


@dataclass(frozen=True, eq=False)
class Template:
    """What equal pods have in common."""

    pod: Json
    body: Json
    """The pod as its controller submits it."""
    workload: int
    source: str
    """The digest of the workload's template."""
    owner: Json | None
    revision: int
    name: str
    """Empty if names are generated."""
    node_name: str
    """The node that the pod names itself."""
    final: int
    """The phase in which it stays."""
    waits_to_be_available: bool
    is_daemon: bool
    claims: tuple[int, ...]
    services: tuple[int, ...]
    former_services: tuple[int, ...]
    """The Services that select it in the deployed version."""
    budgets: tuple[int, ...]
    rejection: str
    """Why it can never be created."""
    obstacles: Obstacles
    former_budgets: tuple[int, ...]
    """The budgets whose selector changes, and which selected it in the deployed version."""
    needs: Needs
    marks: Marks = NO_MARKS
    unmarked: int = NO_POD
    """The pending pod of the same template without marks, if it has any."""


class Templates:
    """The templates of a group, numbered as they are met."""

    def __init__(self, inventory: Inventory, group: Group, jobs: Collection[int] = (), *, is_detailed: bool = False) -> None:
        """If it `is_detailed`, pods have their whole status. Those of the `jobs` keep their finalizers when they are deleted."""
        self._jobs = jobs
        self._is_detailed = is_detailed
        self._marked: dict[tuple[int, Marks], int] = {}
        self._inventory = inventory
        self._group = group
        self.all: list[Template] = []
        self._numbers: dict[tuple[int, str], int] = {}
        self._stuck: dict[tuple[int, int], int] = {}
        self._sources: dict[str, tuple[Json, int]] = {}
        self.digests = dict(inventory.problem.digests)
        """The digest of each version of each workload, from which the names of its pods derive."""
        self.object = cache(self._build_object)

    def get(self, pod: int) -> Template:
        """Return the template of a pod."""
        return self.all[pod >> TEMPLATE]

    def get_obstacles(self, state: State, pod: int) -> Obstacles:
        """Return what keeps a pod from running in a state."""
        return self.get(pod).obstacles if state.is_pruned else NO_OBSTACLES

    def abridge(self, value: Json, version: Version) -> Json:
        """Return a workload's pod template with a digest, as the container's name, in place of what its controller only
        copies.
        """
        template = get_pod_template(value)
        digest = sha256(json.dumps([make_ref(value), template], sort_keys=True).encode()).hexdigest()[:16]
        digest = self.digests.setdefault("/".join(map(str, (*make_ref(value), *version))), digest)
        self._sources.setdefault(digest, (template, version.number))
        spec = {name: template["spec"][name] for name in READ_BY_CONTROLLER.get(value["kind"], ()) if name in template["spec"]}
        return {
            "metadata": {"labels": template["metadata"].get("labels") or {}},
            "spec": spec | {"containers": [{"name": digest}]},
        }

    def expand(self, value: Json) -> Json:
        """Restore in a template or pod everything that `abridge` has omitted."""
        template, _ = self._sources[get_template_digest(value)]
        annotations = (template["metadata"].get("annotations") or {}) | (value["metadata"].get("annotations") or {})
        spec = template["spec"] | value["spec"] | {"containers": template["spec"]["containers"]}
        return {"metadata": value["metadata"] | ({"annotations": annotations} if annotations else {}), "spec": spec}

    def intern_created(self, workload: int, owner: Json, body: Json) -> int:
        """Return the pending pod that a controller creates with this request body."""
        key = workload, json.dumps(body)
        if key not in self._numbers:
            namespace = owner["metadata"]["namespace"]
            api = self._inventory.api
            whole = self.expand(body)
            admitted = api.admit(namespace, whole)
            pod = whole | {"metadata": whole["metadata"] | {"namespace": namespace}} if isinstance(admitted, str) else admitted
            template = self._build_template(workload, pod, whole, owner, get_template_digest(body))
            rejection = admitted if isinstance(admitted, str) else api.find_quota_rejection(PODS, namespace, whole, ())
            self._numbers[key] = self._add(replace(template, rejection=rejection or template.rejection))
        return self._numbers[key]

    def intern_bare(self, workload: int, pod: Json) -> int:
        """Return the pending pod for an object that no modelled controller owns."""
        key = workload, ""
        if key not in self._numbers:
            owners = [owner["kind"] for owner in pod["metadata"].get("ownerReferences") or ()]
            metadata = get_pod_template(pod)["metadata"] | {name: pod["metadata"][name] for name in ("name", "namespace")}
            own = {"metadata": metadata, "spec": pod["spec"]}
            template = self._build_template(workload, own, own, None, "")
            self._numbers[key] = self._add(replace(template, is_daemon="DaemonSet" in owners or "Node" in owners))
        return self._numbers[key]

    def make_stuck(self, pod: int, phase: int) -> int:
        """Return a variant of a pod that stays in a phase permanently."""
        if (pod, phase) not in self._stuck:
            self._stuck[pod, phase] = self._add(replace(self.get(pod), final=phase)) | phase
        return self._stuck[pod, phase]

    def mark(self, pod: int, **changes: Any) -> int:
        """Return the variant of a pod in which some of its `Marks` are changed."""
        marks = self.get(pod).marks._replace(**changes)
        plain = self.unmark(pod)
        if marks == NO_MARKS:
            return plain
        unmarked = plain & ~(AWAITED | PHASE)
        if (unmarked, marks) not in self._marked:
            self._marked[unmarked, marks] = self._add(replace(self.get(plain), marks=marks, unmarked=unmarked))
        return self._marked[unmarked, marks] | pod & (AWAITED | PHASE)

    def unmark(self, pod: int) -> int:
        """Return a pod without its marks."""
        unmarked = self.all[pod >> TEMPLATE].unmarked
        return pod if unmarked == NO_POD else unmarked | pod & (AWAITED | PHASE)

    def has_ended(self, pod: int) -> bool:
        """Whether a pod has a terminal phase, so that it takes no capacity and no volume."""
        return pod & PHASE == COMPLETED or bool(self.get(pod).marks.ending)

    def _build_object(self, pod: int, node: str, index: int) -> Json:
        """Return a pod as an API object for controllers and the scheduler. `index` distinguishes equal pods."""
        template = self.get(pod)
        phase = pod & PHASE
        name = template.name or f"{pod}/{node}/{index}"
        metadata = template.pod["metadata"] | {"name": name, "uid": name, "resourceVersion": "1", "creationTimestamp": LONG_AGO}
        spec = template.pod["spec"]
        if template.is_daemon and template.owner:
            spec = pin_to_node(spec, node)
        if phase >= STARTING and node and template.marks.shown >= STARTING:
            spec = spec | {"nodeName": node}
        if phase in (TERMINATING, PREEMPTED):
            metadata |= {"deletionTimestamp": timestamp(NOW + GRACE_S), "deletionGracePeriodSeconds": GRACE_S}
            if template.workload not in self._jobs:
                metadata.pop("finalizers", None)  # so that a Job does not count a disruption as a failure
        if template.marks.is_released:
            metadata.pop("finalizers", None)
        if self._is_detailed:
            status = template.pod.get("status", {}) | build_status(spec, phase, template.marks, node)
            if template.is_daemon:  # Of two pods on a node, a DaemonSet's status counts the older one.
                metadata["creationTimestamp"] = timestamp(NOW - AGE_S + (-1 if phase >= TERMINATING else template.revision))
        else:
            status = _build_status(phase, node)
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec, "status": status}

    def _add(self, template: Template) -> int:
        self.all.append(template)
        return (len(self.all) - 1) << TEMPLATE

    def _build_template(self, workload: int, pod: Json, body: Json, owner: Json | None, source: str) -> Template:
        group = self._group
        storage = self._inventory.storage
        info = PodInfo(pod | {"metadata": pod["metadata"] | {"name": "any"}})
        kind = group.workloads[workload].ref.kind
        claims = tuple([storage.number_claim(info.namespace, name) for name in claim_names(info)])
        # The pod of a CronJob or a hook serves nothing, and must not hide an outage.
        served = () if group.workloads[workload].is_recurring else group.services
        portless = {
            number for number, service in enumerate(served) if self._inventory.is_portless(service, group.workloads[workload])
        }
        services = [(service, {"matchLabels": service["spec"]["selector"]}) for service in served]
        former_services: list[tuple[Json, Json | None]] = []
        for service in served:
            labels = self._inventory.old_selectors.get(make_ref(service))
            former_services.append((service, {"matchLabels": labels} if labels else None))
        former_budgets = [(budget, self._inventory.former_selectors.get(make_ref(budget))) for budget in group.budgets]
        volumes = [volume for volume in pod["spec"].get("volumes") or () if "ephemeral" not in volume]
        spec = {name: value for name, value in pod["spec"].items() if name not in LEFT_OUT} | {"volumes": volumes}
        return Template(
            pod=pod | {"spec": spec},
            body=body,
            workload=workload,
            source=source,
            owner=owner,
            revision=self._sources[source][1] if source else 0,
            name=body["metadata"].get("name", ""),
            node_name=info.node_name,
            final=COMPLETED if kind in ("Job", "CronJob") else _predict_final_phase(info),
            waits_to_be_available=bool(owner and owner["spec"].get("minReadySeconds")),
            is_daemon=kind == "DaemonSet",
            claims=claims,
            services=tuple(
                [
                    number
                    for number in _find_selecting(services, info)
                    if number not in portless and self._has_ports(group.services[number], pod)
                ]
            ),
            former_services=tuple([number for number in _find_selecting(former_services, info) if number not in portless]),
            budgets=_find_selecting([(budget, budget["spec"].get("selector")) for budget in group.budgets], info),
            needs=find_needs(group.workloads[workload].versions[-1], body),
            rejection=next(filter(None, [storage.claims[claim].rejection for claim in claims]), ""),
            obstacles=find_obstacles(self._inventory.problem.change.missing, group.workloads[workload].ref, body["spec"]),
            former_budgets=_find_selecting(former_budgets, info),
        )

    def _has_ports(self, service: Json, pod: Json) -> bool:
        rerouting = self._inventory.reroutings.get(make_ref(service))
        return rerouting is None or rerouting.serves(pod)


def get_template_digest(value: Json) -> str:
    """Return the digest in an abridged template, or in a pod that was made from one."""
    return str(value["spec"]["containers"][0]["name"])


def pin_to_node(spec: Json, node: str) -> Json:
    """Return the spec of a DaemonSet's pod with its node affinity set to another node."""
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [node]}]}]
    node_affinity = spec["affinity"]["nodeAffinity"] | {REQUIRED: {"nodeSelectorTerms": terms}}
    return spec | {"affinity": spec["affinity"] | {"nodeAffinity": node_affinity}}


def _find_selecting(selectors: Sequence[tuple[Json, Json | None]], pod: PodInfo) -> tuple[int, ...]:
    """Return the indexes of the objects whose selector matches a pod in their namespace."""
    numbers = []
    for number, (value, selector) in enumerate(selectors):
        if value["metadata"]["namespace"] == pod.namespace and selector_of(selector).matches(pod.labels):
            numbers.append(number)
    return tuple(numbers)


def _predict_final_phase(pod: PodInfo) -> int:
    behaviours = [behaviour(container["image"]) for container in pod.spec["containers"]]
    if not all(container.starts for container in behaviours):
        return STARTING
    if find_failing_probe(dict(pod.spec)):
        return UNREADY
    return AVAILABLE if all(container.is_ready for container in behaviours) and NEVER_READY not in pod.annotations else UNREADY


def _build_status(phase: int, node: str) -> Json:
    since = timestamp(NOW) if phase == READY else LONG_AGO
    conditions = [{"type": "Ready", "status": str(phase in (READY, AVAILABLE)), "lastTransitionTime": since}]
    if phase == PREEMPTED:
        conditions.append({"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"})
    status: Json = {"phase": "Running"}
    if phase <= STARTING:
        status["phase"] = "Pending"
    elif phase == COMPLETED:
        status["phase"] = "Succeeded"
    if phase == NOMINATED:
        status["nominatedNodeName"] = node
    if phase >= STARTING:
        status["startTime"] = LONG_AGO
    return status | {"conditions": conditions}
