"""Looks in a fault-free run for evidence that the operator has done its work, for health.py.

An operator that waits for a certificate, or whose every request is rejected, withstands all faults. So `holds` needs more: the
operator acts on the steps, none of its requests keeps failing, no condition stays failed, and deletions finish.
"""

import re
from collections.abc import Iterator, Sequence

from kubeproof.conformance.operators.effects import Effect, make_effect
from kubeproof.conformance.operators.harness.control_plane.server import strip_bookkeeping
from kubeproof.conformance.operators.harness.inputs import READS, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Record, RecordedWrite
from kubeproof.conformance.operators.kopf_notes import strip_notes
from kubeproof.conformance.operators.properties import (
    KEEPS_FAILING,
    NEVER_ACTS,
    NEVER_DELETED,
    STAYS_FAILED,
)
from kubeproof.conformance.operators.states import Normaliser
from kubeproof.conformance.run.text.english import join_with_and, shortened
from kubeproof.conformance.systems.kubernetes.objects.fields import at, finalizers, is_deleted
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Object

BUILT_IN_GROUPS = frozenset(kind.group for kind in KINDS)
FAILURES_MIN = 3
MALFORMED = (400, 422)
"""A retry of such a request fails again, however late it comes."""
FAILURE = re.compile(
    r"Fail(?!over)|Error|Degraded|Stalled|Invalid|Denied|Forbidden|Rejected|Broken|Blocked|Stuck|Missing|Problem|Conflict"
    r"|Not[A-Z]|Un(available|healthy|reachable|ready|schedulable)"
)
NEGATED = re.compile(r"No[A-Z]|Not(Degraded|Fail|Stalled|Blocked)")
PHASE = re.compile(
    r"(?<!Runn)(?<!Serv)(?<!Work)ing(?![a-z])|Progress|Suspended|Paused|Stopped|Complete|Finished|Deleted|Expired|Deprecated"
    r"|Disabled|Enabled|Required|Needed|Pressure|Limited|Maintenance|Fallback|Failover|Drift|Evicted|Update|Upgrade"
)
"""The types of conditions that are False while all is well, such as Progressing."""
INTENDED = re.compile(r"AsExpected|Disabled|Suspended|Paused|Not(Required|Needed|Configured|Enabled|Requested|Applicable)")
HOW_TO_START = (
    "add to the plan what the operator waits for, such as an object that this one names, or a namespace that it watches"
)
HOW_TO_CHANGE = "let the step change a field on which the operator acts, or remove the step"


def is_custom(value: Object) -> bool:
    """Whether an object's kind is none of Kubernetes' own."""
    return value["apiVersion"].rpartition("/")[0] not in BUILT_IN_GROUPS


def drop_numbers(line: str) -> str:
    """Return a line without the words that have digits, such as times, ports and ids."""
    return re.sub(r"[\w-]+", lambda word: "" if re.search(r"\d", word[0]) else word[0], line)


def list_active_steps(record: Record) -> set[int]:
    """Return the steps in which the operator has sent a write, even one that changes nothing."""
    written = {write.step for write in record.writes if write.actor == OPERATOR and write.point}
    return written | {request.point.step for request in record.requests if request.point.verb not in READS}


def find_ignored_steps(steps: Sequence[Step], record: Record) -> Iterator[Effect]:
    """Yield a finding for each step that is meant for the operator, and on which it does not act."""
    idle = _list_bookkeeping_steps(record)
    active = list_active_steps(record) - idle.keys()
    reacts_to = {(step.target, _is_creation(number, record)) for number, step in enumerate(steps, 1) if number in active}
    for number, step in enumerate(steps, 1):
        # Deletions and disruptions may be left to the built-in controllers.
        if number in active or step.verb not in ("create", "patch", "apply") or not step.rests:
            continue
        if number in record.skipped_steps:
            continue
        if _is_creation(number, record):
            # A built-in object may only be a prerequisite, and some operators react only to changes.
            only_follows_changes = (step.target, False) in reacts_to and (step.target, True) not in reacts_to
            is_ignored = is_custom(step.value) and not only_follows_changes
        else:
            written = {write.key.resource for write in record.writes if (write.step, write.actor) == (number, USER)}
            is_watched = any((number, resource) in record.observed for resource in written)
            is_ignored = step.has_content and (is_watched or is_custom(step.value))
        if is_ignored:
            kind, _, name = step.target
            action = f"{step.verb} {kind} {name}".strip()
            reaction = f"only changes {idle[number]} in" if number in idle else "does not act on"
            message = f"the operator {reaction} step {number} ({action})"
            advice = HOW_TO_START if _is_creation(number, record) else HOW_TO_CHANGE
            yield make_effect(NEVER_ACTS, [action], message, number, names=[f"{kind} {name}"])._replace(advice=advice)


def _list_bookkeeping_steps(record: Record) -> dict[int, str]:
    """Return what the operator has changed in each step with only kopf's notes, or only finalizers in a creation or deletion.

    A reconcile adds one first, also if it then waits for something that never comes. But a cleanup may be all that an
    operator has to do, so a finalizer counts as work if the deletion of its object, or of the namespace, leads to further writes.
    """
    own = [write for write in record.writes if write.actor == OPERATOR and write.point]
    bookkeeping = [*filter(is_bookkeeping, own)]
    finalizing = [write for write in bookkeeping if not write.new or finalizers(write.old) != finalizers(write.new)]
    targets = {(write.step, write.point.resource, write.point.name) for write in bookkeeping if write.point}
    working = {write.step for write in own if not is_bookkeeping(write)}
    for point, *_ in record.requests:
        if point.verb not in READS and (point.step, point.resource, point.name) not in targets:
            working.add(point.step)
    deletions = {write.step for write in record.writes if (write.actor, write.verb) == (USER, "delete")}
    cleaned_up = {write.key for write in finalizing if write.step in deletions & working}
    steps = {write.step for write in finalizing if write.key not in cleaned_up} - working
    noting = {write.step for write in bookkeeping} - {write.step for write in finalizing} - working
    idle = {step: "a finalizer" for step in steps if step in deletions or _is_creation(step, record)}
    return idle | dict.fromkeys(noting, "kopf's own annotations")


def is_bookkeeping(write: RecordedWrite) -> bool:
    """Whether a write changes finalizers or kopf's notes, and nothing else."""
    if not write.new:  # The removal of the last finalizer deletes an object.
        return write.verb in ("update", "patch")
    if not write.old:
        return False
    old, new = map(strip_bookkeeping, (write.old, write.new))
    return old != new and _strip_books(old) == _strip_books(new)


def _strip_books(value: Object) -> Object:
    return strip_notes(value | {"metadata": value["metadata"] | {"finalizers": None}})


def _is_creation(step: int, record: Record) -> bool:
    return any((write.step, write.actor) == (step, USER) and not write.old for write in record.writes)


def find_failing_requests(record: Record) -> Iterator[Effect]:
    """Yield a finding for each request that still fails when its step has converged."""
    for failed in record.failed_requests:
        is_last = all(write.actor == OPERATOR or write.step > failed.step for write in record.writes[failed.position :])
        lacks_namespace_or_kind = failed.code == 404 and failed.request.verb == "create"
        if failed.code in MALFORMED or lacks_namespace_or_kind or (is_last and failed.attempts >= FAILURES_MIN):
            message = record.conceal(failed.message)
            effect = f"`{failed.request}` keeps failing in step {failed.step}: {failed.code} {shortened(message)}"
            verb_and_resource = failed.request.verb, failed.request.resource
            yield make_effect(KEEPS_FAILING, verb_and_resource, effect, failed.step)


def find_unfinished_deletions(record: Record, normaliser: Normaliser) -> Iterator[Effect]:
    """Yield a finding if objects are still being deleted after the last step."""
    stuck = [value for value in (record.states[-1] or {}).values() if value and is_deleted(value)]
    if stuck:
        cause = next(filter(finalizers, stuck), stuck[0])
        name = normaliser.normalise_name(cause)
        reason = f": it keeps the finalizer {join_with_and(finalizers(cause))}" if finalizers(cause) else ""
        names = [*map(normaliser.normalise_name, stuck)]
        yield make_effect(NEVER_DELETED, names, f"the deletion of {name} does not finish{reason}", names=names)


def find_failed_conditions(versions: Sequence[Object], name: str) -> Iterator[Effect]:
    """Yield a finding for each condition that stays failed. `versions` are those of one object after each step."""
    history = [condition for value in versions for condition in _list_conditions(value)]
    for condition in filter(_is_failed, _list_conditions(versions[-1])):
        type_ = condition["type"]
        was_healthy = any(at(earlier, "type") == type_ and not _is_failed(earlier) for earlier in history)
        if was_healthy and not _names_failure(type_) and not _names_failure(condition.get("reason")):
            continue  # The step may have been meant to stop the object.
        if was_healthy or type_ != "Ready":  # Plans accept the remaining case as `never_ready`.
            effect = f"the condition {type_} of {name} stays {describe_condition(condition)}"
            yield make_effect(STAYS_FAILED, [name, type_], effect, names=[name])


def describe_condition(condition: Object) -> str:
    """Return the status, reason and message of a condition."""
    words = (condition.get(field) for field in ("status", "reason", "message"))
    return shortened(": ".join(str(word) for word in words if word is not None))


def _list_conditions(value: Object) -> list[Object]:
    conditions = at(value, "status", "conditions")
    return conditions if isinstance(conditions, list) else []


def _is_failed(condition: object) -> bool:
    """Whether a condition reports a failure. The API conventions allow both polarities, so only its words can tell."""
    type_ = at(condition, "type")
    reason = str(at(condition, "reason"))
    is_true = at(condition, "status") in ("True", True)
    if not isinstance(type_, str) or INTENDED.search(reason):
        return False
    if _names_failure(type_):
        return is_true
    if is_true or PHASE.search(type_):
        return bool(re.search("(Failed|Failure|Error|Exceeded)$", reason)) and not NEGATED.match(reason)
    return True


def _names_failure(word: object) -> bool:
    return bool(FAILURE.search(str(word))) and not NEGATED.match(str(word))
