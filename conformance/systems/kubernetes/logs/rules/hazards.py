"""The known flaws of Kubernetes that the rules recognize in logs, each with the cause that must fit a finding.

A rule passes what has happened to the wrong object, so a race elsewhere in the logs excuses nothing. `conform apiserver` allows
HAZARDS, since it tests a server. `kubeproof check` reports them with their own advice, since they have damaged a cluster.
"""

import re
from collections.abc import Sequence
from itertools import pairwise
from typing import Any, NamedTuple

from kubeproof.conformance.run.results.findings import ALL_RELEASES, Excuse, Releases, apply_excuses
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Window
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Listing, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import LogFinding
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import Metadata
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import COMPONENTS
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.history.ports import SHARED_PORTS_FREED
from kubeproof.conformance.systems.kubernetes.rules.nodes import SUCCESSOR_EVICTED
from kubeproof.conformance.systems.kubernetes.rules.ownership import SUCCESSOR_LOSES_TOKEN
from kubeproof.conformance.systems.kubernetes.rules.placement import ZONE_LABEL_IGNORED
from kubeproof.conformance.systems.kubernetes.rules.volumes import POD_LIST_SHARED

REMOVES_SUCCESSOR = "last_finalizer_removes_successor"
IGNORES_VERSION = "last_finalizer_ignores_version"
IGNORES_FINALIZER = "deletion_ignores_new_finalizer"
RACES = (REMOVES_SUCCESSOR, IGNORES_VERSION, IGNORES_FINALIZER)
"""The races by which kube-apiserver itself violates its guarantees: it decides on a removal, and deletes in a second step."""
PAGES_BY_NAMESPACE = "namespace_selector_breaks_pages"
LOSES_STATUS = "last_finalizer_loses_status"
LOSES_DERIVED = "last_finalizer_loses_controller_write"
UNFENCED = "former_leader_is_unfenced"
MUTATED = "webhook_changes_request"
RECOUNTED = "recount_misses_new_object"
_OF_PROPAGATION = frozenset({"orphan", "foregroundDeletion"})
"""A deletion with another propagation policy drops these finalizers by itself."""


class StaleRemoval(NamedTuple):
    """A request that has removed an object, although that had `later` versions than the one that it names."""

    request: Request
    window: Window
    named: Version | None
    """The version that it names, if the logs have it."""
    later: Sequence[Version]
    writers: set[str]
    """The products that have written these, with "" for an unknown one."""


class Handover(NamedTuple):
    """The processes around a wrong write."""

    involved: set[str]
    """Its sender, and those that had just written an object on which it depends."""
    former_leaders: set[str]
    """Those that were still active, although they had lost their Lease."""


class Excess(NamedTuple):
    """By how much a quota is exceeded, and how much its last recount has missed of the objects that were new then."""

    amount: int
    missed: int


def list_finalizers(version: Version) -> list[str]:
    """Return the finalizers that must delay any removal of an object."""
    finalizers = version.object.metadata.finalizers if version.object else None
    return [name for name in finalizers or () if name not in _OF_PROPAGATION]


def deletes_by_name(request: Request) -> bool:
    """Whether kube-apiserver has no uid when it deletes the key after the last finalizer. Only an update passes it on."""
    return request.verb == "patch" or (request.verb == "update" and not request.expected_uid)


def _has_released_predecessor(_finding: LogFinding, for_predecessor: Request) -> bool:
    return deletes_by_name(for_predecessor)


def _get_metadata(version: Version | None) -> Metadata | None:
    return version.object.metadata if version and version.object else None


def _has_changed_meanwhile(_finding: LogFinding, removal: StaleRemoval) -> bool:
    """kube-apiserver does compare with the store, so its race explains only versions that came during the request.

    It decides on the named version, which nothing but finalizers may keep (ShouldDeleteDuringUpdate).
    """
    named = _get_metadata(removal.named)
    if named and (not named.deletion_timestamp or named.deletion_grace_period_seconds):
        return False
    return removal.request.verb != "delete" and removal.later[0].at > removal.window.first


def _has_lost_only_status(finding: LogFinding, removal: StaleRemoval) -> bool:
    is_only_status = all(version.write and version.write.subresource == "status" for version in removal.later)
    return is_only_status and _has_changed_meanwhile(finding, removal)


def _has_lost_only_derived(finding: LogFinding, removal: StaleRemoval) -> bool:
    """A finalizer that a further deletion has added, such as `orphan`, is no derived state: it would have kept the object."""
    known = [metadata for version in (removal.named, *removal.later) if (metadata := _get_metadata(version))]
    has_new_finalizer = any({*(new.finalizers or ())} - {*(old.finalizers or ())} for old, new in pairwise(known))
    return removal.writers <= COMPONENTS and not has_new_finalizer and _has_changed_meanwhile(finding, removal)


def _was_read_without_finalizers(_finding: LogFinding, readable: Sequence[Version]) -> bool:
    return not all(map(list_finalizers, readable))


def _continues_narrowed_list(_finding: LogFinding, empty_or_repeated: Listing) -> bool:
    """kube-apiserver narrows only the first page to the namespace of a selector, and reads its token as if it had not.

    See `MatchesSingleNamespace` in k8s.io/apiserver.
    """
    scope = empty_or_repeated.scope
    page = empty_or_repeated.page
    is_narrowed = not scope.namespace and re.search(r"(^|,)metadata\.namespace=", scope.fields)
    return bool(is_narrowed and page and page.token)


def _involves_former_leader(_finding: LogFinding, handover: Handover) -> bool:
    return not handover.involved.isdisjoint(handover.former_leaders)


def _index(*excuses: Excuse[Any]) -> dict[str, Excuse[Any]]:
    return {excuse.id: excuse for excuse in excuses}


HAZARDS = _index(
    Excuse(
        REMOVES_SUCCESSOR,
        "A patch that removes the last finalizer can delete the next object of that name, even with a uid.",
        ("removal_is_requested", "delete_hits_uid"),
        ALL_RELEASES,
        _has_released_predecessor,
    ),
    Excuse(
        IGNORES_VERSION,
        "A write that removes the last finalizer can delete a later version than the resourceVersion that it names.",
        ("cas_no_lost_update",),
        ALL_RELEASES,
        _has_changed_meanwhile,
    ),
    Excuse(
        IGNORES_FINALIZER,
        "A deletion can remove an object that has got a finalizer meanwhile (kubernetes#77988).",
        ("finalizers_delay_removal",),
        ALL_RELEASES,
        _was_read_without_finalizers,
    ),
    Excuse(
        PAGES_BY_NAMESPACE,
        "A list of all namespaces that selects one by metadata.namespace ends after a page, or repeats that page.",
        ("list_consistent",),
        ALL_RELEASES,
        _continues_narrowed_list,
    ),
)
TOLERATED = _index(
    Excuse(
        LOSES_STATUS,
        "a known race of kube-apiserver, which has lost only the status of a terminating object",
        ("cas_no_lost_update",),
        ALL_RELEASES,
        _has_lost_only_status,
    ),
    Excuse(
        LOSES_DERIVED,
        "a known race of kube-apiserver, which has lost only what the control plane itself wrote to a terminating object",
        ("cas_no_lost_update",),
        ALL_RELEASES,
        _has_lost_only_derived,
    ),
    Excuse(
        UNFENCED, "a former leader was still active, and Kubernetes has no fencing", (), ALL_RELEASES, _involves_former_leader
    ),
    Excuse(
        ZONE_LABEL_IGNORED,
        "kube-scheduler ignores the zone label of a volume whose claim is ephemeral, or waits for its first consumer",
        ("volumes_are_usable",),
        ALL_RELEASES,
        lambda _finding, code: code == ZONE_LABEL_IGNORED,
    ),
    Excuse(
        SHARED_PORTS_FREED,
        "a known bug: kube-scheduler takes a host port for free when one of two pods with it has left the node",
        ("ports_are_exclusive", "filters"),
        ALL_RELEASES,
        lambda _finding, code: code == SHARED_PORTS_FREED,
    ),
    Excuse(
        RECOUNTED,
        "a known race: the quota's controller has counted before it observed a new object (kubernetes#123434)",
        ("quota_never_exceeded",),
        ALL_RELEASES,
        lambda _finding, excess: excess.amount <= excess.missed,
    ),
    Excuse(
        SUCCESSOR_EVICTED,
        "a known race: a taint evicts a pod by its name, and so hits a successor that was created meanwhile",
        ("evicted_for_a_taint",),
        ALL_RELEASES,
        lambda _finding, code: code == SUCCESSOR_EVICTED,
    ),
    Excuse(
        SUCCESSOR_LOSES_TOKEN,
        "a known race: the removal of a ServiceAccount also deletes a new Secret that names its successor without a UID",
        ("tokens_stay",),
        ALL_RELEASES,
        lambda _finding, code: code == SUCCESSOR_LOSES_TOKEN,
    ),
    Excuse(
        POD_LIST_SHARED,
        "a known bug since 1.32: a PVC is released under its pod, because the controller reuses a LIST of pods for another PVC",
        ("claims_in_use_stay",),
        Releases(since=(1, 32)),
        lambda _finding, code: code == POD_LIST_SHARED,
    ),
    Excuse(MUTATED, "a webhook has changed a right request", (), ALL_RELEASES, lambda _finding, webhooks: bool(webhooks)),
)
"""Even `kubeproof check` allows these: they occur although each of Kubernetes' components works as released."""


def blame_webhooks(finding: LogFinding, webhooks: Sequence[str]) -> LogFinding:
    """Return the finding of a rule about controllers, excused if its write would be right without some webhooks."""
    effect = f"the request was right, and the webhook {' and '.join(webhooks)} has changed it"
    return apply_excuses(finding, [TOLERATED[MUTATED]._replace(effect=effect, properties=(finding.property,))], None, webhooks)


def match_hazards(finding: LogFinding, circumstances: object, *ids: str, release: tuple[int, int] | None = None) -> LogFinding:
    """Return a finding with the first of these hazards whose cause is in its circumstances, and that its sender's release has."""
    known = HAZARDS | TOLERATED
    return apply_excuses(finding, [known[id_] for id_ in ids], release, circumstances)


def match_former_leader(finding: LogFinding, handover: Handover) -> LogFinding:
    """Return the finding of a rule about controllers, excused if a former leader has caused it. That can break any rule."""
    return apply_excuses(finding, [TOLERATED[UNFENCED]._replace(properties=(finding.property,))], None, handover)
