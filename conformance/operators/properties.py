"""The properties that every operator is checked for, and the ids of the groups of tests that violate one."""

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


def group_id(property_: str, signature: Iterable[str]) -> str:
    """The id of an effect. Plans store it, so it depends on nothing that differs between runs, faults or steps."""
    digest = sha256("\n".join(sorted(set(signature))).encode(errors="replace")).hexdigest()
    return f"{property_}-{digest[:6]}"
