"""Reads and changes the items of a response: the objects of a list, the rows of a table, or the events of a watch."""

from collections.abc import Collection
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import name_item


def list_items(body: Any) -> list[Any]:
    """Return the items of a response, or none if it is about one object."""
    items = body if isinstance(body, list) else at(body, "items") or at(body, "rows")
    return items if isinstance(items, list) and not at(body, "metadata", "name") else []


def replace_items(body: Any, items: list[Any]) -> Any:
    """Return a response with other items."""
    return items if isinstance(body, list) else body | {"rows" if "rows" in body else "items": items}


def omit_items(body: Any, names: Collection[str]) -> Any:
    """Return a response without the items that have some names."""
    items = list_items(body)
    return replace_items(body, [item for item in items if name_item(item) not in names]) if items and names else body


def name_page(body: Any) -> tuple[Any, ...]:
    """Return what changes in a page if its collection has further objects."""
    return [*map(name_item, list_items(body))], at(body, "metadata", "continue"), at(body, "metadata", "remainingItemCount")


def is_part(page: Any, whole: Any) -> bool:
    """Return whether a page has only objects of the whole list, each once and in its order."""
    remaining = map(name_item, list_items(whole))
    return all(name_item(item) in remaining for item in list_items(page))
