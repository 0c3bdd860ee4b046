"""Finds the cases that `kubeproof conform` runs on a component: those that ship, or those of a user's file."""

import os
from collections.abc import Collection

from kubeproof.conformance.conform.components import Component
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_blocks
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Create, Recording
from kubeproof.conformance.systems.kubernetes.corpus.families import FAMILIES, KINDS, Family
from kubeproof.conformance.systems.kubernetes.corpus.files import get_shipped_path, read_shipped
from kubeproof.conformance.systems.kubernetes.corpus.normal_form import OWN
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.lines import Header, LineReader
from kubeproof.conformance.systems.kubernetes.write_validation.calls import ALL
from kubeproof.impl.control_plane.names import FURTHER_ACCOUNTS, SCHEDULER, find_flag_names

CORPUS = "corpus"
"""The name of all cases that ship, in place of a plan."""
SUFFIXES = (".jsonl", ".jsonl.gz")


def names_cases(name: str) -> bool:
    """Whether an argument stands for cases, and not for a plan."""
    return name.endswith(SUFFIXES) or (name == CORPUS and not os.path.isfile(name))


def list_families(component: Component) -> list[str]:
    """Return the families that ship for a component."""
    return [name for name, family in FAMILIES.items() if _is_for(family, component) and get_shipped_path(name).exists()]


def list_missing_families(component: Component) -> list[str]:
    """Return the families of a component that have no recordings."""
    return [name for name, family in FAMILIES.items() if _is_for(family, component) and not get_shipped_path(name).exists()]


def is_custom(family: str, custom: Collection[str]) -> bool:
    """Whether a family has a component that `--custom-controller` names."""
    names = {*custom, *(flag_name for name in custom for flag_name in find_flag_names(name))}
    names.update(flag_name for flag_name, account in FURTHER_ACCOUNTS.items() if account in custom)
    return ALL in names or not names.isdisjoint(FAMILIES[family].components)


def read_cases(name: str, component: Component, limits: Limits) -> list[Case]:
    """Return the cases of the corpus or of a file. Raises InvalidInput."""
    if name == CORPUS:
        return [_strip(recording) for family in list_families(component) for recording in read_shipped(family)]
    cases: dict[tuple[str, str], Case] = {}
    for first, recordings in LineReader(name, read_blocks(name, limits), Recording, Header).blocks():
        for line, recording in enumerate(recordings, first):
            if recording is None:
                continue
            if not _is_for(FAMILIES[recording.family], component):
                raise InvalidInput(
                    name, line, f"family: expected a case for {component.executable}, got one of {recording.family}"
                )
            if (recording.family, recording.name) in cases:
                raise InvalidInput(name, line, "name: expected another name than that of an earlier case")
            if problem := _find_foreign_name(recording):
                raise InvalidInput(name, line, problem)
            cases[recording.family, recording.name] = _strip(recording)
    if not cases:
        raise InvalidInput(name, None, "expected a case after the header, found none")
    return [*cases.values()]


def _is_for(family: Family, component: Component) -> bool:
    return family.has_scheduler == (component.executable == SCHEDULER)


def _find_foreign_name(case: Case) -> str | None:
    """Say which object would not be observed. Cases share a cluster, so one without a namespace is known only by its name."""
    for step, actions in enumerate(case.steps):
        for number, action in enumerate(actions):
            if not isinstance(action, Create) or KINDS[action.kind].namespaced:
                continue
            name = at(action.object, "metadata", "name") or at(action.object, "metadata", "generateName")
            if not str(name).removeprefix("{attachment ").startswith(OWN):
                return f"steps[{step}][{number}]: expected a name that begins with {OWN}, since a {action.kind} has no namespace"
    return None


def _strip(recording: Recording) -> Case:
    return Case(recording.name, recording.family, recording.steps)
