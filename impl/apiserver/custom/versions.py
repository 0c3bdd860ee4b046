"""The versions of a custom kind, and objects on their way between them (apiextensions-apiserver, customresource_handler.go)."""

from decimal import Decimal
from typing import Any

from kubeproof.impl.apiserver.custom import structural
from kubeproof.impl.apiserver.custom.structural import Schema
from kubeproof.impl.apiserver.strategy import Object

EXPONENT_FROM = 1e21
"""Go writes smaller whole numbers without a point and without an exponent."""


class Converted(dict[str, Any]):
    """An object that a webhook has converted. It gets no defaults of its new version."""


class Versions:
    """Every version has its own fields and defaults. Objects are stored in one of them."""

    def __init__(self, definition: Object) -> None:
        group, versions = definition["spec"]["group"], definition["spec"]["versions"]
        self._schemas: dict[str, Schema] = {f"{group}/{each['name']}": each["schema"]["openAPIV3Schema"] for each in versions}
        self.storage: str = next(f"{group}/{each['name']}" for each in versions if each["storage"])
        """The apiVersion in which objects are written."""
        self.webhook: Object = definition["spec"]["conversion"].get("webhook") or {}
        """The webhook that converts objects before they come here (conversion.py); empty if there is none."""

    def read(self, stored: Object, api_version: str) -> Object:
        """A stored object in a version. It gets today's defaults of the version in which it was stored, and no others."""
        value: Object = as_written(stored)
        if not isinstance(stored, Converted) and (schema := self._schemas.get(value["apiVersion"])):
            structural.prune(value, schema)
            structural.default(value, schema)
        return self.converted(value, api_version)

    def written(self, value: Object) -> Object:
        """The object as it is stored: without the fields that the storage version lacks."""
        return self.converted(as_written(value), self.storage)

    def converted(self, value: Object, api_version: str) -> Object:
        """The object in another version. The given one may be changed."""
        if value["apiVersion"] != api_version:
            value["apiVersion"] = api_version
            self.pruned(value)
        return value

    def pruned(self, value: Object) -> Object:
        """The object, from which the fields are removed that its version lacks."""
        structural.prune(value, self._schemas[value["apiVersion"]])
        return value


def as_written(value: Any) -> Any:
    """A copy of a JSON value as Go writes it and clients read it: 3.0 is 3."""
    if isinstance(value, dict):
        return {name: each if type(each) is str else as_written(each) for name, each in value.items()} if value else {}
    if isinstance(value, list):
        return [as_written(each) for each in value]
    if isinstance(value, float) and value.is_integer() and abs(value) < EXPONENT_FROM:
        return int(Decimal(repr(value)))
    return value
