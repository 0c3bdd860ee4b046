"""Finds the field of the manifests that causes a violation, such as the `minAvailable` that blocks a drain.

What is stuck has `causes`, each of which belongs to some fields. An outage has none, so what has taken the pods away decides.
This only places a finding, and never decides a verdict.
"""

import re
from collections.abc import Iterable, Iterator

from kubeproof.conformance.manifests.explanations.hints import find_failed_kinds, find_shared_claim
from kubeproof.conformance.manifests.explanations.narratives import INSTALL, format_ref
from kubeproof.conformance.manifests.explanations.remedies import BUDGET
from kubeproof.conformance.manifests.explanations.selectors import find_selected
from kubeproof.conformance.manifests.model.causes import Cause, Reason
from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits
from kubeproof.conformance.manifests.model.events import applies_change
from kubeproof.conformance.manifests.outcomes import PORT_RENAMED, Counterexample
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.review.citing import Keys, WrittenField
from kubeproof.conformance.manifests.review.resolving import find_naming_paths
from kubeproof.conformance.manifests.review.wiring import AUTOSCALERS_ACTIVE, PORTS_SERVED
from kubeproof.conformance.run.results.details.manifests import Suspect
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field, walk
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Ref, make_ref
from kubeproof.impl.apiserver import quantities

LIMITS = ("spec minAvailable", "spec maxUnavailable")
VOLUMES = ("claimName", "storageClassName", "volumeClaimTemplates")
NODES = ("nodeName", "nodeSelector", "nodeAffinity")
FIELDS_BY_RULE = {
    "InterPodAffinity": ("podAntiAffinity",),
    "InterPodAffinity/podAffinity": ("podAffinity",),
    "NodeAffinity": NODES,
    "NodeName": NODES,
    "NodePorts": ("hostPort", "hostNetwork"),
    "NodeResourcesFit": ("spec replicas",),
    "TaintToleration": ("tolerations",),
    "VolumeBinding": VOLUMES,
    "VolumeRestrictions": VOLUMES,
    "VolumeZone": VOLUMES,
}
"""The fields of a workload that each rule of the scheduler reads, as the last keys of their paths."""
FIELDS_BY_REASON = {
    Reason.ADMISSION: ("priorityClassName", "runtimeClassName"),
    Reason.VOLUME_ATTACHED: VOLUMES,
    Reason.DEAD_NODE: ("nodeName", "tolerations"),
}
ADMITTING = {Reason.QUOTA: ("ResourceQuota",), Reason.ADMISSION: ("LimitRange", "Namespace")}
INSUFFICIENT = re.compile(r"Insufficient (\S*\w)")
"""The message of kube-scheduler."""

Culprit = tuple[Ref, WrittenField]


def find_culprit(example: Counterexample, inputs: Inputs) -> Culprit | None:
    """Return the most likely field, with its object. There is none if the mistake is an omission."""
    for ref, field in _Suspects(example, inputs).list_all():
        inner = [keys for keys, _ in walk(field.value)]
        if len(inner) == 1:  # as in a selector with one label
            return ref, WrittenField(field.origin, (*field.keys, *inner[0]))
        return ref, field
    return None


def list_suspects(example: Counterexample, inputs: Inputs) -> list[Suspect]:
    """Return the fields that bear on a counterexample, and the objects that block it or that it lacks."""
    fields = [(ref, field.keys) for ref, field in _Suspects(example, inputs).list_all()]
    fields += [(budget, ()) for write in example.blocked for budget in write.budgets]
    for cause in example.causes:
        match cause.reason, cause.details:
            case Reason.MISSING_OBJECT, (kind, namespace, name, _):
                fields.append((Ref(kind, namespace, name), ()))
            case Reason.QUOTA | Reason.ADMISSION, _:
                fields += [(ref, ()) for ref in inputs.origins if ref.kind in ADMITTING[cause.reason]]
    return [Suspect(format_ref(ref), [*keys]) for ref, keys in dict.fromkeys(fields)]


class _Suspects:
    """Yields the written fields that bear on a counterexample, the most likely first."""

    def __init__(self, example: Counterexample, inputs: Inputs) -> None:
        self._example = example
        self._inputs = inputs
        self._objects = inputs.by_ref
        self._workloads = example.workloads
        self._subject = example.violation.objects[:1]

    def list_all(self) -> Iterator[Culprit]:
        """Yield the fields of each cause, and then those of the property."""
        violation = self._example.violation
        if claim := find_shared_claim(self._example, self._inputs):
            yield from self._find(self._workloads, "claimName", value=claim.name)
        for cause in self._example.causes:
            yield from self._list_for_cause(cause)
        if violation.property == PORTS_SERVED or violation.code == PORT_RENAMED:
            yield from self._find(self._subject, "targetPort")
        elif violation.property == AUTOSCALERS_ACTIVE:
            yield from self._find(self._subject, "scaleTargetRef name")
        elif violation.property in ("available", "budget_kept"):
            yield from self._list_for_outage()

    def _list_for_cause(self, cause: Cause) -> Iterator[Culprit]:
        workloads = self._workloads
        blocking = self._select_covering(budget for write in self._example.blocked for budget in write.budgets)
        match cause.reason, cause.details:
            case Reason.STRICT_BUDGET, ():
                yield from self._find(blocking, *LIMITS)
            case Reason.STRICT_BUDGET | Reason.SEVERAL_BUDGETS, _:
                yield from self._find(blocking, "spec selector")
            case Reason.UNSCHEDULABLE, rules:
                for rule in rules:
                    if rule == "NodeResourcesFit":
                        yield from self._find_lacking_resources()
                    yield from self._find(workloads, *FIELDS_BY_RULE.get(rule, ()))
                    yield from self._find_constraint(rule.partition("/")[2])
            case Reason.SKEW, (key,):
                yield from self._find_constraint(key)
            case Reason.PROBE, (container, probe):
                ports = self._find(workloads, f"{probe} httpGet port", f"{probe} tcpSocket port")
                yield from (each for each in ports if _get_sibling(each[1], 3, "name") == container)
            case Reason.MISSING_OBJECT, (kind, _, name, key):
                yield from self._find_reference(kind, name, key)
            case Reason.CONTAINER, ("runAsNonRoot",):
                yield from self._find(workloads, "runAsUser", value=0)
            case Reason.QUOTA, (resource,):
                yield from self._find(self._list_kind("ResourceQuota"), f"spec hard {resource}")
            case Reason.QUOTA, ():
                yield from self._find(workloads, "containers resources", "containers name")
            case Reason.ADMISSION, ("LimitRange", _):
                yield from self._find(workloads, "containers resources")
            case Reason.ADMISSION, ("PodSecurity",):
                yield from self._find(workloads, "privileged", "hostNetwork", "hostPID", "hostIPC", value=True)
                yield from self._find(workloads, "hostPath", "securityContext", "containers name")
            case Reason.WEBHOOK, _:
                for ref, name in self._example.webhooks:
                    yield from self._find([ref], "webhooks name", value=name)
            case Reason.FIELD, ("requests", resource):
                names = self._find(workloads, "containers name")
                yield from (each for each in names if _get_sibling(each[1], 1, "resources", "requests", resource) is None)
            case Reason.FIELD, ("container", name):
                yield from self._find(self._subject, "container", value=name)
            case Reason.FIELD, (name,):
                yield from self._find(self._subject, f"scaleTargetRef {name}")
            case reason, _:
                yield from self._find(workloads, *FIELDS_BY_REASON.get(reason, ()))

    def _list_for_outage(self) -> Iterator[Culprit]:
        workloads = self._workloads
        verbs = {write.verb for step in self._example.steps if step.stage != INSTALL for write in step.writes}
        if applies_change(self._example.event):
            yield from self._find_changed(self._subject, "selector")
        if "preempt" in verbs:
            yield from self._find(workloads, "priorityClassName")
        if "evict" in verbs:
            yield from self._find(self._select_covering(self._list_kind(BUDGET)), *LIMITS)
        if "apply" in verbs:
            yield from self._find(workloads, "strategy type", value="Recreate")
            yield from (each for each in self._find(workloads, "rollingUpdate maxUnavailable") if each[1].value not in (0, "0%"))
            yield from self._find_changed(workloads, "replicas")
        # Unless the event applies a manifest, the size of an autoscaled workload does not depend on what is written.
        autoscaled = {} if "apply" in verbs else find_autoscaler_limits(self._inputs.objects)
        yield from self._find([ref for ref in workloads if ref not in autoscaled], "spec replicas", value=1)
        lost = find_failed_kinds(self._example)
        if "Zone" in lost:
            yield from self._find_pins(ZONE)
        if lost & {"Node", "Zone"}:  # A budget prevents no failure.
            yield from self._find_pins(HOSTNAME)
            yield from self._find(workloads, "nodeName", "podAffinity")
        else:
            yield from self._find(self._subject, *LIMITS)

    def _find_pins(self, label: str) -> Iterator[Culprit]:
        """Yield the fields that allow only one value of a node's label."""
        yield from self._find(self._workloads, f"nodeSelector {label}")
        for ref, field in self._find(self._workloads, "nodeSelectorTerms matchExpressions values"):
            is_selected = _get_sibling(field, 1, "key") == label and _get_sibling(field, 1, "operator") == "In"
            has_other_term = WrittenField(field.origin, (*field.keys[:-4], 1)).value is not None
            if is_selected and len(field.value) == 1 and not has_other_term:
                yield ref, field

    def _find(self, refs: Iterable[Ref], *endings: str, value: object = None) -> Iterator[Culprit]:
        """Yield the fields whose paths end with some keys, apart from positions in lists. They must have the `value`, if any."""
        origins = [(ref, self._inputs.origins[ref]) for ref in refs if ref in self._inputs.origins]
        for ending in endings:
            for ref, origin in origins:
                for keys, child in walk(WrittenField(origin).value):
                    if _ends_with(keys, ending.split()) and child is not None and value in (None, child):
                        yield ref, WrittenField(origin, keys)

    def _find_lacking_resources(self) -> Iterator[Culprit]:
        """Yield the requests that the scheduler calls insufficient, the largest first. A limit is the default of a request."""
        last = self._example.steps[-1].placement if self._example.steps else self._example.start
        messages = " ".join(pod.message for pod in last.pods if pod.workload in self._workloads)
        for resource in dict.fromkeys(INSUFFICIENT.findall(messages)):
            for field in ("requests", "limits"):
                amounts = self._find(self._workloads, f"resources {field} {resource}")
                yield from sorted(amounts, key=lambda each: quantities.parse(each[1].value).nanos, reverse=True)

    def _find_constraint(self, topology_key: str) -> Iterator[Culprit]:
        return self._find(self._workloads, "topologySpreadConstraints topologyKey", value=topology_key)

    def _find_reference(self, kind: str, name: str, key: str) -> Iterator[Culprit]:
        if key:
            yield from self._find(self._workloads, "configMapKeyRef key", "secretKeyRef key", "items key", value=key)
        for ref in self._workloads:
            if origin := self._inputs.origins.get(ref):
                for keys in find_naming_paths(WrittenField(origin, ("spec",)).value, kind, name):
                    yield ref, WrittenField(origin, ("spec", *keys))

    def _find_changed(self, refs: Iterable[Ref], name: str) -> Iterator[Culprit]:
        old = {make_ref(value): value for value in self._inputs.old or ()}
        for ref in refs:
            if ref in old and get_field(old[ref], ("spec", name)) != get_field(self._objects.get(ref), ("spec", name)):
                yield from self._find([ref], f"spec {name}")

    def _list_kind(self, kind: str) -> list[Ref]:
        namespaces = {ref.namespace for ref in self._workloads}
        return [ref for ref in self._objects if ref.kind == kind and ref.namespace in namespaces]

    def _select_covering(self, budgets: Iterable[Ref]) -> list[Ref]:
        """Return those of some budgets that select one of the workloads."""
        own = {ref: self._objects[ref] for ref in self._workloads if ref in self._objects}
        return [ref for ref in budgets if ref in self._objects and find_selected(ref, own | {ref: self._objects[ref]})]


def _ends_with(keys: Keys, ending: list[str]) -> bool:
    return keys[-1] == ending[-1] and [key for key in keys if isinstance(key, str)][-len(ending) :] == ending


def _get_sibling(field: WrittenField, levels: int, *keys: str) -> object:
    """Return a value within the field that is so many levels above another."""
    return WrittenField(field.origin, (*field.keys[:-levels], *keys)).value
