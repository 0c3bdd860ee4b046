"""Puts the user's own names into the steps of a search.

The model has invented nodes and one invented container, so that workloads which differ only in their names share a search, and
a Run has nothing of the user's containers.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import TypeVar

from msgspec import UNSET, structs

from kubeproof.conformance.failover.search.reading import ClusterFiles
from kubeproof.conformance.failover.search.running import SearchResult
from kubeproof.conformance.run.details.exploration import ExploredHazard, ExploredViolation
from kubeproof.conformance.systems.kubernetes.model.failover.items import NEW, OLD
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.shrinking.owners import UserWorkload, escape_name, get_job_spec

Record = TypeVar("Record", ExploredHazard, ExploredViolation)


def use_own_names(searched: SearchResult, cluster: ClusterFiles) -> SearchResult:
    """Return a result whose steps name the user's nodes, container and image."""
    names = {f"node-{number}": name for number, name in enumerate(_choose_nodes(searched, cluster), 1)}
    if owner := searched.search.owner:
        container = get_job_spec(owner.value)["template"]["spec"]["containers"][0]
        names |= {"containers.c.image": f"containers.{container['name']}.image", OLD: container.get("image", "the old image")}
        names[NEW] = "a new image"
    if not names or searched.same_as:
        return searched
    # The loss of a machine is told with the user's names already, and one of these may look like a name of the model.
    names |= {loss[key]: loss[key] for loss in searched.scenario.plane.get("losses", ()) for key in ("cause", "effect")}
    renaming = _Renaming(names)
    details = searched.details
    details = structs.replace(
        details,
        observable=[*map(renaming.rename_record, details.observable)] if details.observable else UNSET,
        violation=renaming.rename_record(details.violation) if details.violation else UNSET,
        evidence=[structs.replace(item, what=renaming.rename(item.what)) for item in details.evidence or ()] or details.evidence,
    )
    return searched._replace(result=replace(searched.result, message=renaming.rename(searched.result.message), details=details))


def _choose_nodes(searched: SearchResult, cluster: ClusterFiles) -> list[str]:
    """Return a node of the user for each one of the model, or none if the files lack so many."""
    count = searched.scenario.size.get("nodes", 0)
    owner = searched.search.owner
    if owner is None:
        names = [host.name for host in cluster.plane.hosts if host.name in cluster.plane.workers] if cluster.plane else []
    elif cluster.has_invented_nodes:
        names = []
    else:
        names = _match_labels(owner, searched.scenario.given.get("node_labels", []), count)
    return names[:count] if len(names) >= count else []


def _match_labels(owner: UserWorkload, labels: list[dict[str, str]], count: int) -> list[str]:
    """Choose nodes that have the labels of those in the model. Invented values stand for different domains of a topology."""
    free = [*owner.placement.nodes]
    chosen: list[Json] = []
    for wanted in [*labels, *[{}] * count][:count]:
        equal = (
            node for node in free if all(escape_name(fields.labels(node).get(key, "")) == value for key, value in wanted.items())
        )
        apart = (node for node in free if not any(_share_domain(node, other, wanted) for other in chosen))
        node = next(equal, None) or next(apart, None)
        if node is None:
            break
        free.remove(node)
        chosen.append(node)
    return [*map(fields.name, chosen)]


def _share_domain(node: Json, other: Json, keys: Iterable[str]) -> bool:
    return any(key in fields.labels(node) and fields.labels(node)[key] == fields.labels(other).get(key) for key in keys)


class _Renaming:
    """Replaces whole names in one pass, so that no name of the user is taken for one of the model."""

    def __init__(self, names: Mapping[str, str]) -> None:
        self._names = names
        alternatives = "|".join(map(re.escape, sorted(names, key=len, reverse=True)))
        self._pattern = re.compile(rf"(?<![\w-])(?:{alternatives})(?![\w-])")

    def rename(self, text: str) -> str:
        return self._pattern.sub(lambda found: self._names[found[0]], text)

    def rename_record(self, record: Record) -> Record:
        if not record.steps:
            return record
        record = structs.replace(record, steps=self._rename_all(record.steps), sentences=self._rename_all(record.sentences or ()))
        if summary := record.summary:
            key_steps = self._rename_all(summary.key_steps)
            record.summary = structs.replace(summary, key_steps=key_steps, conflict=self.rename(summary.conflict))
        if answer := record.answer:
            causes = [structs.replace(cause, key_steps=self._rename_all(cause.key_steps)) for cause in answer.causes]
            record.answer = structs.replace(answer, causes=causes)
        return record

    def _rename_all(self, texts: Iterable[str]) -> list[str]:
        return [*map(self.rename, texts)]
