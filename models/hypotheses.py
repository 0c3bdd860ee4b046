"""The named hypotheses that several specifications or links share. The others stand with the one that assumes them."""

from kubeproof.models.logic import Hypothesis

DURABLE_LOG = Hypothesis(
    "durable_log",
    "a member stores its vote and its entries before it acts on them, and no disk failure or restore takes them away",
)
FIXED_MEMBERSHIP = Hypothesis("fixed_membership", "no member is added or removed")
NO_REPEATED_TRANSACTIONS = Hypothesis(
    "no_repeated_transactions", "no proxy and no network repeats a transaction, so at most one leader gets it, once"
)
ATOMIC_WRITES = Hypothesis(
    "atomic_writes",
    "the objects are in one store that loses nothing, and checks the preconditions of a write as it applies it",
    like=("api.no_lost_update", "api.deletion_hits_uid"),
)
FENCING_TOKENS = Hypothesis(
    "fencing_tokens",
    "each write carries the token of its leader, and the store rejects older tokens",
    unmet=True,
    guards=("election.resource_write.token_is_not_older", "control_plane.write.fencing_token"),
)
LISTS = Hypothesis(
    "consistent_lists", "the informer never goes back: its lists are consistent", unmet=True, like=("api.view_never_goes_back",)
)
