"""`Workload`: an object that has pods, as `kubeproof manifests` explores it.

It combines the deployed and the new manifest of the object with its autoscaler's limits, and with its pods if the input is a
dump. `build_version` produces the object that a rollout applies; without `--from`, it changes an annotation of the template, as
`kubectl rollout restart` does. `count_replicas` and `count_peak_pods` give upper bounds on its pods during an event, for the
analysis of capacity and quotas.
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from typing import NamedTuple

from kubeproof.conformance.manifests.model.events import EARLIER, FAULTS, INSTALLED, Stage, Version
from kubeproof.conformance.systems.kubernetes.inputs.applying.hooks import Step
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

ROLLING = ("Deployment", "StatefulSet", "DaemonSet")
KINDS = (*ROLLING, "ReplicaSet", "Job", "Pod")
RESTARTED = "kubectl.kubernetes.io/restartedAt"
NEVER_READY = "kubeproof.io/never-ready"
REPLICAS_MAX = 10_000
"""A workload with more is not explored. A limit cannot interrupt a reconcile, and one that reads so many pods takes a second."""


class Order(NamedTuple):
    """The steps at which a deployer applies an object, and whether its later steps wait for it."""

    install: Sequence[Step] = ()
    upgrade: Sequence[Step] = ()
    is_awaited: bool = False


@dataclass(frozen=True, eq=False)
class Workload:
    """A Deployment, StatefulSet, DaemonSet, ReplicaSet or Job, or a pod that none of them owns."""

    ref: Ref
    installed: Json | None
    updated: Json | None
    """What the first rollout applies: the same object, unless two versions were given. None if the new version lacks it."""
    is_restarted: bool = True
    """Whether the first rollout changes the template by itself. It does not if two versions were given."""
    pods: tuple[Json, ...] = ()
    """Its pods in a dump."""
    limits: tuple[int, int] | None = None
    """The minReplicas and maxReplicas of its autoscaler."""
    is_load: bool = False
    """Whether it is the pod of a controller that is not modelled. Nothing is required of it."""
    sets_replicas: bool = False
    """Whether a rollout overrides the replicas that its autoscaler has chosen."""
    reset: int | None = None
    """The replicas that it sets outside the limits of the autoscaler, until that corrects them."""
    omits_replicas: bool = False
    """Whether only the first rollout does so, by removing the field."""
    is_recurring: bool = False
    """Whether it is a CronJob or a hook. Its objects are then the Job of one run."""
    is_transient: bool = False
    """Whether it is recurring and no budget selects its pods, so that its earlier runs have left nothing that matters."""
    order: Order = field(default_factory=Order)
    keeps_images: bool = False

    def takes_part(self, stages: Sequence[Stage]) -> bool:
        """Whether it has pods during an event. A hook needs the installation or the upgrade to which it belongs."""
        if not self.is_transient or self.ref.kind == "CronJob":
            return True
        if len(stages) == 1:
            return bool(self.order.install)
        return bool(self.order.upgrade) and any(stage.is_upgrade for stage in stages)

    def build_version(self, version: Version) -> Json | None:
        """Return the object as it is in a version, or None if that version lacks it."""
        value = self.installed if version in (INSTALLED, EARLIER) else self.updated
        if value is None or not self.is_invented(version):
            return value
        template = value["spec"]["template"]
        added = {RESTARTED: str(version.number)}
        if version.is_bad:
            added[NEVER_READY] = "true"
        metadata = template["metadata"] | {"annotations": (template["metadata"].get("annotations") or {}) | added}
        return value | {"spec": value["spec"] | {"template": template | {"metadata": metadata}}}

    def is_invented(self, version: Version) -> bool:
        """Whether a version differs from those that were given."""
        is_as_given = version == INSTALLED or (version == Version(1) and not self.is_restarted)
        return not is_as_given and self.ref.kind in ROLLING

    def has_invented_images(self, version: Version) -> bool:
        """Whether the search of an invariant gives a version later images than those that were given."""
        return version.number > 0 and self.is_invented(version) and not (self.keeps_images and version == Version(1))

    @property
    def versions(self) -> list[Json]:
        """The objects that were given."""
        given = [self.installed] if self.installed is self.updated else [self.installed, self.updated]
        return [value for value in given if value is not None]

    @property
    def is_scaled_up(self) -> bool:
        """Whether it starts above the minimum of its autoscaler."""
        return self.limits is not None and self.count_replicas(()) > max(1, self.limits[0])

    def overrides_autoscaler(self, version: Version) -> bool:
        """Whether applying a version writes the replicas. Returning to the installed template does not."""
        is_written = version.number == 1 or (version.number > 1 and not self.omits_replicas)
        return is_written and (self.sets_replicas or self.reset is not None)

    def get_reset(self, version: Version) -> int | None:
        """Return the replicas outside the limits of its autoscaler that applying a version sets, if it does."""
        return self.reset if self.overrides_autoscaler(version) else None

    def is_changed(self, old: Version, new: Version) -> bool:
        """Whether applying a version after another one does anything."""
        return self.build_version(old) != self.build_version(new) or self.get_reset(new) is not None

    def count_changes(self, stages: Sequence[Stage]) -> int:
        """Return how many of the versions that the stages apply differ from their predecessor."""
        versions = [INSTALLED, *[version for stage in stages for version in stage.versions]]
        return sum(self.is_changed(old, new) for old, new in pairwise(versions))

    def count_replicas(self, stages: Sequence[Stage]) -> int:
        """Return the most replicas that it requests during an event. For a DaemonSet, that is per node."""
        wanted = [value["spec"].get("replicas", value["spec"].get("parallelism", 1)) for value in self.versions]
        if self.limits and any("scale" in stage.events for stage in stages):
            wanted.append(self.limits[1])
        return int(max(*wanted, self.reset or 0))

    def count_completions(self) -> int:
        """Return the most pods that must succeed, which is 0 except for a Job."""
        return int(max(value["spec"].get("completions", 0) for value in self.versions))

    def list_readiness_gates(self) -> list[str]:
        """Return the types of the conditions for which the pods of some version wait."""
        specs = [get_pod_template(version)["spec"] for version in self.versions]
        return sorted({gate["conditionType"] for spec in specs for gate in spec.get("readinessGates") or ()})

    def count_ordinals(self, *, is_scaled: bool) -> int:
        """Return for how many pods of a StatefulSet a search may need claims, at first or with its autoscaler and its dump."""
        counts = [self.count_replicas(())]
        if is_scaled:
            counts += [self.limits[1] if self.limits else 0, len(self.pods)]
        return max([count for count in counts if count <= REPLICAS_MAX], default=0)

    def is_too_large(self, stages: Sequence[Stage]) -> bool:
        """Return whether it has more pods during an event than can be explored."""
        return max(self.count_replicas(stages), len(self.pods)) > REPLICAS_MAX

    def count_peak_pods(self, stages: Sequence[Stage]) -> int:
        """Return the most pods, terminating ones included, that occupy usable nodes at a time. For a DaemonSet, per node."""
        if self.ref.kind in ("StatefulSet", "Pod") or (self.ref.kind == "DaemonSet" and not self._surges):
            return (
                self.count_replicas(stages) if self.ref.kind == "DaemonSet" else max(self.count_replicas(stages), len(self.pods))
            )
        # Each rollout can add a full set of pods while the old ones terminate. So can a disruption during it, and a failover.
        generations = 1
        for number, stage in enumerate(stages):
            changes = self.count_changes(stages[: number + 1]) - self.count_changes(stages[:number])
            is_disturbed = changes and (self.reset is not None or any(event in (*FAULTS, "scale") for event in stage.events))
            overlapping = 1 + changes
            if is_disturbed:
                overlapping += 1
            if "failover" in stage.events:
                overlapping += 1
            generations = max(generations, overlapping)
        wanted = generations * self.count_replicas(stages)
        return wanted if self.ref.kind == "DaemonSet" else wanted + max(0, len(self.pods) - self.count_replicas(stages))

    @property
    def _surges(self) -> bool:
        limits = [value["spec"]["updateStrategy"].get("rollingUpdate") or {} for value in self.versions]
        return any(limit.get("maxSurge") not in (None, 0, "0%") for limit in limits)


def get_pod_template(value: Json) -> Json:
    """Return the pod template of a workload. A bare pod is its own template."""
    if value["kind"] != "Pod":
        template: Json = value["spec"]["template"]
        return template
    metadata = {name: value["metadata"][name] for name in ("labels", "annotations") if value["metadata"].get(name)}
    return {"metadata": metadata, "spec": value["spec"]}
