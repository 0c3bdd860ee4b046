"""Runs that the specification allows, and runs that it would allow without a guard or a hypothesis."""

from collections.abc import Callable

from kubeproof.models.endpoints.actions import send_endpoint
from kubeproof.models.endpoints.recovery import is_quiet
from kubeproof.models.endpoints.state import (
    NODES,
    REMOVALS,
    RETRIES,
    SUCCESSORS,
    Controller,
    Edition,
    Pod,
    Revision,
    Slice,
    Write,
    belongs,
    blocked,
    cached_pods,
    ended,
    endpoints,
    is_in_flight,
    is_listed,
    leads,
    listed,
    listed_ready,
    lists_ready,
    managed,
    pod_cache,
    pods,
    publishes_all,
    queued,
    ready,
    sees,
    selected,
    service,
    terminating,
    writing,
)
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.logic import TRUE, Action, Formula, Hypothesis, exists, forall, ite
from kubeproof.models.logic.specification import Script, Steps

one = {"pod": 1, "slice": 1, "revision": 2, "edition": 2, "controller": 1, "write": 2}
two = {**one, "slice": 2, "revision": 3, "edition": 1, "controller": 2}
pod_changes: Steps = "change_pods", "observe_pods"
service_changes: Steps = "change_service", "observe_service"
written: Steps = "publish", "apply"
published: Steps = "start", *written
at_rest: Steps = *published, "observe_slice", "sync"
failover: Steps = "stop", "start"
duplicated: Steps = "start", "start", *written, *written
# A pod leaves the Service and returns, while the deletion of its slice is in flight. The next leader finds nothing to write.
deleted_late: Steps = *at_rest, *pod_changes, "withdraw", "change_pods", *failover, "sync", "apply", "observe_slice"
IS_IDLE = managed(service()) & exists(Controller, lambda c: leads(c) & ~queued(c) & is_quiet(c) & pod_cache.is_current(c))

# ---- witnesses

endpoints.sometimes(
    "ended_pod_stays_ready",
    "A flaw: a pod ends while it is not ready. Nothing is queued, and with publishNotReadyAddresses it stays a ready endpoint.",
    Script((*at_rest, *pod_changes), one),
    IS_IDLE & exists(Slice, Pod, lambda e, p: listed_ready(e, p) & ended(pods(), p) & ~ready(pods(), p)),
)
endpoints.sometimes(
    "slices_outlive_selector",
    "A flaw: the Service loses its selector, and its endpoints stay (kubernetes#118376).",
    Script((*at_rest, *service_changes, "sync"), one),
    ~managed(service()) & exists(Pod, is_listed),
)
endpoints.admits(
    "pod_leaves",
    "A pod becomes an endpoint, loses its label, and is withdrawn.",
    Script((*at_rest, *pod_changes, "sync", "withdraw", "apply", "observe_slice"), one),
    "slices_converge",
)
endpoints.sometimes(
    "bound_is_reached",
    "Two leaders lose one response, and three slices list the pod.",
    Script((*duplicated, "time_out", *written), {**two, "slice": 3}),
    forall(Slice, Pod, listed),
    without=[ONE_WRITER],
)
endpoints.sometimes(
    "ready_pod_stays_unlisted",
    "A flaw: the late deletion of a former leader leaves a Service with a ready pod without any endpoint, and queues nothing.",
    Script(deleted_late, two),
    IS_IDLE & forall(Pod, lambda p: belongs(service(), pods(), p) & ready(pods(), p) & ~is_listed(p)),
    without=[ONE_WRITER],
)
for theorem in ("slices_recover", "no_restart_is_needed"):
    endpoints.admits(
        f"{theorem}_with_a_pod", "A pod becomes an endpoint.", Script(at_rest, one, cycle=["enqueue", "sync"]), theorem
    )

# ---- what each hypothesis is needed for

endpoints.needs(
    REMOVALS,
    "A former leader deletes the new slice of its successor, which misses that slice and never writes another one.",
    breaks=("no_restart_is_needed",),
    name="tracker_blocks_leader",
    script=Script(
        ("start", "change_pods", *published, "observe_slice", "withdraw", "apply", "stop", "miss_removal", "observe_slice"),
        two,
        cycle=["enqueue"],
    ),
)

NEEDS: dict[str, list[tuple[Hypothesis, str, Steps]]] = {
    "selected_pods_stay_listed": [
        (ONE_WRITER, "Two leaders remove different duplicates.", (*duplicated, *["observe_slice"] * 4, "withdraw", "withdraw")),
        (LISTS, "A stale list shows a slice as empty, and it is deleted.", (*at_rest, "deliver_slice", "discard")),
        (KNOWN_OUTCOMES, "A slice is filled without a response, and deleted as empty.", (*published, "time_out", "discard")),
        (NODES, "The node of a selected pod leaves the cache.", (*at_rest, "observe_node", "withdraw")),
    ],
    "ended_pods_do_not_return": [
        (ONE_WRITER, "A former leader publishes a pod that has ended.", ("start", "change_pods", "start", "sync", *written)),
        (
            KNOWN_OUTCOMES,
            "A write is applied after its timeout.",
            ("start", "publish", "time_out", *pod_changes, "sync", "apply"),
        ),
    ],
    "slices_converge": [
        (ONE_WRITER, "A former leader deletes a slice that its successor has never written.", deleted_late),
        (LISTS, "A stale list has a slice that is gone.", ("start", "deliver_slice", "sync", "observe_slice")),
        (
            KNOWN_OUTCOMES,
            "The deletion of an inherited slice is applied after its timeout, when the pod has returned.",
            (*published, "change_pods", *failover, "withdraw", "time_out", *pod_changes, "sync", "apply", "observe_slice"),
        ),
        (NODES, "The node of a selected pod is not in the cache.", ("start", "observe_node", "sync")),
        (RETRIES, "The controller gives up a write that fails.", ("start", "publish", "reject", "give_up")),
    ],
}
for claim, runs in NEEDS.items():
    for hypothesis, sentence, steps in runs:
        endpoints.needs(hypothesis, sentence, breaks=(claim,), script=Script(steps, two))
endpoints.needs(
    SUCCESSORS,
    "An endpoint keeps the UID of a pod that was replaced.",
    breaks=("slices_converge",),
    script=Script((*at_rest, "change_pods", "miss_replacement"), {**one, "pod": 2}),
)

# ---- mutants


def publish_as(is_ready: Callable[..., Formula]) -> Callable[..., None]:
    """Return an action that replaces `publish`, and so has its name."""

    def publish(do: Action, c: Controller, w: Write, e: Slice, p: Pod) -> None:
        """An endpoint gets its readiness by another rule."""
        do.require(leads(c), "leads")
        send_endpoint(do, c, w, e, p, is_ready(c, p))

    return publish


endpoints.never(
    "own_slice_is_not_awaited",
    "One leader lists a pod twice, without any fault.",
    breaks="duplicates_are_bounded",
    without=["publish.is_no_duplicate"],
    script=Script((*published, *written), two),
)

first = {"c": 0, "e": 0, "p": 0}
second = {**first, "e": 1}
unrelated = {**first, "c": 1}, {**first, "e": 2}, {**first, "p": 1}
listed_twice: Steps = ("publish", first), "apply", ("publish", second), "apply"

endpoints.never(
    "duplicate_with_unrelated_faults",
    "One leader lists a pod twice. Lost responses and stale lists concern only another leader, slice or pod.",
    breaks="duplicates_are_bounded",
    without=["publish.is_no_duplicate"],
    script=Script(
        ("start", "start", *listed_twice, *((fault, place) for fault in ("time_out", "deliver_slice") for place in unrelated)),
        {**two, "slice": 3, "pod": 2},
    ),
)
endpoints.never(
    "duplicate_with_current_lists",
    "One leader lists a pod twice, although its cache gets only current slices.",
    breaks="duplicates_are_bounded",
    without=["publish.is_no_duplicate"],
    script=Script(
        (
            "start",
            ("deliver_slice", {**first, "is_listed": False}),
            *listed_twice,
            ("deliver_slice", {**first, "is_listed": True}),
            ("observe_slice", first),
            ("deliver_slice", {**first, "is_listed": True}),
        ),
        two,
    ),
)
for theorem in ("slices_recover", "no_restart_is_needed"):
    endpoints.never(
        f"{theorem}_without_resync",
        "The controller has given up, and the resync does not queue the Service.",
        breaks=theorem,
        forgets=["enqueue.queued"],
        script=Script(("start", "give_up"), one, ~exists(Controller, blocked), cycle=["enqueue"]),
    )
endpoints.never(
    "foreign_pod",
    "A pod that the Service has never selected becomes an endpoint.",
    breaks="endpoints_were_selected",
    without=["publish.is_selected"],
    script=Script(published, one, given=~exists(Edition, Revision, Pod, selected)),
)
endpoints.never(
    "kubernetes_109414",
    "A pod has ended, and its address is published.",
    breaks="ended_pods_do_not_return",
    without=["publish.has_not_ended"],
    script=Script(("start", "sync", *written), one, given=forall(Pod, lambda p: ended(pods(), p))),
)
endpoints.never(
    "cache_goes_back",
    "The cache goes back to before the end of a pod, whose address is published again.",
    breaks="ended_pods_do_not_return",
    without=["observe_pods.never_goes_back"],
    script=Script(
        ("start", "sync", "observe_pods", *written),
        one,
        ends=forall(Pod, lambda p: ended(pods(), p)),
    ),
)
endpoints.never(
    "terminating_pod_is_ready",
    "A pod that has been terminating ever since it became ready is published as ready, without publishNotReadyAddresses.",
    breaks="ready_endpoints_were_ready",
    actions=[publish_as(lambda c, p: ready(cached_pods(c), p))],
    script=Script(
        published,
        one,
        given=forall(Edition, Revision, Pod, lambda v, r, p: terminating(r, p) & ~publishes_all(v)),
        ends=exists(Slice, Pod, listed_ready),
    ),
)
endpoints.never(
    "endpoint_is_dropped",
    "An endpoint is withdrawn although nothing has changed.",
    breaks="selected_pods_stay_listed",
    without=["withdraw.is_surplus"],
    script=Script((*at_rest, "withdraw"), one),
)
endpoints.never(
    "both_duplicates_are_dropped",
    "One leader lists a pod in two of three slices, and withdraws it from both at once.",
    breaks="selected_pods_stay_listed",
    without=["publish.is_no_duplicate", "withdraw.is_surplus"],
    script=Script(
        ("start", *listed_twice, "observe_slice", "observe_slice", ("withdraw", first), ("withdraw", second)), {**two, "slice": 3}
    ),
)
endpoints.never(
    "pod_event_is_ignored",
    "A change of an endpoint's pod does not queue the Service.",
    breaks="slices_converge",
    forgets=["observe_pods.queued"],
    script=Script((*at_rest, *pod_changes), one),
)
endpoints.never(
    "service_event_is_ignored",
    "A change of the selector does not queue the Service.",
    breaks="slices_converge",
    forgets=["observe_service.queued"],
    script=Script((*at_rest, *service_changes), one),
)
endpoints.never(
    "service_without_selector",
    "A Service that has never had a selector gets an endpoint.",
    breaks="endpoints_were_selected",
    without=["publish.has_selector"],
    script=Script(published, one, ~exists(Edition, managed)),
)
endpoints.never(
    "ended_pod_is_published",
    "A pod that had ended from the start becomes an endpoint.",
    breaks="endpoints_were_selected",
    without=["publish.has_not_ended"],
    script=Script(published, one, forall(Revision, Pod, ended)),
)
endpoints.never(
    "foreign_pod_is_ready",
    "A pod that the Service has never selected becomes a ready endpoint.",
    breaks="ready_endpoints_were_ready",
    without=["publish.is_selected"],
    script=Script(published, one, ~exists(Edition, Revision, Pod, selected), exists(Slice, Pod, listed_ready)),
)
endpoints.never(
    "ended_pod_is_ready",
    "A pod that had ended from the start becomes a ready endpoint.",
    breaks="ready_endpoints_were_ready",
    without=["publish.has_not_ended"],
    script=Script(published, one, forall(Revision, Pod, ended), exists(Slice, Pod, listed_ready)),
)

is_selected_later = forall(Edition, Revision, Pod, lambda v, r, p: selected(v, r, p) >> ((service() < v) | (pods() < r)))

endpoints.never(
    "pod_is_published_early",
    "A pod becomes an endpoint before the Service selects it.",
    breaks="endpoints_were_selected",
    without=["publish.is_selected"],
    script=Script(published, one, is_selected_later),
)
endpoints.never(
    "pod_is_ready_early",
    "A pod becomes a ready endpoint before the Service selects it.",
    breaks="ready_endpoints_were_ready",
    without=["publish.is_selected"],
    script=Script(published, one, is_selected_later, exists(Slice, Pod, listed_ready)),
)
endpoints.never(
    "ready_without_selector",
    "A Service that has never had a selector gets a ready endpoint.",
    breaks="ready_endpoints_were_ready",
    without=["publish.has_selector"],
    script=Script(published, one, ~exists(Edition, managed), exists(Slice, Pod, listed_ready)),
)
endpoints.never(
    "unready_pod_is_ready",
    "A pod that has never been ready is published as ready, without publishNotReadyAddresses.",
    breaks="ready_endpoints_were_ready",
    actions=[publish_as(lambda *_: TRUE)],
    script=Script(
        published, one, ~exists(Revision, Pod, ready) & ~exists(Edition, publishes_all), exists(Slice, Pod, listed_ready)
    ),
)

# ---- whatever has happened before

FORMER = {"c": 0}
SUCCESSOR = {"c": 1}
shared = {**one, "controller": 2, "edition": 1}
handed_over: Steps = ("start", FORMER), ("stop", FORMER), "change_pods", "start", "discard"
"""The pods change after a leader has crashed. The next one deletes an empty slice."""


def has_changed(before: Callable[..., Formula], now: Callable[..., Formula]) -> Formula:
    """Return that the pod has had one state in the first revision, and has another in the later ones."""
    return forall(Edition, Revision, Pod, lambda v, r, p: ite(r == pods(), before(v, r, p), now(v, r, p)))


def is_serving(v: Edition, r: Revision, p: Pod) -> Formula:
    return belongs(v, r, p) & ready(r, p) & ~terminating(r, p) & managed(v) & ~publishes_all(v)


for name, sentence, guard, state in (
    ("deselected_pod_returns", "has lost its label", "publish.is_selected", lambda v, r, p: ~selected(v, r, p)),
    ("ended_pod_returns", "has ended", "publish.has_not_ended", lambda _, r, p: ended(r, p)),
):
    endpoints.never(
        name,
        f"A pod was once selected, and {sentence}. A leader that has observed this publishes it.",
        breaks="withdrawn_pods_stay_out",
        without=[guard],
        script=Script((*handed_over, "time_out", "publish"), shared, has_changed(is_serving, state)),
    )
for name, sentence, state in (
    ("unready_pod_returns", "is no longer", lambda _, r, p: ~ready(r, p)),
    ("terminating_pod_returns", "is terminating now", lambda _, r, p: terminating(r, p)),
):
    endpoints.never(
        name,
        f"A pod was once ready, and {sentence}. A leader that has observed this publishes it as ready.",
        breaks="unready_pods_stay_unready",
        actions=[publish_as(lambda *_: TRUE)],
        script=Script(
            (*handed_over, "time_out", "publish"),
            shared,
            has_changed(is_serving, state),
            ends=exists(Write, Slice, Pod, lambda w, e, p: writing(w, e, p) & lists_ready(w)),
        ),
    )
for claim in ("withdrawn_pods_stay_out", "unready_pods_stay_unready"):
    endpoints.never(
        f"{claim}_without_a_leader",
        "A slice gets a ready endpoint that no leader has written.",
        breaks=claim,
        without=["apply.requested"],
        script=Script(("apply",), one, ends=exists(Slice, Pod, listed_ready)),
    )
endpoints.never(
    "harmless_writes_block_leader",
    "A leader waits for ever, although its own removal has got a response, and its successor has only added an endpoint.",
    breaks="only_own_slices_block",
    without=["miss_removal.was_deleted"],
    script=Script(
        (("start", FORMER), "discard", "apply", "start", ("publish", SUCCESSOR), "apply", ("miss_removal", FORMER)), shared
    ),
)

listed_once: Steps = ("start", FORMER), ("time_out", second), ("publish", first), "apply", ("observe_slice", first)
"""A response was lost long ago. Since then, the leader has listed the pod in the first slice, and has observed that."""
emptied: Steps = ("discard", second), ("time_out", second)

endpoints.never(
    "former_timeout_excuses_a_duplicate",
    "A leader has observed an endpoint. After lost responses, it adds the address to a second slice.",
    breaks="single_endpoints_stay_single",
    without=["publish.is_no_duplicate"],
    script=Script((*listed_once, *emptied, ("publish", second)), two),
)
endpoints.never(
    "duplicate_without_a_write",
    "A second slice gets an endpoint that no leader has written.",
    breaks="single_endpoints_stay_single",
    without=["apply.requested"],
    script=Script(
        (("start", FORMER), ("publish", first), ("apply", {"e": 0}), ("observe_slice", first), ("apply", {"e": 1})),
        two,
        ends=forall(Slice, Pod, listed) & ~exists(Write, is_in_flight) & exists(Controller, Slice, Pod, sees),
    ),
)
endpoints.never(
    "endpoint_is_not_listed",
    "The next leader starts without the endpoint that its predecessor has added.",
    breaks="single_endpoints_stay_single",
    forgets=["start.sees"],
    script=Script(
        (*listed_once, "start"), two, ends=~exists(Slice, Pod, lambda e, p: forall(Controller, lambda c: sees(c, e, p)))
    ),
)
