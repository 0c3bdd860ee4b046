"""Template references by which a request in a script uses a value from an earlier response.

A script cannot know the UIDs and resource versions that a server will choose. So `{{2:metadata/resourceVersion}}` stands for
that field of the response to request 2. The recorder and the checker each resolve it against the responses of their own server.
"""

import json
import re
from collections.abc import Mapping
from typing import Any

REFERENCE = re.compile(r"\{\{(\d+):([^{}]*)\}\}")


class UnresolvedReference(Exception):
    """A response lacks the field that a request refers to."""

    def __init__(self, reference: re.Match[str]) -> None:
        super().__init__(f"{reference[0]}: the response to request {reference[1]} has no {reference[2]}")
        self.request = int(reference[1])


def resolve_references(value: Any, responses: Mapping[int, Any]) -> Any:
    """Return a request, or a part of one, with all references replaced by their values. Raises UnresolvedReference."""
    if isinstance(value, dict):
        return {resolve_references(name, responses): resolve_references(child, responses) for name, child in value.items()}
    if isinstance(value, list):
        return [resolve_references(child, responses) for child in value]
    return REFERENCE.sub(lambda found: _look_up(found, responses), value) if isinstance(value, str) else value


def _look_up(reference: re.Match[str], responses: Mapping[int, Any]) -> str:
    found: Any = responses.get(int(reference[1]))
    try:
        for step in reference[2].split("/"):
            found = found[int(step)] if isinstance(found, list) else found[step]
    except LookupError, TypeError, ValueError:
        raise UnresolvedReference(reference) from None
    return found if isinstance(found, str) else json.dumps(found)
