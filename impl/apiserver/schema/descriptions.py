"""Reads descriptions.json.bz2, when a description is used for the first time.

The texts are those of Kubernetes. Copyright The Kubernetes Authors, licensed under the Apache License, Version 2.0.
"""

import bz2
import json
from functools import cache
from pathlib import Path

FILE = Path(__file__).with_name("descriptions.json.bz2")


def description(type_: str, field: str = "") -> str:
    """The description of a type, such as core.v1.Container, or of one of its fields. Empty if there is none."""
    return _file().get(type_, {}).get(field, "")


@cache
def _file() -> dict[str, dict[str, str]]:
    found: dict[str, dict[str, str]] = json.loads(bz2.decompress(FILE.read_bytes()))["types"]
    return found
