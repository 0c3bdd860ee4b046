"""Reads the name of an object as kubectl spells it, such as `deploy/web` or `deployments.v1.apps/web`, and finds it in a log."""

import re
from collections.abc import Sequence
from difflib import get_close_matches
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.systems.kubernetes.logs.story.requests import ObjectName
from kubeproof.conformance.systems.kubernetes.objects.fields import qualify_resource
from kubeproof.impl.apiserver.registry.kinds import KINDS

_KIND_NAMES = {kind.plural: kind.name for kind in KINDS} | {"pods": "pod", "nodes": "node", "namespaces": "namespace"}
_PLURALS = {word: kind.plural for kind in KINDS for word in (kind.plural, kind.singular, *kind.short_names)}
_PLURALS |= dict.fromkeys(("crd", "crds"), "customresourcedefinitions")
_VERSION = re.compile(r"^v\d+(?:(?:alpha|beta)\d+)?(?:\.|$)")
SUGGESTIONS = 3


class WantedObject(NamedTuple):
    """What a user or an ownerReference says about an object. An empty `kind`, `group` or `namespace` matches any."""

    kind: str
    group: str
    namespace: str
    name: str

    def has_resource(self, resource: str) -> bool:
        """Whether the kind may be that of a resource. A log has no discovery, so a custom plural is formed as in English."""
        plural, _, group = resource.partition(".")
        is_in_group = qualify_resource(plural, self.group) == resource or f"{group}.".startswith(f"{self.group}.")
        if self.group and not is_in_group:
            return False
        kind = self.kind.lower()
        if kind in _PLURALS and not self.group:
            return resource == _PLURALS[kind]
        return not kind or plural in (_PLURALS.get(kind), kind, f"{kind}s", f"{kind}es", f"{kind.removesuffix('y')}ies")

    def matches(self, name: ObjectName) -> bool:
        """Whether it may be this object. As in kubectl, the namespace is ignored for an object that has none."""
        is_in_namespace = not self.namespace or name.namespace in ("", self.namespace)
        return name.name == self.name and is_in_namespace and self.has_resource(name.resource)


def parse_object(text: str, namespace: str) -> WantedObject:
    """Read NAME, KIND/NAME or KIND/NAMESPACE/NAME. A space may follow the kind, as in results. Raises InvalidInput."""
    parts = re.split(r"/|\s+", text.strip())
    if len(parts) > 3 or not all(parts):
        raise InvalidInput("--object", None, f"expected KIND/NAME or KIND/NAMESPACE/NAME, such as pod/web-0, got {text!r}")
    if len(parts) == 1:
        return WantedObject("", "", namespace, parts[0])
    if len(parts) == 3:
        if namespace not in ("", parts[1]):
            raise InvalidInput("--namespace", None, f"expected {parts[1]!r}, which --object names, got {namespace!r}")
        namespace = parts[1]
    kind, _, group = parts[0].partition(".")
    return WantedObject(kind, _VERSION.sub("", group.lower()), namespace, parts[-1])


def find_object(wanted: WantedObject, names: Sequence[ObjectName]) -> ObjectName | None:
    """Return the object that is meant, if a write may concern it. Raises InvalidInput if there are several."""
    found = sorted(filter(wanted.matches, names))
    if len(found) > 1:
        choices = join_names([*map(spell_object, found)])
        raise InvalidInput("--object", None, f"expected one object, but the log has {len(found)} with this name: {choices}")
    if not found and wanted.kind and wanted.namespace:
        members = [collection._replace(name=wanted.name) for collection in names if not collection.name]
        found = sorted(filter(wanted.matches, members))
    return found[0] if found else None


def suggest_objects(wanted: WantedObject, names: Sequence[ObjectName]) -> list[str]:
    """Return objects that the user may have meant: those with a generated suffix, with that name, or with a similar one."""
    of_kind = sorted(name for name in names if name.name and wanted._replace(name=name.name).matches(name))
    similar = get_close_matches(wanted.name, {name.name for name in of_kind})
    found = [name for name in of_kind if name.name.startswith(wanted.name)]
    namesakes = [name for name in names if name.name == wanted.name]
    found += sorted(namesakes, key=lambda name: (name.namespace not in (wanted.namespace, wanted.kind), name))
    found += [name for text in similar for name in of_kind if name.name == text]
    return [*map(spell_object, dict.fromkeys(found))][:SUGGESTIONS]


def spell_object(name: ObjectName) -> str:
    """Return the value of --object for an object."""
    return "/".join(filter(None, name))


def describe_object(name: ObjectName) -> str:
    """Return how sentences refer to an object, such as "pod shop/web"."""
    kind = _KIND_NAMES.get(name.resource, name.resource)
    return f"{kind} {name.namespace}/{name.name}" if name.namespace else f"{kind} {name.name}"
