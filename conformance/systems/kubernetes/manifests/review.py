"""Collects what `kubeproof manifests` finds out about a version before the search: what its pods lack, and what is not known.

`reading` reviews the new version as a change of the deployed one, and the deployed one alone, so that `--only-new` can compare.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.changing import derive_change, describe_change
from kubeproof.conformance.systems.kubernetes.manifests.fields.accounting import find_risks
from kubeproof.conformance.systems.kubernetes.manifests.fields.gateways import find_unserved_routes
from kubeproof.conformance.systems.kubernetes.manifests.fields.names import find_near_misses
from kubeproof.conformance.systems.kubernetes.manifests.fields.rejections import find_rejections
from kubeproof.conformance.systems.kubernetes.manifests.fields.routes import find_dead_ends
from kubeproof.conformance.systems.kubernetes.manifests.fields.withdrawals import find_withdrawals
from kubeproof.conformance.systems.kubernetes.manifests.ordering import Ordering
from kubeproof.conformance.systems.kubernetes.manifests.problem import Change
from kubeproof.conformance.systems.kubernetes.manifests.resolving import resolve
from kubeproof.conformance.systems.kubernetes.manifests.risks import Risk
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import join_with_and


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
    change = derive_change(old, new, unscaled) if old else Change()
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
    risks = [*resolution.risks, *find_rejections(new, deployer, decoder), *find_risks(new, deployer)]
    risks += [*find_dead_ends(new, is_external), *find_unserved_routes(new), *find_near_misses(new)]
    if old and old is not new:
        risks += find_withdrawals(old, new)
    return Review(
        replace(change, missing=tuple(missing)),
        tuple({(risk.ref, risk.text): risk for risk in risks}.values()),
        tuple(assumptions),
    )
