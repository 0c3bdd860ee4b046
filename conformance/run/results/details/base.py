"""Defines Details, the base of the types that add the fields of one kind of result."""

import json
from abc import ABCMeta
from collections.abc import Iterator, Mapping
from typing import Self

import msgspec
from msgspec import UNSET, Struct, StructMeta, UnsetType, structs

from kubeproof.conformance.run.results.demands import SubjectCount
from kubeproof.conformance.run.results.features import AcceptedDifferences
from kubeproof.conformance.run.results.verdict import Verdict


class _MappingStructMeta(StructMeta, ABCMeta):
    """Lets a Struct inherit from Mapping, which has another metaclass."""


class Details(Mapping[str, object], Struct, metaclass=_MappingStructMeta, kw_only=True):
    """The fields that a result has besides its verdict. Each kind of result has a subclass in results/details/.

    kubeproof reads the attributes. For scripts and tests, details are also a read-only mapping with the values of `--json`.
    """

    properties: dict[str, Verdict] | UnsetType = UNSET
    """The verdict of each property that was worked on, in the commands that have `--require`."""
    not_judged: dict[str, str] | UnsetType = UNSET
    """Each property that was not checked, with what is lacking for it."""
    subjects: dict[str, SubjectCount] | UnsetType = UNSET
    """If the claim is about several cases, processes, phases or parts: for each of these kinds, how many were checked."""
    accepted_differences: AcceptedDifferences | UnsetType = UNSET
    """With `--accepted`, which differences are accepted, new and gone."""
    cluster_release: str | UnsetType = UNSET
    """Your release of Kubernetes, if it is not modelled, so that the nearest one has stood in for it."""

    def __iter__(self) -> Iterator[str]:
        return (name for name in self.__struct_fields__ if getattr(self, name) is not UNSET)

    def __len__(self) -> int:
        return sum(1 for _ in self)

    def __getitem__(self, name: str) -> object:
        if name not in self.__struct_fields__ or getattr(self, name) is UNSET:
            raise KeyError(name)
        # Unlike msgspec, json takes subclasses of str, int and float, which numpy and custom models may supply.
        return msgspec.to_builtins(getattr(self, name), enc_hook=lambda value: json.loads(json.dumps(value)))

    def __or__(self, other: Details) -> Self:
        """Return a copy in which the fields that `other` has set are replaced. `other` has this type or one of its bases."""
        return structs.replace(self, **{name: getattr(other, name) for name in other})
