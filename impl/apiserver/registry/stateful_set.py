"""StatefulSet: pods with names and volumes of their own."""

from collections.abc import Iterator
from types import MappingProxyType

from kubeproof.impl.apiserver.checks import amount_or_percentage, at_least, at_most_all, formed, is_zero
from kubeproof.impl.apiserver.defaults import fill, part
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, not_supported
from kubeproof.impl.apiserver.names import LABEL
from kubeproof.impl.apiserver.registry import persistent_volume_claim, pod_template
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy
from kubeproof.impl.release import Behaviour, Release

COUNTS = ("replicas", "readyReplicas", "currentReplicas", "updatedReplicas", "availableReplicas")
CHANGEABLE = (
    "replicas",
    "ordinals",
    "template",
    "updateStrategy",
    "revisionHistoryLimit",
    "persistentVolumeClaimRetentionPolicy",
    "minReadySeconds",
)
RETENTION = ("Retain", "Delete")


class StatefulSetStrategy(Strategy):
    """The claims in its templates are completed like claims that stand alone."""

    name_format = LABEL
    keeps_generation = True
    empty = MappingProxyType({"spec": {"replicas": 0}})
    subresources = ("status",)
    actions = ("scale",)

    def default(self, value: Object) -> None:
        spec = value["spec"]
        pod_template.default(spec["template"])
        fill(spec, podManagementPolicy="OrderedReady", replicas=1, revisionHistoryLimit=10)
        fill(part(spec, "persistentVolumeClaimRetentionPolicy"), whenDeleted="Retain", whenScaled="Retain")
        strategy = spec["updateStrategy"]
        if not strategy.get("type"):  # a client that names the type gets no rollingUpdate
            fill(strategy, type="RollingUpdate", rollingUpdate={})
        if strategy["type"] == "RollingUpdate" and strategy.get("rollingUpdate") is not None:
            fill(strategy["rollingUpdate"], partition=0)
        for claim in spec.get("volumeClaimTemplates") or ():
            _default_claim(claim)

    def adapt(self, value: Object, release: Release) -> None:
        strategy = value["spec"]["updateStrategy"]
        if strategy["type"] != "RollingUpdate" or strategy.get("rollingUpdate") is None:
            return
        if not release.has(Behaviour.STATEFUL_SET_MAX_UNAVAILABLE):
            strategy["rollingUpdate"].pop("maxUnavailable", None)
        if release.has(Behaviour.STATEFUL_SET_LIMITED_BY_DEFAULT):
            strategy["rollingUpdate"].setdefault("maxUnavailable", 1)

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if subresource == "status":
            yield from pod_template.count_problems(value["status"], old, COUNTS, "replicas")
            return
        spec = value["spec"]
        yield from pod_template.selected_problems(spec | {"template": _with_claims(spec)}, "StatefulSet")
        for name in ("replicas", "minReadySeconds"):
            yield from at_least(f"spec.{name}", spec.get(name))
        yield from at_least("spec.ordinals.start", (spec.get("ordinals") or {}).get("start"))
        if (policy := spec["podManagementPolicy"]) not in ("OrderedReady", "Parallel"):
            yield invalid_value("spec.podManagementPolicy", policy, "must be 'OrderedReady' or 'Parallel'")
        if old is None:
            if spec.get("serviceName"):
                yield from formed("spec.serviceName", spec["serviceName"], LABEL)
            for number, claim in enumerate(spec.get("volumeClaimTemplates") or ()):
                yield from persistent_volume_claim.problems(claim["spec"], f"spec.volumeClaimTemplates[{number}].spec")
        for name, policy in spec["persistentVolumeClaimRetentionPolicy"].items():
            if policy not in RETENTION:
                yield not_supported(f"spec.persistentVolumeClaimRetentionPolicy.{name}", policy, RETENTION)
        yield from _strategy(spec["updateStrategy"], "spec.updateStrategy")
        if old is not None and _fixed(spec) != _fixed(old["spec"]):
            yield forbidden_field("spec", f"only {', '.join(CHANGEABLE)} can be updated")


def _default_claim(claim: Object) -> None:
    claim |= {"apiVersion": "v1", "kind": "PersistentVolumeClaim"}
    fill(claim["spec"], volumeMode="Filesystem")
    fill(claim["status"], phase="Pending")


def _with_claims(spec: Object) -> Object:
    """The template as its pods are: each claim is a volume, in the place of one of its name, and the host has other names."""
    template: Object = spec["template"]
    claims = [claim["metadata"].get("name") or "" for claim in spec.get("volumeClaimTemplates") or ()]
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]
    others = [volume for volume in template["spec"].get("volumes") or () if volume.get("name") not in claims]
    own = {"volumes": [*volumes, *others], "hostname": None, "subdomain": None}
    return template | {"spec": template["spec"] | own}


def _fixed(spec: Object) -> Object:
    return {name: value for name, value in spec.items() if name not in CHANGEABLE}


def _strategy(strategy: Object, field: str) -> Iterator[Cause]:
    path, rolling = f"{field}.rollingUpdate", strategy.get("rollingUpdate") or {}
    if strategy["type"] not in ("RollingUpdate", "OnDelete"):
        yield invalid_value(field, strategy, "must be 'RollingUpdate' or 'OnDelete'")
    elif strategy["type"] == "OnDelete":
        if strategy.get("rollingUpdate") is not None:
            yield invalid_value(path, rolling, "only allowed for updateStrategy 'RollingUpdate'")
    else:
        yield from at_least(f"{path}.partition", rolling.get("partition"))
        if (unavailable := rolling.get("maxUnavailable")) is not None:
            yield from amount_or_percentage(f"{path}.maxUnavailable", unavailable)
            yield from at_most_all(f"{path}.maxUnavailable", unavailable)
            if is_zero(unavailable):
                yield invalid_value(f"{path}.maxUnavailable", unavailable, "cannot be 0")


STATEFUL_SET = Kind("apps", "v1", "StatefulSet", "statefulsets", StatefulSetStrategy(), short_names=("sts",), categories=("all",))
