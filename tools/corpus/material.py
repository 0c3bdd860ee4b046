"""Reads the two files that are written by hand: the first objects of each family, and the alphabets of fields."""

from fnmatch import fnmatch
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.corpus.case import Object
from kubeproof.impl.release import Release

RELEASE = Release.V1_34
"""The release for which cases are generated. It is the oldest supported one, so every recorded release knows their fields."""


class Material(Struct, frozen=True, forbid_unknown_fields=True):
    """A family's entry in families.yaml."""

    cases: int
    files: list[str]
    starts: list[list[Object]]
    later: list[Object] = []

    @property
    def objects(self) -> list[Object]:
        """All objects, the plain ones first."""
        return [value for objects in (*self.starts, self.later) for value in objects]

    def has_file(self, path: str) -> bool:
        """Return whether the family is there for a file, such as impl/controllers/job.py."""
        return any(fnmatch(path, f"impl/{pattern}.py") for pattern in self.files)


class Alphabets(Struct, frozen=True, forbid_unknown_fields=True):
    """The content of values.yaml."""

    fixed: frozenset[str]
    defaults: Object
    examples: dict[str, list[Any]]
    keys: dict[str, list[str]]
    entries: dict[str, list[str]]


class _Families(Struct):
    families: dict[str, Material]


MATERIALS = msgspec.yaml.decode(Path(__file__).with_name("families.yaml").read_bytes(), type=_Families).families
ALPHABETS = msgspec.yaml.decode(Path(__file__).with_name("values.yaml").read_bytes(), type=Alphabets)


def get_key(value: Object) -> str:
    """Return the name by which a case knows an object, such as `Pod/a`."""
    return f"{value['kind']}/{value['metadata']['name']}"
