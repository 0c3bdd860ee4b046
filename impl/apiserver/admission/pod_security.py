"""Pods keep to the standard that the labels of their namespace name (pod-security-admission, admission/admission.go)."""

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kubeproof.impl.apiserver.admission.pod_security_standards import Violation, violations
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.errors import Cause, invalid_value
from kubeproof.impl.apiserver.registry.pod_template import TEMPLATES, template_of
from kubeproof.impl.apiserver.selectors import labels_of
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.writes import invalid

LABEL = "pod-security.kubernetes.io/"
LEVELS = "privileged", "baseline", "restricted"
VERSION = re.compile(r"v1\.(0|[1-9][0-9]{0,17})")
LATEST = 1 << 63


class Standard(NamedTuple):
    """A level as it is defined in Kubernetes 1.`minor`."""

    level: str
    minor: int

    def __str__(self) -> str:
        return f'"{self.level}:{"latest" if self.minor == LATEST else f"v1.{self.minor}"}"'

    def list_violations(self, pod: Object, settings: Settings) -> list[Violation]:
        """A server takes `latest`, and any version after its own, for its own (policy/registry.go, EvaluatePod)."""
        return violations(pod, self.level, min(self.minor, settings.minor or settings.release.minor))

    def violated_by(self, pod: Object, settings: Settings) -> str:
        """All violations of a pod or a template; "" if it has none."""
        return ", ".join(f"{reason} ({detail})" for reason, detail in self.list_violations(pod, settings))


class PodSecurity(Admission):
    """Rejects pods, and only warns of templates. There are no exemptions, and no audit log for the mode `audit`."""

    resources = ("namespaces", "pods", *TEMPLATES)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def validate(self, write: Write, context: Context) -> Operation[None]:
        value, resource, subresource = write.value, write.target.kind.resource, write.target.subresource
        if value is None or subresource not in ("", "ephemeralcontainers"):
            return
        if resource == "namespaces":
            self._check_namespace(write, value, context)
        elif resource != "pods":
            _warn(template_of(value, resource), self._labels(write), context)
        elif write.old is None or _images(value) != _images(write.old):
            labels = self._labels(write)
            enforced = _standard(labels, "enforce")
            if found := enforced.violated_by(value, context.settings):
                raise forbidden(write, f"violates PodSecurity {enforced}: {found}")
            _warn(value, labels, context)
        return
        yield

    def _labels(self, write: Write) -> Mapping[str, str]:
        return labels_of(self._caches.get(f"/namespaces/{write.target.namespace}") or {"metadata": {}})

    def _check_namespace(self, write: Write, namespace: Object, context: Context) -> None:
        labels, before = labels_of(namespace), labels_of(write.old) if write.old else {}
        causes = [*_problems(labels)]
        if causes and causes != [*_problems(before)]:
            raise invalid(write.target, namespace, causes)
        new, old = _standard(labels, "enforce"), _standard(before, "enforce")
        if write.old and (new.minor != old.minor or LEVELS.index(new.level) > LEVELS.index(old.level)):
            context.warnings += self._existing_violations(write.target.name, new, context.settings)

    def _existing_violations(self, namespace: str, standard: Standard, settings: Settings) -> list[str]:
        """Warnings about the pods that a namespace has already. Pods with the same violations share one."""
        by_reasons: dict[str, list[str]] = {}
        for pod in self._caches.below(f"/pods/{namespace}"):
            if reasons := ", ".join(each.reason for each in standard.list_violations(pod, settings)):
                by_reasons.setdefault(reasons, []).append(pod["metadata"]["name"])
        lines = sorted(f"{first}{_and_others(len(others))}: {reasons}" for reasons, (first, *others) in by_reasons.items())
        head = f'existing pods in namespace "{namespace}" violate the new PodSecurity enforce level {standard}'
        return [head, *lines] if lines else []


def _and_others(count: int) -> str:
    return f" (and {count} other pod{'s' * (count > 1)})" if count else ""


def _warn(pod: Object, labels: Mapping[str, str], context: Context) -> None:
    standard = _standard(labels, "warn")
    if f"{LABEL}warn" not in labels and labels.get(f"{LABEL}enforce") in LEVELS:
        enforced = _standard(labels, "enforce")
        standard = enforced._replace(minor=standard.minor) if f"{LABEL}warn-version" in labels else enforced
    if found := standard.violated_by(pod, context.settings):
        context.warnings.append(f"would violate PodSecurity {standard}: {found}")


def _standard(labels: Mapping[str, str], mode: str) -> Standard:
    """The standard of a mode. A stored namespace may have an invalid level, with which the strictest one is enforced."""
    level, version = labels.get(LABEL + mode, "privileged"), VERSION.fullmatch(labels.get(f"{LABEL}{mode}-version", ""))
    if level not in LEVELS:
        level = "restricted" if mode == "enforce" else "privileged"
    return Standard(level, int(version[1]) if version else LATEST)


def _problems(labels: Mapping[str, str]) -> Iterator[Cause]:
    for mode in ("enforce", "audit", "warn"):
        level, version = labels.get(LABEL + mode, "privileged"), labels.get(f"{LABEL}{mode}-version", "latest")
        if level not in LEVELS:
            yield invalid_value(f"metadata.labels[{LABEL}{mode}]", level, f"must be one of {', '.join(LEVELS)}")
        if version != "latest" and not VERSION.fullmatch(version):
            yield invalid_value(f"metadata.labels[{LABEL}{mode}-version]", version, 'must be "latest" or "v1.x"')


def _images(pod: Object) -> list[str | None]:
    """An update is checked only if it changes these, so that a pod from before the label can still be relabelled and deleted."""
    lists = (pod["spec"].get(name) or () for name in ("initContainers", "containers", "ephemeralContainers"))
    return [container.get("image") for each in lists for container in each]
