"""Selects the plans that need only a client, and says what each needs of a cluster."""

import os
from collections.abc import Iterator, Sequence
from http import HTTPStatus
from pathlib import Path
from typing import NamedTuple

import yaml

from kubeproof.conformance.conform.cluster.api import KINDS
from kubeproof.conformance.conform.cluster.isolation import find_obstacle, list_fields
from kubeproof.conformance.conform.cluster.steps import make_object
from kubeproof.conformance.conform.cluster.survey import OF_NODES, load_probes
from kubeproof.conformance.conform.components import GENERATED, find_shipped
from kubeproof.conformance.conform.generated.plan import GeneratedPlan
from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster, Snapshot
from kubeproof.conformance.operators.harness.control_plane.replacement import BINDER, NODE_LIFECYCLE, TAINT_EVICTION
from kubeproof.conformance.operators.harness.control_plane.steps import describe_step, list_requests
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.plan import Plan, parse_plan, read_plan
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.text.credentials import conceal_output
from kubeproof.conformance.serve.manifests import message_of
from kubeproof.conformance.systems.kubernetes.objects.validity import find_type_problem
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.node import images, stand_in

CONTROLLERS = {
    "CronJob": ("cronjob-controller", "job-controller"),
    "DaemonSet": ("daemonset-controller", SCHEDULER),
    "Deployment": ("deployment-controller", "replicaset-controller"),
    "Endpoints": ("endpointslice-mirroring-controller",),
    "Job": ("job-controller",),
    "PersistentVolume": (BINDER,),
    "PersistentVolumeClaim": (BINDER,),
    "PodDisruptionBudget": ("disruption-controller",),
    "ReplicaSet": ("replicaset-controller",),
    "ReplicationController": ("replicationcontroller-controller",),
    "ResourceQuota": ("resourcequota-controller",),
    "StatefulSet": ("statefulset-controller",),
}
"""The components without which a plan with an object of a kind makes no sense."""
VOLUME = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/data"}}
VOLUMES = 3
"""A plan with templates of claims gets so many volumes, in place of a provisioner."""
SIMULATED_FIELDS = (
    "nodeName",
    "status",
    "accessModes",
    "initContainers",
    "priorityClassName",
    "runtimeClassName",
    f"{stand_in.PREFIX}behavior",
)
HOST_FIELDS = ("hostPort", "hostNetwork", "hostPID", "hostIPC", "hostPath", "privileged", "ephemeralContainers")
"""With these, a pod would take the traffic of a real node, reach into that node, or run an image that the user has not chosen."""
KUBELET_PLANS = {path.stem: path for path in sorted(Path(__file__).with_name("kubelet_plans").glob("*.yaml"))}
"""These test the cluster's own kubelets. They count only on containers that keep running, and start their pods in the setup."""


class Case(NamedTuple):
    """A plan with its name, and the moves from which it was `generated`."""

    name: str
    plan: Plan
    generated: GeneratedPlan | None = None

    @property
    def setup(self) -> list[Step]:
        """The steps that make its initial state."""
        values = [manifest.value for manifest in self.plan.setup]
        fields = list_fields([*values, *(step.value for step in self.plan.steps)])
        if any(key == "volumeClaimTemplates" for key, _ in fields):
            values[:0] = [make_object("PersistentVolume", f"spare-{number}", spec=VOLUME) for number in range(VOLUMES)]
        return [Step("patch" if value["kind"] == "Node" else "create", value) for value in values]

    @property
    def steps(self) -> list[Step]:
        """All its steps, from the setup on."""
        return [*self.setup, *self.plan.steps]

    @property
    def kinds(self) -> set[str]:
        """The kinds that it writes."""
        return {step.value["kind"] for step in self.steps if "kind" in step.value}

    @property
    def is_about_kubelets(self) -> bool:
        """Whether it tests the cluster's own kubelets."""
        return self.name in KUBELET_PLANS

    @property
    def needs(self) -> set[str]:
        """The components that its objects need."""
        if self.is_about_kubelets:
            return {SCHEDULER}
        return {component for kind in self.kinds for component in CONTROLLERS.get(kind, ())}

    @property
    def features(self) -> list[str]:
        """The components that it tests."""
        if self.is_about_kubelets:
            return [KUBELET]
        return [name for name in self.plan.replaces if name in load_probes()] or sorted(self.needs) or [SCHEDULER]

    @property
    def needs_own_nodes(self) -> bool:
        """Whether it changes nodes, or decides how containers behave."""
        if self.is_about_kubelets:
            return False
        is_about_nodes = not {SCHEDULER, *OF_NODES}.isdisjoint(self.plan.replaces)
        # The setup of each generated plan labels nodes, which its steps need not use.
        steps = self.plan.steps if self.generated else self.steps
        return is_about_nodes or bool(self.plan.images) or any(map(needs_own_nodes, steps))

    @property
    def may_lose_nodes(self) -> bool:
        """Whether it can have the step lose-node. For these controllers the Node would stay, and be unreachable for all."""
        return {NODE_LIFECYCLE, TAINT_EVICTION}.isdisjoint(self.plan.replaces)

    def list_obstacles(self) -> Iterator[str]:
        """Yield what it uses that a client cannot test."""
        yield from filter(None, map(find_obstacle, self.steps))
        if not self.may_lose_nodes:
            yield from ("the step lose-node in a test of unreachable nodes" for step in self.steps if step.verb == "lose-node")
        yield from (f"the component {name}" for name in self.plan.replaces if name not in load_probes())
        for invariant in self.plan.invariants:
            yield from (f"the kind {kind.name}" for kind in invariant.kinds if kind.name not in KINDS)
        if self.plan.container:
            yield "`deploy`"


def needs_own_nodes(step: Step) -> bool:
    """Whether a step works, or is harmless, only with simulated kubelets."""
    return step.value.get("kind") in ("Node", "DaemonSet", "Job", "CronJob") or any(
        key in SIMULATED_FIELDS
        or (key in HOST_FIELDS and bool(value))
        or (key == "image" and images.name_of(str(value)) in images.BEHAVIOURS)
        for key, value in list_fields(step.value)
    )


def _read_shipped(path: Path) -> Plan:
    """A generated plan has no mistake whose line a message would name. Finding the lines would delay a run by a second."""
    if path.parent != GENERATED:
        return read_plan(str(path))
    return parse_plan(yaml.load(path.read_bytes(), getattr(yaml, "CSafeLoader", yaml.SafeLoader)), str(path))


def load_shipped() -> list[Case]:
    """Return the shipped plans that need only a client."""
    cases = [Case(name, _read_shipped(path)) for name, path in find_shipped().items()]
    return [case for case in cases if not any(case.list_obstacles())]


def load_written() -> list[Case]:
    """Return those of them that are not generated."""
    return [case for case in load_shipped() if Path(case.plan.file).parent != GENERATED]


def load_cases(names: Sequence[str]) -> list[Case]:
    """Return the plans with these names or files. Raises InvalidInput."""
    shipped = find_shipped() | KUBELET_PLANS
    require_known("PLAN", [name for name in names if not (os.path.isfile(name) or Path(name).suffix)], shipped)
    cases = [Case(name, _read_shipped(shipped[name]) if name in shipped else read_plan(name)) for name in dict.fromkeys(names)]
    for case in cases:
        for obstacle in case.list_obstacles():
            raise InvalidInput(case.name, None, f"expected a plan that stays in a sandbox of the cluster, but it uses {obstacle}")
        if case.name not in shipped:
            require_valid_objects(case)
    return cases


def require_valid_objects(case: Case) -> None:
    """Raise InvalidInput for an object that any cluster must reject, so that the tested one is not blamed."""
    operator = case.plan.make_operator(())._replace(replaces=(), needs=("serviceaccount-controller",))
    reference = Cluster(operator, Snapshot(), DEFAULT.root_ca)
    reference.converge()
    for step in case.steps:
        kind = step.value.get("kind")
        problem = find_type_problem(step.value, KINDS[kind].api_version, kind) if kind else ""
        if not problem and step.verb == "create" and not step.is_optional:
            [response] = map(reference.read, list_requests(step, reference))
            if response.code == HTTPStatus.UNPROCESSABLE_ENTITY:
                problem = conceal_output(message_of(response))
        if problem:
            raise InvalidInput(case.name, None, f"expected a valid object in the step `{describe_step(step)}`: {problem}")
