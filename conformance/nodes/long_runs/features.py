"""Draws the size of a run, the options of its nodes, and the trials of its calm. The storm draws its own kinds of event."""

from collections.abc import Mapping, Sequence
from random import Random
from typing import Annotated, Literal, get_args

from msgspec import Meta, Struct

from kubeproof.conformance.nodes.long_runs.members import LONG_RUN
from kubeproof.conformance.nodes.protocol import Option

MEMBERS_MAX = 5
Trial = Literal["read", "idle", "change", "transfer", "failover", "rejoin", "restart"]

_EITHER = (False, True)
_SELDOM = (False, False, False, True)
_RARELY = (*[False] * 7, True)
FIXED: Mapping[str, Option] = {
    LONG_RUN: True,
    **dict.fromkeys(("proposals", "heartbeats", "crashes", "transfers", "changes", "compactions"), 1),
    # An application must do these things, or the libraries promise no progress.
    **dict.fromkeys(("report_snapshots", "failing_requests", "step_down_on_removal"), True),
}
"""The options of every run, if the node has them."""
DRAWN: Mapping[str, Sequence[Option]] = {
    **dict.fromkeys(("pre_vote", "check_quorum"), (False, True, True)),
    **dict.fromkeys(
        ("forward_proposals", "replace", "as_v2", "batch_append", "batch_apply", "pipeline", "report_unreachable"), _EITHER
    ),
    **dict.fromkeys(("forget_leader", "explicit", "monotonic_log", "skip_bcast_commit", "request_snapshots"), _SELDOM),
    **dict.fromkeys(("lease_based_reads", "pre_vote_rollout", "no_forwarding", "slow_fetches"), _RARELY),
    "window": (0, 0, 1, 2),
    "page_bytes": (0, 0, 1, 30),
    "apply_bytes": (0, 0, 1),
    "uncommitted_bytes": (0, 0, 12),
    "window_bytes": (0, 0, 40),
    "trailing_logs": (0, 1, 2, 10240),
    "max_append_entries": (1, 2, 64),
}
"""The values from which a run draws each option that the node has."""
_NEEDS = {"window_bytes": "page_bytes", "lease_based_reads": "check_quorum", "pre_vote_rollout": "pre_vote"}
"""Options that are drawn only together with another one."""
SLOW_THREADS = ("slow_writes", "slow_answers", "slow_applies")
ALL_DRAWN = (*DRAWN, *SLOW_THREADS, "apply_while_writing")
EXEMPTIONS = {"read_quorum": "lease_based_reads", "refusal_has_reason": "priorities"}
"""Properties that apply to no run if the user sets an option."""


class Features(Struct, frozen=True, forbid_unknown_fields=True):
    """All that decides a run, besides the steps of its storm."""

    seed: int
    members: Annotated[int, Meta(ge=1, le=MEMBERS_MAX)]
    options: dict[str, Option]
    sweeps: Annotated[int, Meta(ge=1, le=10)]
    """How often each member gets its messages in the calm, within a tenth of an election timeout."""
    trials: tuple[Trial, ...]

    def name_settings(self) -> set[str]:
        """Return the size and each option of a run, in backticks, as in `pre_vote=true`."""
        return {f"`{name}={str(value).lower()}`" for name, value in {"members": self.members, **self.options}.items()}


def draw_features(
    seed: int, supported: Mapping[str, Option], given: Mapping[str, Option], members: int | None = None
) -> Features:
    """Draw a run for a node with the `supported` options. Those that are `given`, and any `members`, are not drawn."""
    random = Random(f"features {seed}")
    members = members or random.choice((2, 3, 3, 3, 4, 4, 4, 5, 5))
    others = max(0, members - random.choice((1, 2, 2, 3, 3, 3, 3, 3)))  # Few bugs show with fewer than three voters.
    learners = int(given.get("learners", 0))
    spares = min(int(given.get("spares", min(random.choice((0, 0, 1, 1, 2)), others))), max(0, members - learners - 1))
    learners = min(int(given.get("learners", min(random.choice((0, 0, 1, 2)), max(0, others - spares)))), members - spares - 1)
    drawn = {name: random.choice(values) for name, values in DRAWN.items()}
    for name, needed in _NEEDS.items():
        if not given.get(needed, drawn[needed]):
            del drawn[name]
    storage = random.random()
    if storage < 0.3 and not given.get("apply_while_writing"):  # Slow threads would override that.
        drawn |= {name: random.choice((0, 1, members)) for name in SLOW_THREADS}
    elif storage < 0.4:
        drawn["apply_while_writing"] = True
    options = {**FIXED, **drawn, **given, "spares": spares, "learners": learners}
    trials = [trial for trial in get_args(Trial) if random.random() < 0.3]
    random.shuffle(trials)
    chosen = {name: value for name, value in options.items() if name in supported}
    return Features(seed, members, chosen, random.choice((1, 1, 3)), tuple(trials))
