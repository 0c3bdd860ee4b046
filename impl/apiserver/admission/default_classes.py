"""The default class of a kind, which has an annotation."""

from collections.abc import Iterable

from kubeproof.impl.apiserver.strategy import Object


def newest_default(classes: Iterable[Object], *annotations: str) -> str | None:
    """The name of the newest class in which one of the annotations is true; None if there is none."""
    found = [each["metadata"] for each in classes if any(_annotation(each, name) == "true" for name in annotations)]
    newest = max((each["creationTimestamp"] for each in found), default="")
    return min((each["name"] for each in found if each["creationTimestamp"] == newest), default=None)


def _annotation(value: Object, name: str) -> str | None:
    found: str | None = value["metadata"].get("annotations", {}).get(name)
    return found
