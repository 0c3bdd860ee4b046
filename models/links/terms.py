"""What the links of reads.py and lease_reads.py to `raft` share: how the terms of these specifications correspond."""

from kubeproof.models import raft
from kubeproof.models.logic.links import Call

CAMPAIGNS = (raft.campaign, raft.campaign_after_pre_vote, raft.receive_timeout_now)
"""The actions in which a member enters the term `t2` as a candidate."""


def shift_term(call: Call) -> Call:
    """Return a step of an upper script in the next term, because the first term of `raft` has no election."""
    name, fixed = call
    if "t" not in fixed:
        return call
    return name, {**fixed, "t": fixed["t"] + 1}
