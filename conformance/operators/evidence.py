"""Looks in a fault-free run for evidence that the operator has done its work, for health.py.

An operator that waits for a certificate, or whose every request is rejected, withstands all faults. So `holds` needs more: the
operator acts on the steps, none of its requests keeps failing, no condition stays failed, and deletions finish.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from kubeproof.conformance.operators.effects import Effect, make_effect
from kubeproof.conformance.operators.harness.inputs import READS, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Record
from kubeproof.conformance.operators.properties import (
    KEEPS_FAILING,
    NEVER_ACTS,
    NEVER_DELETED,
    STAYS_FAILED,
)
from kubeproof.conformance.operators.states import Normaliser
from kubeproof.conformance.run.english import join_with_and
from kubeproof.conformance.run.verdict import shortened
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


def is_custom(value: Object) -> bool:
    """Whether an object's kind is none of Kubernetes' own."""
    return value["apiVersion"].rpartition("/")[0] not in BUILT_IN_GROUPS


def list_active_steps(record: Record) -> set[int]:
    """Return the steps in which the operator has sent a write, even one that changes nothing."""
    written = {write.step for write in record.writes if write.actor == OPERATOR and write.point}
    return written | {request.point.step for request in record.requests if request.point.verb not in READS}


def find_ignored_steps(steps: Sequence[Step], record: Record) -> Iterator[Effect]:
    """Yield a finding for each step that is meant for the operator, and on which it does not act."""
    active = list_active_steps(record)
    reacts_to = {(step.target, _is_creation(number, record)) for number, step in enumerate(steps, 1) if number in active}
    for number, step in enumerate(steps, 1):
        # Deletions and disruptions may be left to the built-in controllers.
        if number in active or step.verb not in ("create", "patch", "apply") or not step.rests:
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
            yield make_effect(
                NEVER_ACTS, [action], f"the operator does not act on step {number} ({action})", number, names=[f"{kind} {name}"]
            )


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
