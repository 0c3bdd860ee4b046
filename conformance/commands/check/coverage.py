"""Says what was checked of a trace, and the most important things that were not."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.commands.check.lines import count_lines
from kubeproof.conformance.report.fields import get_line
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.acceptance import NO_NEW_DIFFERENCE, read_property
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.settings.properties import list_checked, list_outside


class Topic(NamedTuple):
    """What a property is about. If it has a `resource`, only readers of logs with such objects expect it to be checked."""

    words: str
    resource: str = ""


TOPICS = {
    "linearizable": Topic("linearizability"),
    "same_answers": Topic("each response against kubeproof's model of the server"),
    "same_decisions": Topic("each decision against kubeproof's model of the scheduler"),
    "same_at_rest": Topic("the state after each step against kubeproof's model of the controllers"),
    "replay": Topic("each step against the model and its invariants"),
    "taints_are_tolerated": Topic("bindings against taints", "pods"),
    "bind_within_capacity": Topic("the capacity of nodes", "pods"),
    "lease_takeover_after_expiry": Topic("takeovers of Leases", "leases"),
    "one_active_leader": Topic("overlapping leaders", "leases"),
    "writes_are_explained": Topic("the writes of controllers"),
    "cas_no_lost_update": Topic("lost updates"),
    "bind_once": Topic("moves of pods between nodes", "pods"),
    "control_plane_recovers": Topic("the recovery"),
    "election_safety": Topic("elections"),
    "state_machine_safety": Topic("committed entries"),
    "one_vote_per_term": Topic("votes"),
    "durable_state": Topic("restarts"),
    "log_matching": Topic("replication"),
    "vote_up_to_date": Topic("the logs of candidates"),
    "reads_are_linearizable": Topic("reads"),
    "monotone_term": Topic("the order of terms"),
    "watch_ordered": Topic("the order of watch events"),
    "watch_reliable": Topic("lost watch events"),
    "revision_monotone": Topic("the order of revisions"),
    "members_agree": Topic("the data of etcd's members"),
}
"""The properties that matter most come first."""
CHECKED_SHOWN = 3
UNCHECKED_SHOWN = 2


def state_passed(result: Result, invariants: Sequence[str]) -> Iterator[str]:
    """Yield what a trace that holds contains, and what was checked of that, the user's `invariants` first."""
    details = result.get_details(CheckDetails)
    events = details.events or 0
    contents = details.contents or f"{events:,} {'event' if events == 1 else 'events'}"
    checked = list_checked(result)
    if NO_NEW_DIFFERENCE in checked:
        yield f"no new difference in {contents}"
        return
    known = [name for name in invariants if name in checked]
    known += [topic.words for name, topic in TOPICS.items() if name in checked]
    names = (known or [*checked])[:CHECKED_SHOWN]
    if more := len(checked) - len(names):
        names.append(f"{more:,} more")
    yield f"no violation in {contents}"
    yield f"checked: {join_names(names)}"


def state_unchecked(result: Result) -> Iterator[str]:
    """Yield the most important properties for which the trace lacks data, with what it lacks."""
    details = result.get_details(CheckDetails)
    accepted = {*map(read_property, details.accepted_differences.accepted)} if details.accepted_differences else set()
    outside = {name: why for name, why in list_outside(result).items() if name not in accepted}
    expected = [name for name, topic in TOPICS.items() if name in outside and _is_expected(topic, details)]
    by_reason: dict[str, list[str]] = {}
    for name in expected[:UNCHECKED_SHOWN] or [*outside][:1]:
        by_reason.setdefault(outside[name], []).append(TOPICS[name].words if name in TOPICS else name)
    for reason, names in by_reason.items():
        if any(reason in warning.what for warning in details.warnings or ()):
            continue
        because = "" if reason in (details.remarks or ()) else f" ({reason})"
        yield f"not checked: {join_names(names)}{because}"


def state_gap(gap: Gap, result: Result) -> str:
    """Return what is missing of the check of a violated trace."""
    line = get_line(result)
    if gap.kind is not GapKind.STOPPED or line is None:
        return gap.reason
    total = count_lines(result.subject)
    if line == total:
        return "stopped at this violation, so other properties are not checked"
    position = f"{line} of {total}" if total else f"{line}"
    return f"stopped at line {position}, so other properties are not checked"


def _is_expected(topic: Topic, details: CheckDetails) -> bool:
    return not topic.resource or not details.resources or topic.resource in details.resources
