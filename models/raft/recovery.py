"""That Raft elects a leader and commits, once a quorum is responsive."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import (
    Formula,
    Liveness,
    exists,
    forall,
    iff,
    ite,
    those,
)
from kubeproof.models.logic.rewriting import for_some, substitute
from kubeproof.models.raft.actions import send_append
from kubeproof.models.raft.state import (
    APPENDS_ARE_REPEATED,
    ONE_TIMEOUT,
    Append,
    Index,
    Node,
    Quorum,
    Term,
    acked,
    append_last,
    append_previous,
    append_sent,
    append_term,
    begun,
    committed,
    current,
    last,
    leader,
    left,
    log,
    member,
    pre_vote,
    pre_vote_granted,
    pre_vote_requested,
    raft,
    started,
    term_0,
    term_of,
    up_to_date,
    vote_granted,
    vote_requested,
    voted,
)

# ---- liveness
#
# Partial synchrony is stated by its effect, as with a failure detector (Chandra and Toueg, 1996): in the end only `favorite`
# times out, and it exchanges messages with the quorum `responsive`. Timers and their randomness are not modelled.


@raft.invariant(layer=2, using=())
def term_is_a_function(n: Node, t: Term) -> Formula:
    return iff(current(n, t), t == term_of(n)) & iff(left(n, t), t < term_of(n))


@raft.invariant(layer=2, using=("log_within_its_reach",))
def every_log_ends(n: Node) -> Formula:
    return exists(Index, Term, lambda i, u: last(n, i, u))


@raft.invariant(layer=2, using=())
def only_candidates_get_votes(n: Node, t: Term, c: Node, i: Index, u: Term) -> Formula:
    return (voted(n, t, c) | vote_requested(c, t, i, u)) >> (voted(c, t, c) & begun(t))


@raft.invariant(layer=2, using=("term_is_a_function", "voted_in_reached_term"))
def candidates_request_votes(c: Node) -> Formula:
    return voted(c, term_of(c), c) >> exists(Index, Term, lambda i, u: vote_requested(c, term_of(c), i, u))


@raft.invariant(layer=2, using=("reached_was_begun",))
def started_was_begun(t: Term) -> Formula:
    return (started(t) & (t != term_0)) >> begun(t)


raft.leaves_epr("every_log_ends", "it says that each log has a last index; each action that changes a log names that index")
for name in ("leader_has_votes", "started_has_leader"):
    raft.leaves_epr(name, "only for the initial states, whose condition mentions `term_of`; the proof does not use it")
raft.finite(Node)
raft.in_use(Term, begun)
live = Liveness(raft)
favorite = live.every("favorite", Node)
responsive = live.every("responsive", Quorum)
last_index = live.every("last_index", Index)
last_term = live.every("last_term", Term)
its_term = term_of(favorite)


def in_its_term(condition: Callable[[Any], Formula]) -> Formula:
    """The condition holds of the favorite's term. Goals say it without `term_of`, so that they can be checked on code."""
    return exists(Term, lambda t: current(favorite, t) & condition(t))


def all_responsive(condition: Callable[[Any], Formula]) -> Formula:
    return forall(Node, lambda k: member(k, responsive) >> condition(k))


def is_no_better(k: Any) -> Formula:
    return forall(Index, Term, lambda j, v: log(k, j, v) >> up_to_date(last_term, last_index, v, j))


def hears_of(n: Any, t2: Any) -> Formula:
    """The favorite learns the terms of the responsive members, and they learn its term."""
    is_in_quorum = exists(Node, lambda k: member(k, responsive) & (term_of(k) == t2))
    return ite(n == favorite, is_in_quorum, member(n, responsive) & (t2 == its_term))


def owes_pre_vote(n: Any) -> Formula:
    return member(n, responsive) & ~pre_vote_granted(n, its_term, favorite)


def owes_vote(n: Any) -> Formula:
    return member(n, responsive) & ~leader(favorite, its_term) & ~vote_granted(n, its_term, favorite)


def lags(n: Any) -> Formula:
    return member(n, responsive) & (term_of(n) < its_term)


has_rival = started(its_term) | exists(Node, lambda c: (c != favorite) & voted(c, its_term, c))
must_campaign = ~leader(favorite, its_term) & (has_rival | ~voted(favorite, its_term, favorite))
has_asked = exists(Term, lambda t: (its_term < t) & pre_vote_requested(favorite, t, last_index, last_term))
must_ask = pre_vote() & must_campaign & ~has_asked
is_outdated = exists(Node, lambda k: member(k, responsive) & (its_term < term_of(k)))
is_elected = in_its_term(lambda t: leader(favorite, t))

live.stop("restart", "receive_timeout_now")
for name in ("campaign", "campaign_after_pre_vote"):
    live.calms(name, lambda n: (n == favorite) & must_campaign, "timeouts are far apart, and longer than an election")
    live.fair(name)
live.assume("terms_remain", exists(Term, lambda t: its_term < t), "terms are numbers")
live.assume(
    "best_log",
    is_elected | (last(favorite, last_index, last_term) & all_responsive(is_no_better)),
    "a member that gets entries does not time out; one with a worse log loses, and another one times out",
)
live.fair("update_term", each="n", only=hears_of)
live.fair("pre_campaign", only=lambda n: (n == favorite) & must_ask)
live.fair("grant_pre_vote", each="n", only=lambda n, c, t2: (c == favorite) & (its_term < t2) & owes_pre_vote(n))
live.fair("grant_vote", each="n", only=lambda n, t, c: (c == favorite) & (t == its_term) & owes_vote(n))
live.fair("become_leader", only=lambda n: n == favorite)

# The favorite enters a term that another member has begun, or it leaves a contested term for a new one.
term_changes = [those(Term, lambda t: begun(t) & (its_term < t)), those(must_campaign)]
of_terms = ("term_is_a_function", "reached_was_begun", "only_candidates_get_votes", "vote_is_stored", "started_was_begun")
live.settles(
    "term_is_latest",
    "Eventually no responsive member has a later term than `favorite`, the only member that still times out.",
    ~is_outdated,
    rank=term_changes,
    helpful={"update_term": lambda n: (n == favorite) & is_outdated},
    using=of_terms,
)
live.settles(
    "term_is_uncontested",
    "Eventually the member `favorite` is leader, or the only candidate of its term.",
    ~must_campaign,
    rank=[*term_changes, those(~has_asked), those(Node, owes_pre_vote)],
    helpful={
        "campaign": lambda: ~pre_vote() & must_campaign,
        "pre_campaign": lambda: must_ask,
        "grant_pre_vote": lambda n: must_campaign & has_asked & owes_pre_vote(n),
        "campaign_after_pre_vote": lambda: must_campaign & ~exists(Node, owes_pre_vote),
    },
    using=(*of_terms, "every_log_ends", "log_within_its_reach", "one_entry_in_log"),
)
live.settles(
    "election_ends",
    "An election ends, with or without PreVote, if eventually only one member times out, and a quorum whose logs are no more"
    " up to date than its own responds to it. That member becomes and stays leader of the quorum. It must not time out in a"
    " term in which it is the leader or the only candidate.",
    in_its_term(lambda t: leader(favorite, t) & all_responsive(lambda k: current(k, t))),
    rank=[term_changes[0], those(Node, lags), those(Node, owes_vote), those(~leader(favorite, its_term))],
    helpful={
        "update_term": lags,
        "grant_vote": lambda n: owes_vote(n) & ~lags(n),
        "become_leader": lambda: ~leader(favorite, its_term) & ~exists(Node, owes_vote),
    },
    using=(
        *of_terms,
        "every_log_ends",
        "candidates_request_votes",
        "request_describes_log",
        "log_within_its_reach",
        "one_entry_in_log",
    ),
    source="Raft, sections 5.2 and 5.6",
    assumes=(ONE_TIMEOUT,),
)

entry = live.every("entry", Index)
base = live.every("base", Index)


def brings_entry(m: Any) -> Formula:
    return (append_term(m) == its_term) & (append_previous(m) == base) & (append_last(m) == entry)


def stores_entry(n: Any) -> Formula:
    return (base < entry) & log(n, entry, its_term)


def owes_acknowledgement(n: Any) -> Formula:
    return member(n, responsive) & ~acked(n, its_term, entry)


def can_send_entry() -> Formula:
    n, _, m, _ = send_append.parameters
    enabled: Formula = substitute(for_some(send_append.parameters, send_append.guard() & (n == favorite) & brings_entry(m)), {})
    return enabled


is_sent = exists(Append, lambda m: append_sent(m) & brings_entry(m))
is_pending = stores_entry(favorite) & ~committed(favorite, entry)

live.assume(
    "base_matches",
    all_responsive(lambda k: forall(Term, lambda u: log(favorite, base, u) >> log(k, base, u))),
    "a probe finds an index up to which the logs match, at worst 0",
)
live.assume("appends_remain", is_pending >> (is_sent | can_send_entry()), "the entries after that index are not compacted")
live.fair("send_append", only=lambda n, m: (n == favorite) & brings_entry(m) & ~is_sent)
for name in ("receive_new_append", "receive_known_append"):
    live.fair(name, each="n", only=lambda n, m: brings_entry(m) & owes_acknowledgement(n))
live.fair("advance_commit", only=lambda n, i: (n == favorite) & (i == entry))
live.settles(
    "entries_commit",
    "The leader eventually commits the entries of its term, if timeouts let an election end and the leader keeps resending its"
    " entries to a responsive quorum. That covers each entry after an index up to which their logs match, whatever else these"
    " logs contain.",
    ((base < entry) & in_its_term(lambda t: log(favorite, entry, t))) >> committed(favorite, entry),
    rank=[
        term_changes[0],
        those(~is_sent),
        those(Node, lambda k: member(k, responsive) & ~stores_entry(k)),
        those(Node, owes_acknowledgement),
        those(~committed(favorite, entry)),
    ],
    helpful={
        "send_append": lambda: is_pending & ~is_sent,
        "receive_new_append": lambda n: is_pending & is_sent & owes_acknowledgement(n) & ~stores_entry(n),
        "receive_known_append": lambda n: is_pending & is_sent & owes_acknowledgement(n) & stores_entry(n),
        "advance_commit": lambda: is_pending & ~exists(Node, owes_acknowledgement),
    },
    using=(
        "term_is_a_function",
        *("one_entry_in_history", "log_is_in_history", "leader_log_is_history"),
        *("append_follows_history", "append_is_history", "snapshot_is_history"),
    ),
    source="Raft, sections 5.3 and 5.6",
    assumes=(ONE_TIMEOUT, APPENDS_ARE_REPEATED),
)
