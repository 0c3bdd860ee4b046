"""Collects what `kubeproof manifests` finds out about a version before the search: what its pods lack, and what is not known.

`reading` reviews the new version as a change of the deployed one, and the deployed one alone, so that `--only-new` can compare.
"""

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.manifests.problem import Change
from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.reading.changing import derive_change, describe_change, find_prunable, find_pruned
from kubeproof.conformance.manifests.review.fields.accounting import find_risks
from kubeproof.conformance.manifests.review.fields.applying import find_failed_applications
from kubeproof.conformance.manifests.review.fields.gateways import find_unserved_routes
from kubeproof.conformance.manifests.review.fields.names import (
    find_broken_names,
    find_deserted_services,
    find_pruned_claims,
)
from kubeproof.conformance.manifests.review.fields.own_annotations import find_unknown_annotations
from kubeproof.conformance.manifests.review.fields.rejections import find_rejections
from kubeproof.conformance.manifests.review.fields.release_names import find_unmatched_selectors
from kubeproof.conformance.manifests.review.fields.routes import find_dead_ends, find_lacking_metrics_ports
from kubeproof.conformance.manifests.review.fields.services import has_unusual_node_port, leaves_port_range
from kubeproof.conformance.manifests.review.fields.withdrawals import find_withdrawals
from kubeproof.conformance.manifests.review.fields.written_replicas import find_written_replicas
from kubeproof.conformance.manifests.review.ordering import Ordering
from kubeproof.conformance.manifests.review.resolving import resolve
from kubeproof.conformance.manifests.review.risks import NAMES_RESOLVE, START, Effect, Risk
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.objects.references import Ref


class Review(NamedTuple):
    """The side effects of applying a version, its risks, and what is assumed of it."""

    change: Change
    risks: tuple[Risk, ...]
    assumptions: tuple[str, ...]


def review(
    old: AppVersion | None,
    new: AppVersion,
    deployer: Deployer,
    decoder: Decoder,
    is_external: Callable[[Ref, Ref], bool],
    unscaled: Collection[Ref],
) -> Review:
    """Review a version. `is_external` says of an object and its user whether something else provides it."""
    change = derive_change(old, new, unscaled)
    resolution = resolve(old, new, is_external)
    missing = []
    for entry in (*change.missing, *resolution.missing, *Ordering(old or new, new, deployer).find_missing()):
        target = entry.reference.target
        users = [entry.user] if entry.user else new.users.get(entry.reference, [target])
        if not all(is_external(entry.class_ or target, user) for user in users):
            missing.append(entry)
    assumptions: list[str] = []
    if old:
        assumptions += describe_change(replace(change, missing=tuple(filter(missing.__contains__, change.missing))), old, new)
    if resolution.assumed:
        assumptions.append(f"the cluster has {join_with_and(map(str, resolution.assumed))}, which the input lacks")
    pruned = find_pruned(old, new) if old else set()
    removed = {*pruned, *find_prunable(old or new, new)}
    uses = [_doubt_first_node_port(risk, old) for risk in find_risks(new, deployer)]
    contradictions = [*uses, *find_unserved_routes(new, old), *find_lacking_metrics_ports(new)]
    risks = [_soften_if_new(risk, old) for risk in contradictions]
    risks += [*resolution.risks, *find_rejections(old, new, deployer, decoder), *find_dead_ends(old, new, removed, is_external)]
    risks += find_failed_applications(old, new, deployer)
    risks += find_written_replicas(new, change, deployer)
    risks += find_unmatched_selectors(new)
    risks += find_unknown_annotations(new)
    if old and old is not new:
        risks += find_broken_names(old, new, removed, is_external)
        risks += find_pruned_claims(old, new, pruned)
        risks += find_deserted_services(old, new, removed)
        risks += find_withdrawals(old, new, removed)
    distinct = {risk.key: risk for risk in risks}
    return Review(replace(change, missing=tuple(missing)), tuple(distinct.values()), tuple(assumptions))


def _doubt_first_node_port(risk: Risk, old: AppVersion | None) -> Risk:
    """Return the first node port outside the default range as a gap of the change's rollout, which the API server may reject."""
    is_node_port = isinstance(risk.code, tuple) and risk.code[0] is leaves_port_range.when
    return risk._replace(effect=Effect.GAP) if is_node_port and old and not has_unusual_node_port(old) else risk


def _soften_if_new(risk: Risk, old: AppVersion | None) -> Risk:
    """Return a broken name in a new object as a warning. It has never resolved here, and the cluster may have what it lacks."""
    is_deployed = old and (risk.ref in old.by_ref or risk.ref in old.unread)
    if NAMES_RESOLVE in risk.properties and not is_deployed:
        return risk._replace(effect=Effect.WARNING, properties=START)
    return risk
