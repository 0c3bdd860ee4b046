"""The promised properties of Raft with membership changes, and the lemmas that prove them.

A lemma can only use what is declared before it, and some need the properties of leaders. So those stand in the middle.
"""

from kubeproof.models.logic import (
    Formula,
    exists,
    forall,
    iff,
)
from kubeproof.models.membership.actions import advance_commit, become_leader
from kubeproof.models.membership.state import (
    Append,
    Entry,
    Node,
    Quorum,
    Term,
    acked,
    append_by,
    append_commit,
    append_last,
    append_sent,
    append_term,
    applied,
    asks,
    campaigned,
    candidate,
    choosable,
    chosen,
    chosen_by,
    chosen_version,
    close,
    committed,
    comparable,
    config,
    current,
    elected,
    elected_version,
    grown,
    here,
    history,
    in_hand,
    index,
    is_quorum,
    is_top,
    is_witness,
    justified,
    justifies,
    last,
    leader,
    leader_of,
    left,
    meet,
    member,
    membership,
    missed,
    near,
    outrun,
    prefix,
    promised,
    reached,
    started,
    stored_committed,
    stored_current,
    stored_justified,
    stored_last,
    stored_left,
    stored_reached,
    stored_voted,
    term,
    term_0,
    two_ahead,
    version,
    vote_granted,
    vote_requested,
    voted,
    voters_of,
)

# ---- invariants: terms


@membership.invariant
def one_current_term(n: Node, t: Term, u: Term) -> Formula:
    return ((current(n, t) & current(n, u)) | (stored_current(n, t) & stored_current(n, u))) >> (t == u)


@membership.invariant
def current_is_beyond(n: Node, t: Term, u: Term) -> Formula:
    return (u < t) >> ((current(n, t) >> left(n, u)) & (stored_current(n, t) >> stored_left(n, u)))


@membership.invariant
def left_is_downward(n: Node, t: Term, u: Term) -> Formula:
    return (u < t) >> ((left(n, t) >> left(n, u)) & (stored_left(n, t) >> stored_left(n, u)))


@membership.invariant
def left_is_not_current(n: Node, t: Term) -> Formula:
    return ~(left(n, t) & current(n, t)) & ~(stored_left(n, t) & stored_current(n, t))


@membership.invariant
def stored_is_not_ahead(n: Node, t: Term) -> Formula:
    return (stored_left(n, t) >> left(n, t)) & (stored_current(n, t) >> reached(n, t))


# ---- invariants: votes


@membership.invariant
def voted_in_reached_term(n: Node, t: Term, c: Node) -> Formula:
    return (voted(n, t, c) >> reached(n, t)) & (stored_voted(n, t, c) >> stored_reached(n, t))


@membership.invariant
def one_vote_per_term(n: Node, t: Term, c: Node, d: Node) -> Formula:
    """A member votes for at most one candidate in a term."""
    return (voted(n, t, c) & voted(n, t, d)) >> (c == d)


@membership.invariant
def vote_is_stored(n: Node, t: Term, c: Node) -> Formula:
    """A vote that was sent is stored, and a stored vote is in the volatile state."""
    return (vote_granted(n, t, c) >> stored_voted(n, t, c)) & (stored_voted(n, t, c) >> voted(n, t, c))


@membership.invariant
def request_is_stored(c: Node, t: Term, z: Entry) -> Formula:
    """A candidate that has requested votes never campaigns in that term again."""
    return vote_requested(c, t, z) >> (stored_reached(c, t) & (term(z) < t) & history(term(z), z) & started(term(z)))


@membership.invariant
def campaign_describes_log(c: Node, t: Term, z: Entry) -> Formula:
    """As long as a member is candidate, its log ends with the same entry as when it campaigned."""
    known = reached(c, t) & (term(z) < t) & history(term(z), z) & started(term(z))
    return ((candidate(c, t) & current(c, t) & last(c, z)) >> campaigned(c, t, z)) & (campaigned(c, t, z) >> known)


@membership.invariant
def one_request_per_term(c: Node, t: Term, z: Entry, z2: Entry) -> Formula:
    asked = vote_requested(c, t, z) | campaigned(c, t, z)
    return (asked & (vote_requested(c, t, z2) | campaigned(c, t, z2))) >> (z == z2)


@membership.invariant
def vote_was_requested(n: Node, t: Term, c: Node, z: Entry) -> Formula:
    """A candidate with votes of other members has requested them."""
    others = (voted(n, t, c) & (n != c)) >> (stored_reached(c, t) & (campaigned(c, t, z) >> vote_requested(c, t, z)))
    return others & (vote_granted(n, t, c) >> stored_reached(c, t))


@membership.invariant
def candidate_of_reached_term(n: Node, t: Term, z: Entry, by: Entry) -> Formula:
    """All entries and commitments of a candidate are of earlier terms."""
    older = (last(n, z) >> (term(z) < t)) & (justified(n, by) >> (term(by) < t))
    return (candidate(n, t) & current(n, t)) >> (older & (t != term_0))


@membership.invariant
def acts_in_reached_term(n: Node, t: Term) -> Formula:
    return ((candidate(n, t) | leader(n, t)) >> reached(n, t)) & ~(candidate(n, t) & elected(n, t))


@membership.invariant
def elected_has_votes(n: Node, t: Term, k: Node) -> Formula:
    return (elected(n, t) & member(k, voters_of(t))) >> vote_granted(k, t, n)


@membership.invariant
def elected_is_stored(n: Node, t: Term, k: Node) -> Formula:
    """The elected leader and its voters have stored the term, so a restart does not lose it."""
    voter = (started(t) & (t != term_0) & member(k, voters_of(t))) >> stored_reached(k, t)
    return (elected(n, t) >> stored_reached(n, t)) & voter


# ---- invariants: logs and histories


@membership.invariant
def one_of_each(n: Node, d: Entry, e: Entry) -> Formula:
    """A member has one last entry, one last committed entry, and so on."""
    return (
        ((last(n, d) & last(n, e)) >> (d == e))
        & ((committed(n, d) & committed(n, e)) >> (d == e))
        & ((applied(n, d) & applied(n, e)) >> (d == e))
        & ((stored_last(n, d) & stored_last(n, e)) >> (d == e))
        & ((stored_committed(n, d) & stored_committed(n, e)) >> (d == e))
    )


@membership.invariant
def history_of_started_terms(t: Term, e: Entry) -> Formula:
    return history(t, e) >> ((term(e) <= t) & started(t) & started(term(e)) & history(term(e), e))


@membership.invariant
def history_is_a_log(t: Term, d: Entry, e: Entry) -> Formula:
    """A history contains all entries before its entries, is one sequence, and its terms never decrease."""
    before = history(t, d) & (term(d) <= term(e))
    return (history(t, e) >> (prefix(d, e) >> before)) & ((history(t, d) & history(t, e)) >> comparable(d, e))


@membership.invariant
def log_is_history(n: Node, e: Entry) -> Formula:
    """A log that ends with an entry of some term is part of the log of that term's leader."""
    known = history(term(e), e) & started(term(e))
    reached_both = (last(n, e) >> reached(n, term(e))) & (stored_last(n, e) >> stored_reached(n, term(e)))
    return ((last(n, e) | stored_last(n, e)) >> known) & reached_both


@membership.invariant
def write_is_history(n: Node, t: Term, z: Entry, x: Entry) -> Formula:
    """The log of a write in progress was the member's log, in a term that it has reached."""
    known = reached(n, t) & (term(z) <= t) & history(term(z), z) & started(term(z))
    return in_hand(n, t, z, x) >> (known & prefix(x, z) & close(version(x), version(z)))


@membership.invariant
def leader_log_is_history(n: Node, t: Term, z: Entry, e: Entry) -> Formula:
    return (leader(n, t) & current(n, t) & last(n, z)) >> iff(history(t, e), prefix(e, z))


@membership.invariant
def leader_was_elected(n: Node, t: Term) -> Formula:
    return (leader(n, t) >> elected(n, t)) & (elected(n, t) >> (started(t) & (t != term_0)))


@membership.invariant
def started_has_leader(t: Term) -> Formula:
    return started(t) >> ((t == term_0) | elected(leader_of(t), t))


@membership.invariant
def append_is_history(m: Append) -> Formula:
    return append_sent(m) >> history(append_term(m), append_last(m))


@membership.invariant
def ack_is_history(n: Node, e: Entry) -> Formula:
    return acked(n, e) >> (history(term(e), e) & stored_reached(n, term(e)))


@membership.invariant
def missed_is_monotonic(t: Term, t2: Term, u: Term, u2: Term, d: Entry, e: Entry) -> Formula:
    return (missed(t, t2, d) & (u <= t) & (t2 <= u2) & prefix(d, e)) >> (missed(u, u2, e) & (t < t2))


@membership.invariant
def not_missed_is_there(t: Term, t2: Term, e: Entry) -> Formula:
    return (started(t2) & (t < t2) & ~missed(t, t2, e)) >> history(t2, e)


# ---- invariants: configurations


@membership.invariant
def same_version_same_configuration(t: Term, d: Entry, e: Entry) -> Formula:
    return (history(t, e) & prefix(d, e) & (version(d) == version(e))) >> (config(d) == config(e))


@membership.invariant
def near_configurations_intersect(t: Term, d: Entry, e: Entry, q: Quorum, r: Quorum) -> Formula:
    """Quorums of configurations that are one change apart intersect."""
    quorums = is_quorum(q, config(d)) & is_quorum(r, config(e))
    return (history(t, e) & prefix(d, e) & close(version(d), version(e)) & quorums) >> meet(q, r)


@membership.invariant
def one_change_beyond_commit(n: Node, x: Entry, z: Entry) -> Formula:
    """A log has at most one change that its member does not know to be committed, even after a restart."""
    near_commit = close(version(x), version(z))
    return ((committed(n, x) & last(n, z)) | (stored_committed(n, x) & stored_last(n, z))) >> near_commit


@membership.invariant
def one_change_beyond_applied(n: Node, t: Term, d: Entry, z: Entry) -> Formula:
    """Candidates and leaders have at most one change that they have not applied."""
    acts = (candidate(n, t) | leader(n, t)) & current(n, t)
    return (acts & applied(n, d) & last(n, z)) >> close(version(d), version(z))


@membership.invariant
def candidate_has_no_unapplied_change(n: Node, t: Term, d: Entry, x: Entry) -> Formula:
    return (candidate(n, t) & current(n, t) & applied(n, d) & committed(n, x)) >> (version(d) == version(x))


def before(t: Term, e: Entry) -> Formula:
    """The log of the term's leader had the entry when it was elected."""
    return started(t) & history(t, e) & (term(e) < t)


@membership.invariant
def elected_close_to_log(t: Term, e: Entry) -> Formula:
    """An elected leader had at most one change after the configuration that elected it."""
    return before(t, e) >> close(elected_version(t), version(e))


@membership.invariant
def elected_quorum_intersects(t: Term, e: Entry, r: Quorum) -> Formula:
    """The quorum that elected a leader intersects those of all configurations at most one change from the one that elected it."""
    return (before(t, e) & near(version(e), elected_version(t)) & is_quorum(r, config(e))) >> meet(r, voters_of(t))


@membership.invariant
def elected_after_choices(t: Term, e: Entry) -> Formula:
    return (before(t, e) & ~close(version(e), elected_version(t))) >> outrun(t, e)


@membership.invariant
def choice_outruns(t: Term, e: Entry, a: Entry) -> Formula:
    return (chosen(e) & (term(e) < t) & two_ahead(e, a)) >> outrun(t, a)


@membership.invariant
def leader_is_not_outrun(n: Node, t: Term, z: Entry, a: Entry) -> Formula:
    return (leader(n, t) & current(n, t) & last(n, z) & outrun(t, a)) >> two_ahead(z, a)


@membership.invariant
def history_has_grown(t: Term, e: Entry, a: Entry) -> Formula:
    return ((history(t, e) & two_ahead(e, a)) >> grown(t, a)) & (grown(t, a) >> started(t))


# ---- invariants: acknowledgements and choosable entries


@membership.invariant
def promised_is_reached(k: Node, e: Entry, z: Entry, x: Entry) -> Formula:
    """An entry that is stored, or will be, in its own term may be acknowledged."""
    written = in_hand(k, term(e), z, x) | (stored_current(k, term(e)) & stored_last(k, z))
    promises = acked(k, e) | (written & prefix(e, z))
    return (promises >> promised(k, e)) & (promised(k, e) >> (reached(k, term(e)) & history(term(e), e)))


@membership.invariant
def promise_kept_in_term(k: Node, e: Entry, z: Entry) -> Formula:
    """In its term, a member keeps the entries that it has acknowledged, or will acknowledge when they are written."""
    remembered = (promised(k, e) & current(k, term(e)) & last(k, z)) >> prefix(e, z)
    return remembered & ((acked(k, e) & stored_current(k, term(e)) & stored_last(k, z)) >> prefix(e, z))


@membership.invariant
def promise_kept_while_choosable(k: Node, t: Term, e: Entry, a: Entry, q: Quorum, z: Entry) -> Formula:
    """A member keeps its acknowledged entries in later terms too, as long as all leaders have had the configuration."""
    kept = promised(k, e) & (term(e) < t) & ~missed(term(e), t, a)
    return (choosable(e, q, a) & kept & here(k, t, z)) >> prefix(e, z)


@membership.invariant
def write_keeps_choosable(k: Node, t: Term, e: Entry, a: Entry, q: Quorum, z: Entry, x: Entry) -> Formula:
    """Every disk write in progress keeps the acknowledged entries too."""
    kept = promised(k, e) & (term(e) < t) & ~missed(term(e), t, a)
    return (choosable(e, q, a) & kept & in_hand(k, t, z, x)) >> prefix(e, z)


@membership.invariant
def candidate_has_choosable(k: Node, c: Node, t: Term, e: Entry, a: Entry, q: Quorum, z: Entry) -> Formula:
    """A candidate has every entry that one of its voters has acknowledged or will, and that can still be committed in the entry's
    term."""
    votes = voted(k, t, c) & asks(c, k, t, z) & (term(e) < t)
    return (choosable(e, q, a) & promised(k, e) & votes & ~missed(term(e), t, a)) >> prefix(e, z)


# ---- invariants: commitment


@membership.invariant
def chosen_is_history(e: Entry) -> Formula:
    return chosen(e) >> (history(term(e), e) & started(term(e)))


@membership.invariant
def chosen_has_quorum(e: Entry, k: Node) -> Formula:
    return (chosen(e) & member(k, chosen_by(e))) >> acked(k, e)


@membership.invariant
def chosen_close_to_configuration(e: Entry) -> Formula:
    return chosen(e) >> (close(chosen_version(e), version(e)) & (chosen_version(e) <= version(e)))


@membership.invariant
def chosen_quorum_intersects(e: Entry, d: Entry, r: Quorum) -> Formula:
    """The quorum that chose an entry intersects those of all configurations at most one change from the one that counted it."""
    return (chosen(e) & prefix(d, e) & near(version(d), chosen_version(e)) & is_quorum(r, config(d))) >> meet(r, chosen_by(e))


@membership.invariant
def chosen_is_never_missed(e: Entry, t: Term) -> Formula:
    """No leader of a later term starts without an entry that was chosen."""
    return chosen(e) >> ~missed(term(e), t, e)


@membership.invariant
def chosen_promise_is_kept(k: Node, t: Term, e: Entry, z: Entry) -> Formula:
    return (chosen(e) & promised(k, e) & here(k, t, z) & (term(e) < t)) >> prefix(e, z)


@membership.invariant
def write_keeps_chosen(k: Node, t: Term, e: Entry, z: Entry, x: Entry) -> Formula:
    return (chosen(e) & promised(k, e) & in_hand(k, t, z, x) & (term(e) < t)) >> prefix(e, z)


@membership.invariant
def chosen_reaches_candidates(k: Node, c: Node, t: Term, e: Entry, z: Entry) -> Formula:
    return (chosen(e) & promised(k, e) & voted(k, t, c) & asks(c, k, t, z) & (term(e) < t)) >> prefix(e, z)


@membership.invariant
def leader_knows_its_choices(n: Node, t: Term, e: Entry, x: Entry) -> Formula:
    return (leader(n, t) & current(n, t) & chosen(e) & (term(e) == t) & committed(n, x)) >> prefix(e, x)


@membership.invariant
def justified_by_choice(n: Node, by: Entry, x: Entry, t: Term) -> Formula:
    known = chosen(by) & ((committed(n, x) | applied(n, x)) >> prefix(x, by)) & (current(n, t) >> (term(by) <= t))
    stored = chosen(by) & (stored_committed(n, x) >> prefix(x, by)) & (stored_current(n, t) >> (term(by) <= t))
    return (justified(n, by) >> known) & (stored_justified(n, by) >> stored)


@membership.invariant
def append_commit_is_chosen(m: Append) -> Formula:
    known = chosen(append_by(m)) & prefix(append_commit(m), append_by(m)) & (term(append_by(m)) <= append_term(m))
    changes = prefix(append_commit(m), append_last(m)) >> close(version(append_commit(m)), version(append_last(m)))
    return append_sent(m) >> (known & history(append_term(m), append_commit(m)) & changes)


@membership.invariant
def committed_is_in_log(n: Node, x: Entry, z: Entry) -> Formula:
    here = (committed(n, x) | applied(n, x)) & last(n, z)
    return (here | (stored_committed(n, x) & stored_last(n, z))) >> prefix(x, z)


@membership.invariant
def applied_is_committed(n: Node, d: Entry, x: Entry) -> Formula:
    return (applied(n, d) & committed(n, x)) >> prefix(d, x)


@membership.invariant(
    using=(
        "near_configurations_intersect",
        "same_version_same_configuration",
        "one_change_beyond_applied",
        "committed_is_in_log",
        "log_is_history",
        "history_is_a_log",
        "history_has_grown",
        "justified_by_choice",
        "chosen_is_history",
        "choice_outruns",
        "candidate_of_reached_term",
        "missed_is_monotonic",
        "vote_is_stored",
        "voted_in_reached_term",
        "current_is_beyond",
        "left_is_downward",
        "left_is_not_current",
        "stored_is_not_ahead",
    )
)
def later_leaders_took_voters(t: Term, t2: Term, a: Entry, q: Quorum, e: Entry) -> Formula:
    """Every quorum of a configuration that a later leader had in its log has a member that has left the term.

    Exceptions are configurations that are two changes behind a choice made before the term, or behind its own leader.
    """
    later = (t < t2) & (started(t2) | missed(t, t2, e)) & ~missed(t, t2, a)
    counts = is_quorum(q, config(a)) & ~outrun(t, a) & ~grown(t, a)
    return (later & counts) >> exists(Node, lambda k: member(k, q) & stored_left(k, t))


# ---- promised properties: leaders


@membership.invariant(source="Raft, figure 3")
def election_safety(n: Node, k: Node, t: Term) -> Formula:
    """At most one leader is elected in a term."""
    return (elected(n, t) & elected(k, t)) >> (n == k)


@membership.invariant(source="Raft, figure 3")
def leader_completeness(e: Entry, t: Term) -> Formula:
    """A committed entry is in the log of the leader of every later term, however the membership has changed."""
    return (chosen(e) & started(t) & (term(e) <= t)) >> history(t, e)


@membership.corollary(using=("leader_was_elected", "election_safety"), source="Raft, figure 3")
def one_leader_per_term(n: Node, k: Node, t: Term) -> Formula:
    """No two members act as leaders of the same term."""
    return (leader(n, t) & leader(k, t)) >> (n == k)


# ---- invariants that are proven with those properties


@membership.invariant(
    using=(
        "acts_in_reached_term",
        "candidate_of_reached_term",
        "chosen_promise_is_kept",
        "promised_is_reached",
        "chosen_has_quorum",
        "chosen_is_history",
        "chosen_quorum_intersects",
        "chosen_reaches_candidates",
        "elected_after_choices",
        "elected_close_to_log",
        "elected_has_votes",
        "elected_quorum_intersects",
        "election_safety",
        "history_is_a_log",
        "justified_by_choice",
        "leader_completeness",
        "leader_was_elected",
        "one_change_beyond_applied",
        "one_vote_per_term",
        "started_has_leader",
        "vote_is_stored",
        "vote_was_requested",
        "committed_is_in_log",
        "history_has_grown",
        "one_of_each",
        "one_current_term",
        "leader_log_is_history",
        "append_is_history",
        "stored_is_not_ahead",
        "current_is_beyond",
        "left_is_downward",
        "left_is_not_current",
    )
)
def leader_has_grown(n: Node, t: Term, z: Entry, a: Entry) -> Formula:
    return (leader(n, t) & current(n, t) & last(n, z) & grown(t, a)) >> two_ahead(z, a)


@membership.invariant(
    using=(
        "candidate_has_choosable",
        "promised_is_reached",
        "promise_kept_while_choosable",
        "vote_is_stored",
        "vote_was_requested",
        "voted_in_reached_term",
        "current_is_beyond",
        "left_is_downward",
        "left_is_not_current",
        "stored_is_not_ahead",
        "near_configurations_intersect",
        "same_version_same_configuration",
        "log_is_history",
        "history_is_a_log",
        "history_of_started_terms",
        "committed_is_in_log",
        "one_change_beyond_applied",
        "justified_by_choice",
        "chosen_is_history",
        "leader_completeness",
        "not_missed_is_there",
        "missed_is_monotonic",
        "candidate_of_reached_term",
        "later_leaders_took_voters",
        "leader_has_grown",
        "leader_is_not_outrun",
        "ack_is_history",
        "leader_log_is_history",
    )
)
def later_leaders_have_choosable(t: Term, e: Entry, a: Entry, q: Quorum) -> Formula:
    known = history(term(e), e) & ~missed(term(e), t, a)
    return (known & choosable(e, q, a)) >> ~missed(term(e), t, e)


@membership.invariant(using=())
def choices_are_one_log(d: Entry, e: Entry) -> Formula:
    """Of two chosen entries, one is in the log that ends with the other."""
    return (chosen(d) & chosen(e)) >> comparable(d, e)


@membership.invariant
def one_entry(t: Term, u: Term, d: Entry, e: Entry) -> Formula:
    """Log matching: in all logs, index and term determine the entry and all entries before it."""
    return (history(t, d) & history(u, e) & (term(d) == term(e)) & (index(d) == index(e))) >> (d == e)


@membership.invariant(layer=1, using=())
def every_commitment_is_justified(n: Node) -> Formula:
    return exists(Entry, lambda e: justified(n, e)) & exists(Entry, lambda e: stored_justified(n, e))


# ---- lemmas about a candidate with a quorum of votes


@membership.lemma(
    become_leader, using=("candidate_of_reached_term", "history_is_a_log", "history_of_started_terms", "log_is_history")
)
def log_is_older_history(t: Term, z: Entry) -> Formula:
    """The log is part of the history of earlier terms."""
    return forall(Entry, lambda e: prefix(e, z) >> (history(term(z), e) & history(term(e), e) & (term(e) < t)))


@membership.lemma(become_leader, using=("vote_is_stored", "vote_was_requested", "campaign_describes_log"))
def voters_were_asked(n: Node, t: Term, z: Entry, q: Quorum) -> Formula:
    """All voters of the candidate except itself received a request with the last entry of its log."""
    return forall(Node, lambda k: member(k, q) >> (voted(k, t, n) & ((k == n) | vote_requested(n, t, z))))


@membership.lemma(become_leader, using=("current_is_beyond", "left_is_downward", "vote_is_stored", "voted_in_reached_term"))
def voters_have_left_earlier_terms(t: Term, q: Quorum) -> Formula:
    """The voters will acknowledge no more entries of earlier terms, even after a restart."""
    return forall(Node, Term, lambda k, u: (member(k, q) & (u < t)) >> stored_left(k, u))


@membership.lemma(become_leader, using=("chosen_promise_is_kept", "chosen_reaches_candidates", "promised_is_reached"))
def voters_brought_choices(t: Term, z: Entry, q: Quorum) -> Formula:
    """The log has the entries chosen earlier that its voters have acknowledged."""
    return forall(Node, Entry, lambda k, e: (member(k, q) & acked(k, e) & chosen(e) & (term(e) < t)) >> prefix(e, z))


@membership.lemma(become_leader, using=("chosen_quorum_intersects", "chosen_has_quorum", "one_change_beyond_applied"))
def configuration_is_not_outrun(t: Term, d: Entry) -> Formula:
    """No entry two or more membership changes after the candidate's last applied one was chosen in an earlier term."""
    return ~outrun(t, d)


@membership.lemma(
    become_leader,
    using=(
        "candidate_of_reached_term",
        "chosen_is_history",
        "history_is_a_log",
        "justified_by_choice",
        "leader_completeness",
        "chosen_quorum_intersects",
        "chosen_has_quorum",
        "chosen_close_to_configuration",
        "choice_outruns",
        "committed_is_in_log",
    ),
)
def choices_are_in_log(t: Term, z: Entry) -> Formula:
    """The log has every entry that was chosen in an earlier term."""
    return forall(Entry, lambda e: (chosen(e) & (term(e) < t)) >> prefix(e, z))


@membership.lemma(
    become_leader,
    using=(
        "acts_in_reached_term",
        "candidate_of_reached_term",
        "chosen_is_history",
        "elected_after_choices",
        "elected_close_to_log",
        "elected_has_votes",
        "elected_quorum_intersects",
        "history_is_a_log",
        "justified_by_choice",
        "leader_completeness",
        "one_vote_per_term",
        "started_has_leader",
        "vote_is_stored",
    ),
)
def term_has_no_leader(t: Term) -> Formula:
    """No other leader was elected: the two quorums would intersect."""
    return ~started(t)


@membership.lemma(become_leader, using=("near_configurations_intersect", "committed_is_in_log"))
def voters_intersect_others(z: Entry, d: Entry, q: Quorum) -> Formula:
    """The voters intersect the quorums of all configurations in the log at most one change from the one that elects."""

    def next_to_it(a: Entry, r: Quorum) -> Formula:
        return prefix(a, z) & near(version(a), version(d)) & is_quorum(r, config(a))

    return forall(Entry, Quorum, lambda a, r: next_to_it(a, r) >> meet(r, q))


def was_choosable(e: Entry, r: Quorum, a: Entry, t: Term, z: Entry) -> Formula:
    """The entry may have been chosen before the term, by a configuration that every leader and this log have."""
    return choosable(e, r, a) & history(term(e), e) & (term(e) < t) & ~missed(term(e), t, a) & prefix(a, z)


@membership.lemma(become_leader, using=("promise_kept_while_choosable", "candidate_has_choosable", "promised_is_reached"))
def voters_brought_choosables(t: Term, z: Entry, d: Entry) -> Formula:
    """The log has every entry that may have been chosen by a quorum that intersects the voters."""
    return forall(
        *(Entry, Entry, Quorum),
        lambda e, a, r: (was_choosable(e, r, a, t, z) & near(version(a), version(d))) >> prefix(e, z),
    )


@membership.lemma(
    become_leader,
    using=(
        "chosen_is_history",
        "committed_is_in_log",
        "history_is_a_log",
        "history_of_started_terms",
        "justified_by_choice",
        "later_leaders_have_choosable",
        "leader_completeness",
        "missed_is_monotonic",
        "not_missed_is_there",
        "candidate_of_reached_term",
    ),
)
def configuration_is_behind_choosables(t: Term, z: Entry, d: Entry) -> Formula:
    """The log has every entry that may have been chosen two changes earlier."""
    return forall(*(Entry, Entry, Quorum), lambda e, a, r: (was_choosable(e, r, a, t, z) & two_ahead(d, a)) >> prefix(e, z))


@membership.lemma(become_leader, using=())
def log_is_ahead_of_outrun(t: Term, z: Entry) -> Formula:
    """The log has a choice that is ahead of every outrun entry."""
    return forall(Entry, lambda a: outrun(t, a) >> two_ahead(z, a))


# ---- lemmas about a leader with a quorum of acknowledgements


@membership.lemma(advance_commit, using=("applied_is_committed", "one_change_beyond_applied", "leader_log_is_history"))
def entry_is_choosable(d: Entry, e: Entry, q: Quorum) -> Formula:
    """The quorum may choose the entry."""
    return choosable(e, q, d) & history(term(e), e)


@membership.lemma(advance_commit, using=("justified_by_choice", "chosen_is_never_missed", "missed_is_monotonic"))
def configuration_is_never_missed(t: Term, d: Entry) -> Formula:
    """The configuration that counts is in the logs of all later leaders."""
    return forall(Term, lambda u: ~missed(t, u, d))


@membership.lemma(advance_commit, using=("later_leaders_have_choosable",))
def entry_is_never_missed(t: Term, e: Entry) -> Formula:
    """The entry is in the logs of all later leaders."""
    return forall(Term, lambda u: ~missed(t, u, e))


@membership.lemma(advance_commit, using=("not_missed_is_there",))
def later_leaders_have_entry(t: Term, e: Entry) -> Formula:
    return forall(Term, lambda u: (started(u) & (t <= u)) >> history(u, e))


@membership.lemma(advance_commit, using=("near_configurations_intersect", "history_is_a_log"))
def quorum_intersects_others(d: Entry, e: Entry, q: Quorum) -> Formula:
    """The quorum intersects those of all configurations at most one change from the one that counts."""

    def next_to_it(a: Entry, r: Quorum) -> Formula:
        return prefix(a, e) & near(version(a), version(d)) & is_quorum(r, config(a))

    return forall(Entry, Quorum, lambda a, r: next_to_it(a, r) >> meet(r, q))


@membership.lemma(
    advance_commit, using=("chosen_is_history", "history_is_a_log", "history_of_started_terms", "leader_completeness")
)
def choices_are_comparable(e: Entry) -> Formula:
    """Every other chosen entry is in the same log: those of earlier terms before the entry, those of later terms after it."""
    return forall(Entry, lambda c: chosen(c) >> comparable(c, e))


@membership.lemma(advance_commit, using=("choice_outruns", "justified_by_choice"))
def configuration_has_outrun(t: Term, d: Entry) -> Formula:
    """Every entry that is two changes behind the counting configuration was outrun before."""
    return forall(Term, Entry, lambda u, a: ((t < u) & two_ahead(d, a)) >> outrun(u, a))


@membership.lemma(advance_commit, using=("leader_knows_its_choices",))
def entry_was_not_chosen(e: Entry) -> Formula:
    """The entry had not been chosen before."""
    return ~chosen(e)


# ---- promised properties: the guards that only the proof needs prevent no step
#
# The ghosts that the guards justification, witness and top require always exist.


@membership.invariant(
    layer=1,
    using=("every_commitment_is_justified", "justified_by_choice"),
    source="the need to show that the proof-only guard end_write.justification prevents no write",
)
def every_write_is_justified(n: Node, t: Term, z: Entry, x: Entry) -> Formula:
    """A member writes a commit index to disk only if a leader of its term or an earlier one has counted a quorum for that entry
    or a later one."""
    return in_hand(n, t, z, x) >> exists(Entry, lambda e: justifies(e, t, x))


@membership.invariant(
    layer=1, using=(), source=("the need to show that the proof-only guard become_leader.witness prevents no election")
)
def every_outrun_configuration_has_witness(t: Term, d: Entry) -> Formula:
    """If an entry was committed at least two membership changes after a configuration, then some such entry was committed by a
    quorum of a configuration that is at most one change away from it."""
    return outrun(t, d) >> exists(Entry, lambda w: is_witness(w, d, t))


@membership.invariant(
    layer=1, using=(), source=("the need to show that the proof-only guard become_leader.top prevents no election")
)
def every_term_has_top(t: Term) -> Formula:
    """Among the entries that were committed before a term (other than the first), one is the furthest ahead: if any of them is at
    least two membership changes after some entry, so is this one."""
    return (t != term_0) >> exists(Entry, lambda e: is_top(e, t))


for name in ("every_write_is_justified", "every_outrun_configuration_has_witness", "every_term_has_top"):
    membership.leaves_epr(
        name, "its quantifiers form a cycle: for each term or entry it asks for an entry, and each entry has a term"
    )


# ---- promised properties: logs


@membership.corollary(
    using=("every_commitment_is_justified", "justified_by_choice", "choices_are_one_log"), source="Raft, figure 3"
)
def state_machine_safety(n: Node, k: Node, d: Entry, e: Entry) -> Formula:
    """The committed log of one member is a prefix of the other's, for any two members, so they apply the same entries."""
    return (committed(n, d) & committed(k, e)) >> comparable(d, e)
