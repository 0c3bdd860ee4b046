"""References from objects to their owners."""

from typing import Any

Object = dict[str, Any]


def owner_reference(api_version: str, kind: str, name: str, uid: str) -> Object:
    """The reference to a controller, which is not deleted in the foreground before the dependent is."""
    owner = {"apiVersion": api_version, "kind": kind, "name": name, "uid": uid}
    return owner | {"controller": True, "blockOwnerDeletion": True}


def controller_of(value: Object) -> str:
    """The uid of the owner that controls an object, or ""."""
    owners = value["metadata"].get("ownerReferences") or ()
    return next((each["uid"] for each in owners if each.get("controller")), "")
