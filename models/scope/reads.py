"""Why a guard may read the store, although no API server checks it with the write.

A controller decides from caches that lag, and a write is conditional on its own object at most. A guard that reads stored fields
as they are now would hide that. So each such guard is assumed, and a link proves it; or it stands for a hypothesis; or it has a
row here.
"""

from collections.abc import Iterator
from enum import Enum
from importlib import import_module

from kubeproof.models import accounts, admission, availability, catalogue, rolling_update
from kubeproof.models.hypotheses import CURRENT_CACHES, OWN_SIZES
from kubeproof.models.logic import Hypothesis, Specification
from kubeproof.models.logic.rewriting import symbols_of
from kubeproof.models.scope.rows import list_paths


class Reason(Enum):
    """Why a lagging cache cannot make a guard wrong."""

    FINAL = "A stale cache does no harm here: once this is true, it stays true."
    """A test proves that."""
    CACHED = "The component checks this in its own cache, which may be stale."
    """The stored fields in the formula never change, or only say what that cache may have."""
    OBSERVATION = "This step only reads into a cache, and writes nothing."
    OWN_OBJECT = "A stale cache does no harm here: this is only about the written object, and is checked with the write."
    """The write names the version of the object, or that of the store."""
    NEW_UID = "No cache is needed for this: it only says that a UID or a version is new."
    NO_CONTROLLER = "No cache is needed for this: the step is not a decision of a controller."


READS: dict[str, dict[Reason | Hypothesis, str]] = {
    "coordinated_election": {
        Reason.OWN_OBJECT: (
            "release: own_record renew: no_preferred_holder is_holder renew_unanswered: is_holder grant: is_free other_holder"
            " prefer: other_holder"
        ),
        CURRENT_CACHES: "grant: is_best prefer: is_best",
    },
    "admission": {
        Reason.NEW_UID: "admit: new_object",
        Reason.OBSERVATION: "observe: terminating",
        admission.GRACE: "remove: is_empty",
    },
    "scheduling": {
        Reason.CACHED: "send_binding: assumed",
        Reason.FINAL: "observe_deletion: deleted",
        Reason.OWN_OBJECT: "reject_binding: not_bound",
        Reason.OBSERVATION: "observe_pod: was_stored observe_unbound: not_bound",
    },
    "filters": {},
    "conditional_binding": {
        Reason.CACHED: "request: fits",
        Reason.OWN_OBJECT: "bind: not_bound",
        Reason.FINAL: "observe_deletion: deleted",
    },
    "replica_set": {
        Reason.NEW_UID: "create: new_pod",
        Reason.CACHED: "done: nothing_to_do",
        Reason.FINAL: "observe: created observe_removal: removed",
        Reason.OBSERVATION: "observe_spec: differs relist: was_stored",
    },
    "surge": {
        Reason.CACHED: "grow: is_latest_and_too_small shrink: is_old_or_too_large finish: nothing_to_do",
        Reason.OBSERVATION: "deliver: was_stored deliver_deployment: was_stored",
    },
    "rolling_update": {
        OWN_SIZES: "grow: below_surge",
        rolling_update.WAITS: "grow: reduction_is_observed pod_is_gone",
        Reason.NEW_UID: "create: new_pod",
        Reason.CACHED: "create: too_few_pods",
        Reason.NO_CONTROLLER: "rearrange: own_place place_is_free",
    },
    "availability": {availability.STATUS: "shrink: more_than_needed"},
    "stateful_set": {CURRENT_CACHES: "collect_claim: pod_is_removed", Reason.OBSERVATION: "deliver_pod: was_stored"},
    "daemon_set": {
        Reason.NEW_UID: "create: new_pod",
        Reason.OBSERVATION: "observe: differs observe_past: was_stored mistake: is_unexpected",
    },
    "job": {
        Reason.NEW_UID: "create: new_pod",
        Reason.OWN_OBJECT: "list_success: is_not_listed count: is_listed finish: enough_successes",
        Reason.CACHED: "count: is_untracked abandon: is_left_over",
        Reason.OBSERVATION: "confirm: was_listed deliver_pod: was_stored deliver_status: was_stored deliver_recounts: was_stored",
    },
    "disruption": {
        Reason.NO_CONTROLLER: "keep: is_healthy",
        Reason.OWN_OBJECT: "allow: needed_are_healthy",
        Reason.FINAL: "delete: was_counted",
    },
    "volume_binding": {
        Reason.FINAL: (
            "complete: is_reserved unreserve: has_another_volume release: claim_is_gone release_provisioned: has_another_volume"
        )
    },
    "claim_protection": {
        Reason.NO_CONTROLLER: "remove: has_node",
        Reason.OBSERVATION: "deliver_claim: was_stored deliver_pod: was_stored",
    },
    "ownership": {
        Reason.FINAL: "add_owner: uid_exists adopt: uid_exists look_up: not_found",
        Reason.OBSERVATION: "observe_reference: was_stored",
        CURRENT_CACHES: "dequeue: nothing_dangles",
    },
    "endpoints": {
        Reason.NEW_UID: "change_service: is_later",
        Reason.FINAL: "observe_service: was_stored",
    },
    "accounts": {
        Reason.NEW_UID: "create_account: new_uid create_default: new_uid create_secret: new_uid",
        Reason.NO_CONTROLLER: "remove_account: exists",
        Reason.FINAL: "observe_removal: is_removed miss_removal: is_removed fill: is_named look_up: was_created",
        Reason.CACHED: "find_default: is_found keep: is_found",
        Reason.OWN_OBJECT: "fill: exists",
        accounts.READS: "look_up: not_found",
    },
    "nodes": {Reason.NEW_UID: "renew: new_renewal", Reason.FINAL: "observe: stored"},
    "taint_eviction": {Reason.NEW_UID: "bind: new_pod", Reason.OBSERVATION: "deliver_pod: was_stored overlook: is_replacement"},
    "kubelets": {Reason.NEW_UID: "create: new_pod", Reason.FINAL: "observe: bound"},
    "cloud": {Reason.NEW_UID: "register: new_node", Reason.OBSERVATION: "observe_deletion: deleted"},
    "load_balancers": {},
    "routes": {Reason.NEW_UID: "change_nodes: is_later", Reason.FINAL: "start_pass: was_written"},
    "control_plane": {
        Reason.NO_CONTROLLER: "delete: exists",
        Reason.FINAL: "respond: written server_observe: written",
        Reason.NEW_UID: "create: new_pod bind: new_binding",
        Reason.OWN_OBJECT: "write: not_bound exists",
    },
}
"""The guards of each specification, in the notation of rows.py."""

UNLINKED = {
    "coordinated_election": "holder preferred remaining registered",
    "conditional_binding": "bound deleted share",
    "routes": "nodes available route",
    "control_plane": "written",
}
"""The symbols of the store and the cloud, for the specifications that have no link to name them."""


def list_stored(name: str) -> set[str]:
    """Return the names of the symbols of objects' fields and versions. Only the specifications of controllers have any."""
    if name not in READS:
        return set()
    if f"{name}_on_api" not in catalogue.LINKS:
        return set(UNLINKED[name].split())
    store = import_module(f"kubeproof.models.links.{name}_on_api").store
    symbols = [symbol for versions in store.versions for symbol in (*versions.objects.fields, versions.objects.unchanged)]
    return {symbol.name for symbol in symbols if symbol is not None}


def list_reads(spec: Specification) -> Iterator[str]:
    """Yield the guards ("action.guard") that read the store, and are not assumed."""
    stored = list_stored(spec.name)
    for action in spec.actions.values():
        for label, formula in action.guards.items():
            guard = f"{action.name}.{label}"
            if guard not in spec.assumed and any(symbol.name in stored for symbol in symbols_of(formula)):
                yield guard


def explain_read(spec: Specification, guard: str) -> Reason | Hypothesis | None:
    """Return why a guard may read the store, or None if nothing justifies it."""
    rows = (row for row, words in READS[spec.name].items() if guard in list_paths(words))
    return spec.find_hypothesis(guard) or next(rows, None)


def list_unexplained_reads(spec: Specification) -> list[str]:
    """Return the guards ("specification.action.guard") that read the store without a link, a hypothesis or a reason."""
    return [f"{spec.name}.{guard}" for guard in list_reads(spec) if explain_read(spec, guard) is None]
