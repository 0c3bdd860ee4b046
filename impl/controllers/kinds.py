"""The kinds that are stored, built in or defined by users. The garbage collector and the quota controller watch all of them."""

from collections.abc import Hashable, Iterable
from typing import NamedTuple

from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.client.conditions import has_condition
from kubeproof.impl.client.requests import DEFINITIONS, Object, Resource
from kubeproof.impl.client.view import View

IGNORED = ("events", "events.events.k8s.io")


class Stored(NamedTuple):
    """A kind as owner references and quotas name it."""

    resource: Resource
    name: str
    """Such as deployments.apps"""
    is_namespaced: bool


_KINDS = [each for each in KINDS if "" not in each.strategy.actions and each.resource not in IGNORED]
_NEWEST = {
    each.resource: Resource(f"/apis/{each.api_version}" if each.group else f"/api/{each.version}", each.plural)
    for each in sorted(_KINDS, key=lambda kind: kind.version)
}
BY_NAME = {(each.api_version, each.name): Stored(_NEWEST[each.resource], each.resource, each.namespaced) for each in _KINDS}
"""By apiVersion and kind. An object that has several versions is watched in the newest."""
STORED = tuple({each.resource: each for each in BY_NAME.values()}.values())
"""Each once."""


def custom_kinds(view: View) -> list[Stored]:
    """The kinds that users have defined, and that are served."""
    return [kind for each in view.all(DEFINITIONS) if (kind := _defined_by(each))]


def kind_of(view: View, reference: Object) -> Stored | None:
    """The kind that a reference names by `apiVersion` and `kind`, or None if it is not served in this version."""
    if built_in := BY_NAME.get((reference["apiVersion"], reference["kind"])):
        return built_in
    version = reference["apiVersion"].rpartition("/")[2]
    serving = [each for each in definitions_of(view, reference) if version in _served(each)]
    return _defined_by(serving[0]) if serving else None


def kind_in_any_version(view: View, reference: Object) -> Stored | None:
    """The kind that a reference names, whatever version it has."""
    wanted = reference["apiVersion"].rpartition("/")[0], reference["kind"]
    built_in = [each for (version, name), each in BY_NAME.items() if (version.rpartition("/")[0], name) == wanted]
    return next(filter(None, [*built_in, *map(_defined_by, definitions_of(view, reference))]), None)


def definitions_of(view: View, reference: Object) -> list[Object]:
    """The definition of the kind that a reference names, if there is one."""
    return view.select(DEFINITIONS, _by_kind, (reference["apiVersion"].rpartition("/")[0], reference["kind"]))


def _by_kind(definition: Object) -> Iterable[Hashable]:
    return ((definition["spec"]["group"], definition["status"]["acceptedNames"].get("kind")),)


def _served(definition: Object) -> list[str]:
    """The versions that are served. That of the storage is the first, since it can be read without a webhook."""
    versions = sorted(definition["spec"]["versions"], key=lambda each: not each.get("storage"))
    return [each["name"] for each in versions if each.get("served")] if has_condition(definition, "Established") else []


def _defined_by(definition: Object) -> Stored | None:
    spec, versions = definition["spec"], _served(definition)
    if not versions:
        return None
    resource = Resource(f"/apis/{spec['group']}/{versions[0]}", spec["names"]["plural"])
    return Stored(resource, definition["metadata"]["name"], spec["scope"] == "Namespaced")
