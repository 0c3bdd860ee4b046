"""Finds out whether an invariant may depend on the generated part of the name of a pod or a ReplicaSet.

A pod of the Deployment `web` has a name such as `web-5d8f7c9b4-x2x7q`, and the search invents all that follows `web-`. So
`startsWith("web-")` and `== "db-0"` have their real values, but `endsWith("q")` and `== "web-5d8f7c9b4-x2x7q"` do not.
"""

import re
from collections.abc import Collection

from kubeproof.conformance.manifests.model.world.world import Scope
from kubeproof.conformance.manifests.search.observation import SUFFIX_LENGTH
from kubeproof.conformance.manifests.simplifications import GENERATED_NAMES
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.listings import may_list
from kubeproof.conformance.systems.kubernetes.invariants.reads import COMPUTED, EQUALITIES, EXTENDED, Reads, find_reads

GENERATED_PART = re.compile(r"[-0-9bcdfghjklmnpqrstvwxz]+")
"""Hashes, suffixes and the indexes of Jobs have no vowels (apimachinery, pkg/util/rand)."""
PREFIX_MAX = 47
"""The API server cuts a `generateName` to 58 characters, of which the hash and its hyphen may take 11."""
WRITTEN_NAMES = {f"{resource}.metadata.name" for resource in ("deployments", "statefulsets", "daemonsets", "jobs", "cronjobs")}
OF_DEPLOYMENTS = ("Deployment",)
OF_PODS = ("Deployment", "ReplicaSet", "DaemonSet", "Job", "CronJob")


def find_spelt_name(scope: Scope, invariant: Invariant) -> str | None:
    """Return a field with a generated name whose spelling may change the value of an invariant, if there is one."""
    reads = find_reads(invariant)
    workloads = [each for each in scope.group.workloads if invariant.subjects or may_list(invariant, each.versions[-1])]
    literals = {node.value for node in invariant.program.tree.walk() if isinstance(node.value, str)}
    names = {workload.ref.name for workload in scope.inventory.workloads}
    for field in GENERATED_NAMES.fields:
        kinds = OF_PODS if field == "pods.metadata.name" else OF_DEPLOYMENTS
        prefixes = [f"{workload.ref.name}-" for workload in workloads if workload.ref.kind in kinds]
        if prefixes and _may_depend(reads, field, prefixes, literals, names):
            return field
    return None


def _may_depend(reads: Reads, field: str, prefixes: Collection[str], literals: set[str], names: Collection[str]) -> bool:
    """Any literal of the expression may be the other operand, and so may the name of any workload, with a literal after it."""
    operations = reads.list_text_operations(field)
    partners = reads.list_partners(field) - {*GENERATED_NAMES.fields}
    if not operations <= {*EQUALITIES, "startsWith"} or not partners <= WRITTEN_NAMES:
        return True
    texts = literals if operations else set()
    for partner in partners:
        uses = reads.list_partners(partner) - {*GENERATED_NAMES.fields}
        if COMPUTED in uses:
            return True
        texts = texts | {name + ending for name in names for ending in ("", *(literals if EXTENDED in uses else ()))}
    shortest = 1 if "startsWith" in operations else SUFFIX_LENGTH
    return any(_may_be_generated(text, prefix, shortest) for text in texts for prefix in prefixes)


def _may_be_generated(text: str, prefix: str, shortest: int) -> bool:
    if len(prefix) > PREFIX_MAX:
        return len(text) > PREFIX_MAX and text.startswith(prefix[:PREFIX_MAX])
    rest = text.removeprefix(prefix)
    return text.startswith(prefix) and len(rest) >= shortest and bool(GENERATED_PART.fullmatch(rest))
