"""Annotations of pods that have a meaning (kubernetes, ValidatePodSpecificAnnotations)."""

import re
from collections.abc import Iterator, Mapping

from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value
from kubeproof.impl.apiserver.strategy import Object

MIRROR = "kubernetes.io/config.mirror"
"""Marks the image of a pod that a kubelet has from a file."""
DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
COST = re.compile(r"0|-?[1-9]\d*")
APPARMOR = "container.apparmor.security.beta.kubernetes.io/"
APPARMOR_TYPES = {"unconfined": "Unconfined", "runtime/default": "RuntimeDefault"}


def copy_app_armor(pod: Object) -> None:
    """Give the containers of a new pod the AppArmor profiles that its annotations name (applyAppArmorVersionSkew)."""
    annotations, spec = pod["metadata"].get("annotations"), pod["spec"]
    if not annotations or (spec.get("os") or {}).get("name") == "windows":
        return
    for container in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ())):
        profile = _app_armor_profile(annotations.get(f"{APPARMOR}{container.get('name')}", ""))
        own = container.get("securityContext") or {}
        if (
            profile
            and own.get("appArmorProfile") is None
            and profile != (spec.get("securityContext") or {}).get("appArmorProfile")
        ):
            container["securityContext"] = own | {"appArmorProfile": profile}


def _app_armor_profile(annotation: str) -> Object | None:
    if annotation in APPARMOR_TYPES:
        return {"type": APPARMOR_TYPES[annotation]}
    place, _, name = annotation.partition("/")
    return {"type": "Localhost", "localhostProfile": name} if place == "localhost" and name and name == name.strip() else None


def problems(annotations: Mapping[str, str], spec: Object, field: str) -> Iterator[Cause]:
    """Problems with the annotations of a pod or template."""
    if MIRROR in annotations and not spec.get("nodeName"):
        message = "must set spec.nodeName if mirror pod annotation is set"
        yield invalid_value(f"{field}[{MIRROR}]", annotations[MIRROR], message)
    cost = annotations.get(DELETION_COST, "0")
    if not COST.fullmatch(cost) or not -(2**31) <= int(cost) < 2**31:
        yield invalid_value(f"{field}[{DELETION_COST}]", cost, "must be a 32bit integer")


def changes(annotations: Mapping[str, str], old: Mapping[str, str], field: str) -> Iterator[Cause]:
    """Problems with a change of annotations."""
    if annotations.get(MIRROR) != old.get(MIRROR):
        yield forbidden_field(f"{field}[{MIRROR}]", "may not add, remove or update mirror pod annotation")
