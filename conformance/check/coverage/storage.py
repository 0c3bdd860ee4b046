"""Maps the writes that no API server accepts: a creation over a known object, and an update of a removed one.

The specifications of controllers assume that by guards such as `new_pod` and `exists`. The writes that are reconstructed for
their mappings lack such versions, so these are taken from the history. Objects are named by their UIDs.
"""

import json
from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared
from kubeproof.conformance.systems.kubernetes.logs.specifications.mappings.runs import Run, list_if
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    has,
    has_ended,
    is_deleted,
    items,
    name,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.ownership import explain_references
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import wrap_in_new_leader
from kubeproof.conformance.systems.kubernetes.refinement.stateful_set import get_ordinal
from kubeproof.models import accounts, cloud, daemon_set, job, replica_set, rolling_update, stateful_set
from kubeproof.models.ownership import state as ownership


class Succession(NamedTuple):
    """Two consecutive versions under one name. The `new` one is a creation, or else an update of an object that `was_removed`."""

    resource: str
    old: Object
    new: Object
    creates: bool
    was_removed: bool

    def is_pod_of(self, kind: str) -> bool:
        """Whether it is about a pod with an owner of this kind."""
        return self.resource == "pods" and any(owner["kind"] == kind for owner in owners(self.new))


class Successions(Rule):
    """Collects instead of checking. It keeps all versions, so the log must be small."""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self._pairs: list[tuple[Version, Version]] = []
        self._removals: dict[str, Request] = {}
        """By UID, the deletions whose responses have no version."""

    def changed(self, version: Version, _known: Version | None) -> None:
        if version.before and version.before.fullest.content and version.fullest.content:
            self._pairs.append((version.before, version))

    def responded(self, outcome: Outcome, _window: Window) -> None:
        if outcome.result == facts.REMOVED:
            self._removals[outcome.uid] = outcome.request

    def iter_runs(self, specification: str) -> Iterator[tuple[str, Run]]:
        """Yield the runs that a specification has to allow, each with the object that is written."""
        for before, version in self._pairs:
            creates = version.change == facts.ADDED
            removal = self._removals.get(before.life.uid)
            was_removed = not before.exists or bool(removal and version.write and self.clocks.precedes(removal, version.write))
            if specification in _EXPLAIN and (creates or (was_removed and before.life.uid == version.life.uid)):
                old, new = (json.loads(each.fullest.content) for each in (before, version))
                if run := _EXPLAIN[specification](Succession(version.life.resource, old, new, creates, was_removed)):
                    yield version.what, run


def _explain_replica_set(change: Succession) -> Run | None:
    if not change.is_pod_of("ReplicaSet") or not (change.creates or is_deleted(change.new)):
        return None
    old = uid(change.old)
    pod = {"p": uid(change.new)}
    state: Tuples = {
        replica_set.state.created: [old],
        replica_set.state.removed: list_if(change.was_removed, old),
        replica_set.state.wanted: [0, 1],
    }
    return Run.of(replica_set.replica_set, state, wrap_in_new_leader(("create", pod)) if change.creates else [("evict", pod)])


def _explain_rolling_update(change: Succession) -> Run | None:
    if not (change.creates and change.is_pod_of("ReplicaSet")):
        return None
    old = uid(change.old)
    pods = {old, uid(change.new)}
    state: Tuples = {
        rolling_update.owner: [(pod, "replica set") for pod in pods],
        rolling_update.place: [(pod, 0) for pod in pods],
        rolling_update.present: list_if(not change.was_removed, old),
        rolling_update.observed: [("replica set", 1)],
    }
    return Run.of(rolling_update.rolling_update, state, [("create", {"p": uid(change.new), "x": 1})])


def _explain_stateful_set(change: Succession) -> Run | None:
    becomes_ready = has(change.new, "Ready") and not has(change.old, "Ready")
    if not change.is_pod_of("StatefulSet") or not (change.creates or becomes_ready):
        return None
    old = uid(change.old)
    ordinal = get_ordinal(change.new)
    state: Tuples = {
        stateful_set.state.creating: list_if(change.creates, (uid(change.new), ordinal)),
        stateful_set.state.name_for: [(ordinal, name(change.new))],
        stateful_set.state.name: [(uid(pod), name(pod)) for pod in (change.old, change.new)],
        stateful_set.state.stored: list_if(not change.was_removed, (old, ordinal)),
    }
    arguments = {"p": uid(change.new), "i": ordinal, "n": name(change.new)}
    return Run.of(stateful_set.stateful_set, state, [("create" if change.creates else "become_ready", arguments)])


def _explain_daemon_set(change: Succession) -> Run | None:
    if not change.is_pod_of("DaemonSet") or not (change.creates or has_ended(change.new) or is_deleted(change.new)):
        return None
    old = uid(change.old)
    pod = {"p": uid(change.new)}
    spec = daemon_set.state
    state: Tuples = {
        spec.created: [old],
        spec.removed: list_if(change.was_removed, old),
        spec.target: [(old, "former node")],
        spec.template: [("template",)],
        spec.profile: [("node", "profile"), ("former node", "profile")],
        spec.suits: [("template", "profile")],
        spec.tolerates: [("template", "profile")],
    }
    update = "end" if has_ended(change.new) else "evict"
    calls = wrap_in_new_leader(("create", pod | {"n": "node"})) if change.creates else [(update, pod)]
    return Run.of(spec.daemon_set, state, calls)


def _explain_job(change: Succession) -> Run | None:
    if not (change.creates and change.is_pod_of("Job")):
        return None
    state: Tuples = {job.state.created: [uid(change.old)], job.state.failed: [uid(change.old)], job.state.recounts: [(0,)]}
    run = Run.of(job.job, state, wrap_in_new_leader(("create", {"p": uid(change.new)})))
    return Run(job.job, run.step, singletons=(job.state.Task, job.state.Lane))


def _explain_ownership(change: Succession) -> Run | None:
    calls: list[Proposal] = [] if change.creates else [*explain_references(change.old, change.new)]
    named = [uid(change.new), *(owner["uid"] for owner in owners(change.new))]
    state: Tuples = {ownership.created: named, ownership.removed: [uid(change.old)]}
    return Run.of(ownership.ownership, state, calls) if calls else None


def _explain_accounts(change: Succession) -> Run | None:
    if change.creates or change.resource != "secrets" or at(change.old, "data", "token") == at(change.new, "data", "token"):
        return None
    secret = uid(change.new)
    state: Tuples = {
        accounts.created: ["account"],
        accounts.names: [(secret, "account")],
        accounts.requested: [secret],
        accounts.deleted: [secret],
    }
    return Run.of(accounts.accounts, state, [("fill", {"s": secret, "a": "account"})])


def _explain_cloud(change: Succession) -> Run | None:
    had, has_now = (items(node, "spec", "podCIDRs")[:1] for node in (change.old, change.new))
    if change.resource != "nodes" or not (change.creates or has_now not in ([], had)):
        return None
    node = uid(change.new)
    state: Tuples = {
        cloud.instance: [(uid(each), "instance") for each in (change.old, change.new)],
        cloud.has_range: [(uid(change.old), cidr) for cidr in had],
        cloud.assigning: [(node, cidr) for cidr in has_now],
    }
    call: Proposal = ("register", {"n": node}) if change.creates else ("write_range", {"n": node, "r": has_now[0]})
    return Run.of(cloud.cloud, state, [call])


_EXPLAIN: Mapping[str, Callable[[Succession], Run | None]] = {
    "replica_set": _explain_replica_set,
    "rolling_update": _explain_rolling_update,
    "stateful_set": _explain_stateful_set,
    "daemon_set": _explain_daemon_set,
    "job": _explain_job,
    "ownership": _explain_ownership,
    "accounts": _explain_accounts,
    "cloud": _explain_cloud,
}
