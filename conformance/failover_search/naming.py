"""Puts the user's own names into the steps of a search.

The model has invented nodes and one invented container, so that workloads which differ only in their names share a search, and
a Run has nothing of the user's containers.
"""

from collections.abc import Iterable
from dataclasses import replace

from msgspec import UNSET, structs

from kubeproof.conformance.failover_search.planning import Search
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.failover_search.running import SearchResult
from kubeproof.conformance.run.results.details.exploration import ExploredHazard, ExploredViolation
from kubeproof.conformance.run.text.renaming import Renaming
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import NEW, OLD
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import UserWorkload, escape_name, get_job_spec


def use_own_names(searched: SearchResult, cluster: ClusterFiles) -> SearchResult:
    """Return a result whose steps name the user's nodes, container and image."""
    names = {} if searched.same_as else list_own_names(searched.search, searched.scenario, cluster)
    if not names:
        return searched
    renaming = Renaming(names)
    details = searched.details
    details = structs.replace(
        details,
        observable=[_rename_record(hazard, names) for hazard in details.observable] if details.observable else UNSET,
        violation=_rename_record(details.violation, names) if details.violation else UNSET,
        evidence=[structs.replace(item, what=renaming.rename(item.what)) for item in details.evidence or ()] or details.evidence,
    )
    return searched._replace(result=replace(searched.result, message=renaming.rename(searched.result.message), details=details))


def list_own_names(search: Search, scenario: Scenario, cluster: ClusterFiles) -> dict[str, str]:
    """Return what people read in place of each name that the model has invented, at one size of a search."""
    names = {f"node-{number}": name for number, name in enumerate(_choose_nodes(search.owner, scenario, cluster), 1)}
    if names:
        # The loss of a machine is told with the user's names already, and one of these may look like a name of the model.
        told = [loss[key] for loss in scenario.plane.get("losses", ()) for key in ("cause", "effect")]
        names |= {text: text for text in told if "node-" in text}
    if search.owner:
        container = get_job_spec(search.owner.value)["template"]["spec"]["containers"][0]
        names |= {"containers.c.image": f"containers.{container['name']}.image", OLD: container.get("image", "the old image")}
        names |= {NEW: "a new image", f"image {NEW}": "a new image"}
    return names


def _choose_nodes(owner: UserWorkload | None, scenario: Scenario, cluster: ClusterFiles) -> list[str]:
    """Return a node of the user for each one of the model, or none if the files lack so many."""
    count = scenario.size.get("nodes", 0)
    if owner is None:
        names = [host.name for host in cluster.plane.hosts if host.name in cluster.plane.workers] if cluster.plane else []
    elif cluster.has_invented_nodes or owner.ref.name == "node":  # The pods of that workload have the names of the nodes.
        names = []
    else:
        names = _match_labels(owner, scenario.given.get("node_labels", []), count)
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


def _rename_record[Record: (ExploredHazard, ExploredViolation)](record: Record, names: dict[str, str]) -> Record:
    """Rename only the steps. The rest may have paths of files, and advice with the user's names."""
    if not record.steps:
        return record
    rename = Renaming(names).rename
    record = structs.replace(record, steps=rename(record.steps), sentences=rename(record.sentences), names=names)
    if summary := record.summary:
        record.summary = structs.replace(summary, key_steps=rename(summary.key_steps), conflict=rename(summary.conflict))
    if answer := record.answer:
        causes = [structs.replace(cause, key_steps=rename(cause.key_steps)) for cause in answer.causes]
        record.answer = structs.replace(answer, causes=causes)
    return record
