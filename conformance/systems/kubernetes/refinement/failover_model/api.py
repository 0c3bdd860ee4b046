"""The refinement mapping from the writes of the failover model to models/api.py, for all workloads.

With it, `explore failover --refines api` checks that the API server honors the resourceVersion and the UID in each request, also
in one that a former leader has sent, or that arrives after its timeout. The model has only two versions of an object, the stored
one and an outdated one, and so has each mapped step before its own writes. The model has no watch caches.
"""

from collections.abc import Iterable

from kubeproof.conformance.systems.kubernetes.failover_model.states.items import OUTDATED, Item
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Abstraction, MappedStep, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.api import UPDATES, Version, describe_versions, is_kept
from kubeproof.conformance.systems.kubernetes.refinement.failover_model.steps import (
    ONLY_MOVES,
    FailoverStep,
    build_failover_mapping,
    list_restores,
)
from kubeproof.models import api as spec

OLDER = 0
STORED = 1


class Writes(Abstraction):
    """Maps each write by the preconditions in its request. No guard reads the objects that a step does not write."""

    specification = spec.api

    def take(self, _writes: Iterable[Write], step: FailoverStep) -> MappedStep:
        effects = filter(None, (step.move.effect, *step.move.removals))
        exchanges = [exchange for effect in effects for exchange in effect.exchanges if exchange.has_changed]
        old: list[Version] = []
        new: list[Version] = []
        calls: list[Proposal] = []
        for revision, (request, before, served, _) in enumerate(exchanges, STORED + 1):
            written = served.after or before
            assert written is not None
            if before is not None and all(version.path != before.key for version in new):
                old += _make_version(OLDER, before), _make_version(STORED, before)
            earlier = [version for version in (*old, *new) if version.path == written.key]
            new.append(_make_version(revision, written)._replace(deletes=served.after is None))
            calls.append(_explain_change(request, new[-1], earlier) if before else ("create", {"v": new[-1]}))
        rigid = describe_versions([*old, *new])
        return MappedStep.of({**rigid, **_describe_store(old)}, calls, {**rigid, **_describe_store([*old, *new])})


def _make_version(revision: int, item: Item) -> Version:
    return Version(revision, item.key, item.uid, deletes=False, has_finalizers=is_kept(item.value))


def _describe_store(versions: list[Version]) -> Tuples:
    return {spec.written: versions, spec.ended: [version.uid for version in versions if version.deletes]}


def _explain_change(request: Item, new: Version, earlier: list[Version]) -> Proposal:
    method = request.value["method"]
    body = request.value["body"]
    named = at(body, "preconditions") or at(body, "metadata") or {}
    change = {"v": new, "w": earlier[-1]}
    if new.deletes and method in UPDATES and named.get("uid") in (None, new.uid):
        return "remove_unchanged", {**change, "read": earlier[-1]}
    if named.get("uid") and (new.deletes or named["uid"] != new.uid):
        # A graceful deletion is an update. If it hits another UID than it names, this action has the guard that rejects it.
        return "delete", {**change, "u": named["uid"]}
    if new.deletes:
        return "delete_by_name", change
    if not named.get("resourceVersion"):
        return ("update_unconditionally", {**change, "read": earlier[-1]}) if method == "PUT" else ("patch", change)
    return "update", {**change, "read": earlier[0] if OUTDATED in Item.intern(named).text else earlier[-1]}


API = build_failover_mapping(Writes, list_restores, sight=ONLY_MOVES)
