"""The names of the properties that `kubeproof operator` checks for every operator, and the ids of failure groups.

oracles.py implements the checks. Failed tests with the same effect form a group, whose id is the property plus a hash of the
affected objects and fields, such as `same_state-1a2b3c`. Users list these ids under `accept` in their plans, so they must stay
stable.

An id may end in the kinds of fault under which its effect is accepted: `same_state-1a2b3c@down+expire`. A pair of faults is
spelled `down.reject`. Without kinds, it is accepted under every fault. The steps in which it may begin come last, as in
`same_state-1a2b3c@down/step2+3`, since the same effect in another step may have another cause. Without steps, it is accepted in
every step.
"""

import re
from collections.abc import Iterable
from hashlib import sha256
from typing import get_args

from kubeproof.conformance.operators.harness.inputs import OF_LEADERSHIP, Fault, FaultKind

NO_EXIT = "no_exit"
CONVERGES = "converges"
STEPS_ACCEPTED = "steps_accepted"
"""Only `conform` has it. For an operator, a rejected step violates `same_state`."""
NO_NEWER_UID_DELETED = "no_newer_uid_deleted"
SAME_STATE = "same_state"
NO_EXTRA_CREATION = "no_extra_creation"
NO_EXTRA_DELETION = "no_extra_deletion"
NO_VALUE_REGENERATED = "no_value_regenerated"
NO_DENIED_REQUEST = "no_denied_request"
NO_WRITE_WITHOUT_LEASE = "no_write_without_lease"
ONE_LEADER = "one_leader"
STANDBY_TAKES_OVER = "standby_takes_over"
STANDBY_IS_AVAILABLE = "standby_is_available"
OF_ELECTIONS = NO_WRITE_WITHOUT_LEASE, ONE_LEADER, STANDBY_TAKES_OVER, STANDBY_IS_AVAILABLE
"""The properties that only an elected program has (leadership.py)."""
LEASE_IS_RELEASED = "lease_is_released"
"""It is never violated, since client-go keeps the Lease by default. It holds or is not checked, so a user can require it."""
PROPERTIES = (
    NO_EXIT,
    CONVERGES,
    NO_NEWER_UID_DELETED,
    SAME_STATE,
    NO_EXTRA_CREATION,
    NO_EXTRA_DELETION,
    NO_VALUE_REGENERATED,
    NO_DENIED_REQUEST,
    *OF_ELECTIONS,
)
IRREVERSIBLE = frozenset(PROPERTIES) - {CONVERGES, SAME_STATE}
"""The properties whose violations remain however long a test waits."""
NEVER_READY = "never_ready"
NEVER_CONNECTS = "never_connects"
NEVER_CALLED = "never_called"
NEVER_ACTS = "never_acts"
KEEPS_FAILING = "keeps_failing"
STAYS_FAILED = "stays_failed"
NEVER_DELETED = "never_deleted"
NEVER_ELECTS = "never_elects"
NEVER_DUE = "never_due"
DOUBTS = (
    NEVER_READY,
    NEVER_CONNECTS,
    NEVER_CALLED,
    NEVER_ACTS,
    KEEPS_FAILING,
    STAYS_FAILED,
    NEVER_DELETED,
    NEVER_ELECTS,
    NEVER_DUE,
)
"""The signs that an operator does not work without a fault (health.py). They are gaps, and are accepted like effects."""
WITHOUT_FAULT = "without any fault, "
"""The start of the sentence about such a sign."""
HOW_TO_ASSERT = "the states without faults count as right, even if the operator silently waits in them: add an `assert` to a step"
"""The remark on a pass whose plan has no expectation of its own."""
NOT_REPLAYED = "could not be replayed before that"
"""The end of the gap about failures whose replays a limit has prevented."""
STEPS = "/step"
_KIND = "|".join(get_args(FaultKind))
GROUP_ID = re.compile(rf"[A-Za-z][\w-]*-[0-9a-f]{{6}}(@({_KIND})([+.]({_KIND}))*)?(/step\d+(\+\d+)*)?", re.ASCII)


def make_group_id(property_: str, signature: Iterable[str]) -> str:
    """Return the id of an effect. Plans store it, so it must not depend on the run, the fault or the step."""
    digest = sha256("\n".join(sorted(set(signature))).encode(errors="replace")).hexdigest()
    return f"{property_}-{digest[:6]}"


def narrow_id(effect_id: str, tests: Iterable[Iterable[Fault]], steps: Iterable[int | None]) -> str:
    """Return the id that accepts an effect only in these steps, and under the kinds of fault of these tests.

    An effect without a fault occurs under all kinds.
    """
    kinds = {".".join(fault.kind for fault in faults) for faults in tests}
    if "" not in kinds:
        effect_id += f"@{'+'.join(sorted(kinds))}"
    if numbers := sorted({step for step in steps if step is not None}):
        effect_id += STEPS + "+".join(map(str, numbers))
    return effect_id


def find_acceptance(accepted: Iterable[str], effect_id: str, faults: Iterable[Fault], step: int | None = None) -> str | None:
    """Return the entry of a plan's `accept` that covers an effect in a test with these faults, if any.

    `step` is that in which the effect begins. If it is None, an entry for any step will do.
    """
    happened = {fault.kind for fault in faults}
    if happened.intersection(OF_LEADERSHIP):
        happened.add("down")  # These faults also start a further process, or take a step without a leader.
    for entry in sorted(accepted):
        head, _, steps = entry.partition(STEPS)
        if steps and step is not None and str(step) not in steps.split("+"):
            continue
        id_, _, kinds = head.partition("@")
        if id_ == effect_id and (not kinds or any(happened.issuperset(test.split(".")) for test in kinds.split("+"))):
            return entry
    return None
