"""Requests that refer to earlier answers: {{2:metadata/resourceVersion}} stands for what the answer to request 2 has there."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import Any

REFERENCE = re.compile(r"\{\{(\d+):([^{}]*)\}\}")


class NothingThere(Exception):
    """An answer does not have what a request refers to."""


def filled(value: Any, answers: Mapping[int, Any]) -> Any:
    """A request with the answers in the places of references. Raises NothingThere."""
    if isinstance(value, dict):
        return {filled(name, answers): filled(each, answers) for name, each in value.items()}
    if isinstance(value, list):
        return [filled(each, answers) for each in value]
    return REFERENCE.sub(lambda found: _referred(found, answers), value) if isinstance(value, str) else value


def _referred(reference: re.Match[str], answers: Mapping[int, Any]) -> str:
    found: Any = answers.get(int(reference[1]))
    try:
        for step in reference[2].split("/"):
            found = found[int(step)] if isinstance(found, list) else found[step]
    except (LookupError, TypeError, ValueError):
        raise NothingThere(f"{reference[0]}: the response to request {reference[1]} has no {reference[2]}") from None
    return found if isinstance(found, str) else json.dumps(found)
