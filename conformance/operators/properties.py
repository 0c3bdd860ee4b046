"""The names of the properties that `kubeproof operator` checks for every operator, and the ids of failure groups.

oracles.py implements the checks. Failed tests with the same effect form a group, whose id is the property plus a hash of the
affected objects and fields, such as `same_state-1a2b3c`. Users list these ids under `accept` in their plans, so they must stay
stable.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from hashlib import sha256

NO_EXIT = "no_exit"
CONVERGES = "converges"
NO_NEWER_UID_DELETED = "no_newer_uid_deleted"
SAME_STATE = "same_state"
NO_EXTRA_CREATION = "no_extra_creation"
NO_EXTRA_DELETION = "no_extra_deletion"
NO_VALUE_REGENERATED = "no_value_regenerated"
NO_DENIED_REQUEST = "no_denied_request"
PROPERTIES = (
    NO_EXIT,
    CONVERGES,
    NO_NEWER_UID_DELETED,
    SAME_STATE,
    NO_EXTRA_CREATION,
    NO_EXTRA_DELETION,
    NO_VALUE_REGENERATED,
    NO_DENIED_REQUEST,
)
GROUP_ID = re.compile(r"[A-Za-z][\w-]*-[0-9a-f]{6}", re.ASCII)


def make_group_id(property_: str, signature: Iterable[str]) -> str:
    """Return the id of an effect. Plans store it, so it must not depend on the run, the fault or the step."""
    digest = sha256("\n".join(sorted(set(signature))).encode(errors="replace")).hexdigest()
    return f"{property_}-{digest[:6]}"
