"""Runs that test the specification of membership: what must be possible, and what each guard and property prevents."""

from collections.abc import Callable, Mapping

from kubeproof.models.logic import (
    Action,
    exists,
    forall,
    ite,
)
from kubeproof.models.logic.specification import Script
from kubeproof.models.membership.actions import becomes, enter, forget
from kubeproof.models.membership.state import (
    Entry,
    Node,
    Quorum,
    Term,
    acked,
    applied,
    campaigned,
    candidate,
    chosen,
    chosen_version,
    committed,
    config,
    current,
    elected,
    entry_0,
    history,
    incoming,
    is_quorum,
    is_top,
    is_witness,
    joint,
    justified,
    last,
    leader,
    majority,
    member,
    membership,
    outrun,
    prefix,
    started,
    stored_committed,
    term,
    term_0,
    version,
    vote_granted,
    voted,
    voters_of,
)

# ---- witnesses

Calls = list[str | tuple[str, Mapping[str, int]]]


def wins(n: int, t: int, *voters: int) -> Calls:
    """Member n becomes leader of term t by its own vote and those of others."""
    calls: Calls = [("campaign", {"n": n, "t2": t}), ("write", {"n": n}), ("request_votes", {"n": n, "t": t})]
    calls += [("send_vote", {"n": n, "t": t, "c": n})]
    for voter in voters:
        calls += [("update_term", {"n": voter, "t2": t}), ("grant_vote", {"n": voter, "t": t, "c": n}), ("write", {"n": voter})]
        calls += [("send_vote", {"n": voter, "t": t, "c": n})]
    return [*calls, ("become_leader", {"n": n, "t": t})]


def stores(n: int, e: int) -> Calls:
    """Member n stores its volatile state and acknowledges entry e."""
    return [("write", {"n": n}), ("acknowledge", {"n": n, "e": e})]


def takes(n: int, leads: int, m: int, e: int) -> Calls:
    """Member n receives message m from the leader, with entries up to e, stores and acknowledges them."""
    return [("send_append", {"n": leads, "m": m}), ("receive_append", {"n": n, "m": m}), *stores(n, e)]


two = {"node": 2, "quorum": 3, "voters": 2, "config": 3, "entry": 3, "append": 2, "term": 3, "index": 3, "version": 3}
"""Two members, two entries."""

enters_and_leaves: Calls = [
    *wins(0, 1),
    *[("propose_joint", {"n": 0, "e": 1}), *stores(0, 1), ("advance_commit", {"n": 0, "e": 1}), ("apply", {"n": 0, "e": 1})],
    *[("propose_leave", {"n": 0, "e": 2}), *stores(0, 2)],
    *[("update_term", {"n": 1, "t2": 1}), *takes(1, 0, m=0, e=2), ("advance_commit", {"n": 0, "e": 2})],
]
"""Member 0 alone leads, enters a joint configuration with its own votes, and leaves it with those of member 1."""

learns_and_wins: Calls = [
    *[("send_append", {"n": 0, "m": 1}), ("receive_append", {"n": 1, "m": 1}), ("apply", {"n": 1, "e": 2})],
    *wins(1, 2),
]
"""Member 1 applies the change and is elected by the new configuration."""

one_by_one = exists(
    Quorum,
    lambda q: exists(
        Node, lambda n: member(n, q) & forall(Node, lambda k: member(k, q) >> (k == n)) & majority(q, incoming(config(entry_0)))
    ),
) & ~joint(config(entry_0))
"""The first configuration has one voter."""

membership.sometimes(
    "joint_configuration_entered_and_left",
    "All voters are replaced, and the new one becomes leader.",
    Script((*enters_and_leaves, *learns_and_wins), two, one_by_one),
    exists(
        Node,
        Term,
        Entry,
        lambda n, t, e: (
            (leader(n, t) & current(n, t) & applied(n, e))
            & exists(Entry, lambda d: prefix(d, e) & joint(config(d)) & (entry_0 != d))
            & ~joint(config(e))
            & ~is_quorum(voters_of(t), config(entry_0))
        ),
    ),
)

# ---- mutants


def campaign_on_timeout_now(do: Action, n: Node, t: Term, t2: Term, z: Entry) -> None:
    """A leader requests the member to take over, and it campaigns without checking for unapplied changes."""
    do.require(current(n, t), "in_term")
    do.require(t < t2, "newer_term")
    do.require(last(n, z), "own_last")
    enter(do, n, t2)
    do.add(candidate, n, t2)
    do.add(campaigned, n, t2, z)
    do.add(voted, n, t2, n)


def restart_with_older_commit(do: Action, n: Node, d: Entry, x: Entry, y: Entry) -> None:
    """A member restarts with its log, but with an older commit index."""
    do.require(stored_committed(n, x) & prefix(y, x), "not_above")
    do.require(prefix(d, y), "applied_is_committed")
    forget(do, n)
    becomes(do, applied, n, d)
    becomes(do, committed, n, y)


def become_leader_by_log(do: Action, n: Node, t: Term, z: Entry, q: Quorum) -> None:
    """A candidate has the votes of a quorum of the configuration that its log ends with, applied or not."""
    do.require(current(n, t) & candidate(n, t), "is_candidate")
    do.require(last(n, z), "own_last")
    do.require(forall(Node, lambda k: member(k, q) >> vote_granted(k, t, n)), "votes")
    do.require(is_quorum(q, config(z)), "quorum")
    do.add(leader, n, t)
    do.remove(candidate, n, t)
    do.add(started, t)
    do.add(elected, n, t)
    do.set(history, lambda x, e: ite(x == t, prefix(e, z), history(x, e)))


def advance_commit_by_log(do: Action, n: Node, t: Term, z: Entry, q: Quorum) -> None:
    """A quorum of the configuration that the leader's log ends with has acknowledged its last entry."""
    do.require(leader(n, t) & current(n, t), "is_leader")
    do.require(last(n, z) & (term(z) == t), "entry_of_own_term")
    do.require(forall(Node, lambda k: member(k, q) >> acked(k, z)), "acks")
    do.require(is_quorum(q, config(z)), "quorum")
    becomes(do, committed, n, z)
    becomes(do, justified, n, z)
    do.add(chosen, z)


old_one_wins: Calls = [("restart", {"n": 0}), *wins(0, 2)]
"""Member 0, which has not applied the change, wins the same term by the old configuration."""

membership.never(
    "raft_456",
    "A member may campaign with committed changes that it has not applied, as in the published TLA+ model "
    "(etcd-io/raft#456): two leaders in one term.",
    breaks="election_safety",
    without=["campaign.no_unapplied_change"],
    script=Script((*enters_and_leaves, *learns_and_wins, *old_one_wins), two, one_by_one),
)
membership.mutant(
    "etcd_12133",
    "A leader transfer skips the check for unapplied changes (etcd#12133): two leaders in one term.",
    breaks="election_safety",
    actions=[campaign_on_timeout_now],
    script=Script(
        (
            *enters_and_leaves,
            *learns_and_wins,
            ("restart", {"n": 0}),
            ("campaign_on_timeout_now", {"n": 0, "t2": 2}),
            *wins(0, 2)[1:],
        ),
        two,
        one_by_one,
    ),
)
membership.mutant(
    "two_changes_pending",
    "A leader proposes to leave a joint configuration before it has entered it: the old one alone decides on both changes.",
    breaks="election_safety",
    without=["propose_leave.no_pending_change"],
    script=Script(
        (
            *[*wins(0, 1), ("propose_joint", {"n": 0, "e": 1}), ("propose_leave", {"n": 0, "e": 2}), *stores(0, 2)],
            *[("advance_commit", {"n": 0, "e": 2}), ("update_term", {"n": 1, "t2": 1}), *learns_and_wins, *old_one_wins],
        ),
        two,
        one_by_one,
    ),
)
membership.mutant(
    "incoming_half_elects",
    "In a joint configuration a majority of the incoming half suffices to elect a leader.",
    breaks="election_safety",
    without=["become_leader.outgoing_half"],
    script=Script(
        (
            *[*wins(0, 1), ("propose_joint", {"n": 0, "e": 1}), *stores(0, 1), ("advance_commit", {"n": 0, "e": 1})],
            *[("update_term", {"n": 1, "t2": 1}), ("send_append", {"n": 0, "m": 1}), ("receive_append", {"n": 1, "m": 1})],
            *[("apply", {"n": 1, "e": 1}), *wins(1, 2), *old_one_wins],
        ),
        {**two, "entry": 2, "index": 2, "version": 2},
        one_by_one,
    ),
)
membership.mutant(
    "commit_index_not_stored",
    "A restart loses the commit index: a member campaigns two changes behind its own log.",
    breaks="election_safety",
    actions=[restart_with_older_commit],
    script=Script((*enters_and_leaves, *learns_and_wins, ("restart_with_older_commit", {"n": 0}), *wins(0, 2)), two, one_by_one),
)
membership.never(
    "vote_request_before_write",
    "MsgVote is sent before term, vote and log are written, as with etcd's AsyncStorageWrites: a member that loses its "
    "campaign and part of its log in a restart is elected by a vote for its former log.",
    breaks="leader_completeness",
    without=["request_votes.written"],
    script=Script(
        (
            *[*wins(0, 1, 1), ("propose", {"n": 0, "e": 1}), *stores(0, 1), *takes(1, 0, m=0, e=1)],
            *[("advance_commit", {"n": 0, "e": 1}), ("update_term", {"n": 2, "t2": 1}), ("receive_append", {"n": 2, "m": 0})],
            *[("campaign", {"n": 2, "t2": 2}), ("request_votes", {"n": 2, "z": 1}), ("restart", {"n": 2})],
            *[("campaign", {"n": 2, "t2": 2}), ("write", {"n": 2}), ("send_vote", {"n": 2, "t": 2})],
            *[("update_term", {"n": 1, "t2": 2}), ("grant_vote", {"n": 1, "c": 2, "z": 1}), ("write", {"n": 1})],
            *[("send_vote", {"n": 1, "t": 2}), ("become_leader", {"n": 2, "t": 2})],
        ),
        {**two, "node": 3, "entry": 2, "index": 2, "version": 2, "config": 1},
        forall(Quorum, lambda q: exists(Node, lambda n, k: (n != k) & member(n, q) & member(k, q))),
    ),
)
membership.mutant(
    "in_force_when_appended",
    "A change takes effect as soon as it is in the log, and a new leader proposes one before it has committed an entry of its "
    "own term: Ongaro's bug of the single-server changes. If changes take effect when applied, it does no harm.",
    breaks="leader_completeness",
    actions=[become_leader_by_log, advance_commit_by_log],
    script=Script(
        (
            *[*wins(0, 1, 1, 2)[:-1], ("become_leader_by_log", {"n": 0, "t": 1})],
            *[("propose_simple", {"n": 0, "e": 1}), ("write", {"n": 0})],
            *[("update_term", {"n": 4, "t2": 1}), ("send_append", {"n": 0, "m": 0}), ("receive_append", {"n": 4, "m": 0})],
            *[*wins(1, 2, 2, 3)[:-1], ("become_leader_by_log", {"n": 1, "t": 2})],
            *[("propose_simple", {"n": 1, "e": 2}), *stores(1, 2), *takes(2, 1, m=1, e=2), ("advance_commit_by_log", {"n": 1})],
            *[*wins(0, 3, 3, 4)[:-1], ("become_leader_by_log", {"n": 0, "t": 3})],
        ),
        {**two, "node": 5, "quorum": 5, "voters": 3, "term": 4},
    ),
)

fixed = {**two, "voters": 1, "config": 1, "version": 1}
"""Two members, whose configuration does not change."""
skips_two_changes = exists(Term, Entry, outrun) & forall(Entry, lambda e: chosen(e) >> (e == entry_0))
"""The history says that a choice is two changes ahead, and has no such choice."""


def commits_alone(n: int, e: int) -> Calls:
    """Leader n proposes entry e, and commits it by its own acknowledgement."""
    return [("propose", {"n": n, "e": e}), *stores(n, e), ("advance_commit", {"n": n, "e": e})]


membership.never(
    "both_elect_themselves",
    "Two members each become leader of one term by their own vote.",
    breaks="one_leader_per_term",
    without=["become_leader.incoming_half"],
    script=Script((*wins(0, 1), *wins(1, 1)), fixed),
)
membership.never(
    "both_commit_alone",
    "Two members each commit an entry that the other does not have.",
    breaks="state_machine_safety",
    without=["become_leader.incoming_half", "advance_commit.incoming_half"],
    script=Script((*wins(0, 1), *commits_alone(0, 1), *wins(1, 2), *commits_alone(1, 2)), fixed),
)
membership.never(
    "write_commits_an_entry",
    "A member starts to write a commit index that no leader has counted.",
    breaks="every_write_is_justified",
    without=["hand_over.own_commit"],
    script=Script((*wins(0, 1), ("propose", {"e": 1}), ("hand_over", {"x": 1})), fixed),
)


def choose_at_random() -> Callable[..., None]:
    """Return an action that replaces `advance_commit`, and so has its name."""

    def advance_commit(do: Action, n: Node, t: Term, z: Entry, x: Entry, d: Entry, e: Entry, q: Quorum, by: Entry) -> None:  # noqa: ARG001
        """Any entry is chosen by any configuration, and any other counts as two changes behind it."""
        do.add(chosen, e)
        do.assign(chosen_version, (e,), version(by))
        do.add(outrun, t, d)

    return advance_commit


# These two properties say that a guard prevents no election, so the harm is that no entry satisfies the guard.
one_choice = {**fixed, "node": 1, "quorum": 1, "append": 1, "entry": 3, "version": 5}
membership.never(
    "no_choice_is_a_witness",
    "A configuration is marked as `outrun`, but the only chosen entry is of too late a term, in another log, fewer than two"
    " changes ahead, or counted by other voters.",
    breaks="every_outrun_configuration_has_witness",
    actions=[choose_at_random()],
    script=Script(
        ("advance_commit",),
        one_choice,
        ends=exists(Term, Entry, lambda t, d: outrun(t, d) & forall(Entry, lambda w: ~is_witness(w, d, t))),
    ),
)
membership.never(
    "no_choice_is_the_top",
    "A configuration is marked as `outrun`, but the only chosen entry is of too late a term, in another log, or fewer than two"
    " changes ahead.",
    breaks="every_term_has_top",
    actions=[choose_at_random()],
    script=Script(
        ("advance_commit",), one_choice, ends=exists(Term, lambda t: (t != term_0) & forall(Entry, lambda e: ~is_top(e, t)))
    ),
)
membership.never(
    "changes_without_witness",
    "Two changes are committed, and no choice shows which quorum has counted them.",
    breaks="every_outrun_configuration_has_witness",
    forgets=["advance_commit.chosen"],
    script=Script(enters_and_leaves, two, one_by_one, ends=skips_two_changes),
)
membership.never(
    "changes_without_top",
    "Two changes are committed, and no choice before the next term includes them.",
    breaks="every_term_has_top",
    forgets=["advance_commit.chosen"],
    script=Script(enters_and_leaves, two, one_by_one, ends=skips_two_changes),
)
membership.never(
    "write_commits_entry_of_later_term",
    "A member starts to write a commit index that only a leader of a later term than its own has counted.",
    breaks="every_write_is_justified",
    without=["hand_over.own_commit", "become_leader.incoming_half", "advance_commit.incoming_half"],
    script=Script((*wins(0, 1), *wins(1, 2), *commits_alone(1, 2), ("hand_over", {"n": 0, "x": 2})), fixed),
)

# ---- guards that are redundant for safety

INCOMING = "both configurations have an incoming half that is the same or one voter apart, and that is enough to intersect"
for guard, because in {
    "propose_simple.from_simple": INCOMING,
    "propose_simple.to_simple": INCOMING,
    "propose_joint.from_simple": "the new outgoing half is the old incoming one, whether the old configuration was joint or not",
    "propose_leave.from_joint": INCOMING,
    "propose_leave.to_simple": INCOMING,
}.items():
    membership.needs_not(guard, because)
