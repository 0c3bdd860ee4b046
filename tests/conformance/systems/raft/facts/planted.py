"""Builders of small traces, the states that tests start from, and a planted bug for each rule."""

from tests.conformance.systems.raft.facts.samples import Fact, without

VOTERS = [1, 2, 3]
A, B = {"term": 1, "data": "a"}, {"term": 1, "data": "b"}


def say(node: int, fact: str, **fields: object) -> Fact:
    return {"node": node, "fact": fact, **fields}


def elect(leader: int, term: int, *others: int) -> list[Fact]:
    return [*(say(each, "vote", term=term, vote=leader) for each in (leader, *others)), say(leader, "role", role="leader")]


def append(index: int, entry: Fact, *nodes: int) -> list[Fact]:
    return [say(each, "append", index=index, entries=[entry]) for each in nodes]


def write(node: int, number: int, fact: str, **fields: object) -> list[Fact]:
    return [say(node, fact, write=number, **fields), say(node, "stored", writes=[number])]


def restart(node: int, **fields: object) -> Fact:
    return say(node, "start", **{"term": 1, "vote": 1, "entries": [A], "voters": VOTERS, **fields})


def message(kind: str, sender: int, to: int, **fields: object) -> list[Fact]:
    body = {"type": kind, "from": sender, "to": to, "term": 1, **fields}
    return [say(sender, "send", message=body), say(to, "receive", message=body)]


def config(*voters: int) -> Fact:
    return {"term": 1, "config": {"voters": voters}}


def joint(voters: list[int], outgoing: list[int]) -> Fact:
    return {"term": 1, "config": {"voters": voters, "outgoing": outgoing}}


STARTS = [say(each, "start", voters=VOTERS) for each in VOTERS]
ELECTED = [*STARTS, *elect(1, 1, 2), say(3, "term", term=1)]
APPLIED = [*ELECTED, *append(1, A, 1, 2), say(1, "commit", index=1), say(1, "apply", index=1, **A)]
SECOND = [*APPLIED, *append(2, B, 1, 2), say(1, "commit", index=2)]
THIRD = [*SECOND, *append(3, A, 1, 2), say(1, "commit", index=3)]
CHANGE = {"term": 1, "changes": ["remove 3"]}
ACKNOWLEDGEMENT = message("MsgAppResp", 2, 1, index=1)
JOINED = [*APPLIED, say(4, "start"), say(5, "start"), *(say(each, "term", term=1) for each in (4, 5)), *append(1, A, 4, 5)]
"""Nodes 4 and 5 are no members yet. Node 3 lags behind."""
FIVE = [*JOINED, *append(2, config(1, 2, 3, 4), 1, 2, 4, 5), *append(3, config(1, 2, 3, 4, 5), 1, 2, 4, 5)]
SHOWN_FOUR = [*JOINED, *append(2, CHANGE, 1, 2, 4), say(1, "config", voters=[1, 2, 3, 4])]
ALONE = [say(1, "start", voters=[1]), *elect(1, 1)]
DEFERRED = [*ELECTED[:5], say(1, "stored"), say(2, "stored"), *ELECTED[5:], say(3, "stored")]
OVERTAKEN = [
    *ELECTED,
    *write(1, 1, "append", index=1, entries=[A]),
    say(2, "append", index=1, entries=[A], write=1),
    *write(2, 2, "term", term=2),
]
"""Node 2 has stored a term, while an earlier write of an entry still waits for the disk."""

BUGS = {
    "two leaders": ("election_safety", [*ELECTED, say(3, "role", role="leader")]),
    "a second vote": ("one_vote_per_term", [*ELECTED, say(2, "vote", term=1, vote=3)]),
    "a leader by its own vote": ("election_quorum", [*ELECTED, *elect(3, 2)]),
    "a vote for a shorter log": (
        "vote_up_to_date",
        [*APPLIED, say(2, "term", term=2), *message("MsgVote", 3, 2, term=2), message("MsgVoteResp", 2, 3, term=2)[0]],
    ),
    "an older term": ("monotone_term", [*ELECTED, say(3, "term", term=0)]),
    "a lower commit index": ("monotone_commit", [*SECOND, say(1, "commit", index=1)]),
    "a commit alone": ("commit_quorum", [*ELECTED, *append(1, A, 1), say(1, "commit", index=1)]),
    "a commit of what is not stored": (
        "commit_quorum",
        [*DEFERRED, *append(1, A, 1, 2), say(1, "stored"), say(1, "commit", index=1)],
    ),
    "a leader that counts its unfinished write": (
        "commit_quorum",
        [*DEFERRED, *append(1, A, 1, 2), say(2, "stored"), say(1, "commit", index=1)],
    ),
    "a sole voter that applies before its write": (
        "commit_quorum",
        [*ALONE, say(1, "stored"), *append(1, A, 1), say(1, "apply", index=1)],
    ),
    "a leader that counts its unfinished write with an acknowledgement": (
        "commit_quorum",
        [*DEFERRED, *append(1, A, 1, 2), say(2, "stored"), *ACKNOWLEDGEMENT, say(1, "commit", index=1)],
    ),
    "a leader that has not voted": ("election_quorum", [*ELECTED, say(3, "term", term=2), *elect(3, 2, 2)[1:]]),
    "a leader that has voted for another": ("election_quorum", [*ELECTED, say(3, "vote", term=2, vote=1), *elect(3, 2, 2)[1:]]),
    "a leader whose own vote is not stored": ("election_quorum", [*ELECTED[:5], say(2, "stored"), ELECTED[5]]),
    "a leader by the votes of a former membership": ("election_quorum", [*FIVE, *elect(2, 2, 3)]),
    "a leader that names no voters": ("election_quorum", [*JOINED, *elect(4, 2, 5)]),
    "a leader that has never been a voter": ("config_change", [*JOINED, *elect(4, 2, 1, 2)]),
    "a commit by the membership of a node that lags": (
        "commit_quorum",
        [*without(FIVE, "commit"), *append(4, B, 1, 2), say(1, "apply", index=4)],
    ),
    "a commit by a membership that the leader has left": (
        "commit_quorum",
        [*without(SHOWN_FOUR, "commit"), *append(3, B, 1, 2), say(1, "apply", index=3)],
    ),
    "a change that only the former voters commit": (
        "commit_quorum",
        [*JOINED, *append(2, joint([1, 4, 5], VOTERS), 1, 2), say(1, "commit", index=2)],
    ),
    "a change that nodes without entries are needed for": (
        "commit_quorum",
        [*JOINED[: len(APPLIED) + 2], *append(2, joint([1, 4, 5], VOTERS), 1, 2), say(1, "commit", index=2)],
    ),
    "a learner that counts": ("commit_quorum", [*JOINED, *append(2, B, 1, 4), say(1, "commit", index=2)]),
    "a voter that is replaced in one step": ("one_change_at_a_time", [*JOINED, *append(2, config(1, 2, 4), 1)]),
    "a joint membership without the old voters": ("one_change_at_a_time", [*JOINED, *append(2, joint([4, 5], [1, 2]), 1)]),
    "a joint membership that is left for other voters": (
        "one_change_at_a_time",
        [*JOINED, *append(2, joint([1, 4, 5], VOTERS), 1, 2, 4), *append(3, config(4, 5), 1)],
    ),
    "an applied change of two voters": (
        "one_change_at_a_time",
        [*JOINED, *append(2, CHANGE, 1, 2), say(1, "config", voters=[1, 2, 3, 4, 5])],
    ),
    "two changes at once without roles": (
        "one_change_at_a_time",
        without([*APPLIED, *append(2, config(1, 2), 1), *append(3, config(1), 1)], "role"),
    ),
    "a change behind a former leader's that a majority has only since": (
        "one_change_at_a_time",
        [
            *APPLIED,
            *append(2, config(1, 2), 1),
            *elect(1, 2, 2),
            *append(2, config(1, 2), 2),
            *append(3, config(1) | {"term": 2}, 1),
        ],
    ),
    "a restart with other voters": ("config_change", [*APPLIED, restart(2, voters=[2])]),
    "a restart with an applied entry that no log has": ("state_machine_safety", [*APPLIED, restart(2, applied=2)]),
    "a restart with an applied entry that no quorum has": (
        "state_machine_safety",
        [*APPLIED, *append(2, B, 1), restart(2, applied=2)],
    ),
    "figure 8 without commits": (
        "commit_quorum",
        [*ELECTED, *append(1, A, 1), *elect(1, 3, 2), *append(1, A, 2), say(1, "apply", index=1)],
    ),
    "a delayed append truncates": ("log_matching", [*ELECTED, *append(1, A, 1, 2), say(2, "append", index=1, entries=[])]),
    "a follower deletes what others know to be committed": (
        "state_machine_safety",
        [*SECOND, say(2, "term", term=2), say(2, "append", index=2, entries=[])],
    ),
    "a snapshot with a former membership": (
        "config_change",
        [*APPLIED, *append(2, config(1, 2), 1, 2), say(1, "commit", index=2), say(2, "snapshot", index=2, term=1, voters=VOTERS)],
    ),
    "figure 8": (
        "commit_quorum",
        [*ELECTED, *append(1, A, 1), *elect(1, 3, 2), *append(1, A, 2), say(1, "commit", index=1)],
    ),
    "one half of a joint membership": (
        "commit_quorum",
        [
            *APPLIED,
            *append(2, {"term": 1, "config": {"voters": [1, 3], "outgoing": VOTERS}}, 1, 2),
            *append(1, A, 3),
            *append(2, {"term": 1, "config": {"voters": [1, 3], "outgoing": VOTERS}}, 3),
            say(1, "commit", index=2),
            *append(3, B, 1, 2),
            say(1, "commit", index=3),
        ],
    ),
    "other data": ("log_matching", [*APPLIED, *append(1, B, 3)]),
    "a leader that truncates": ("leader_append_only", [*ELECTED, *append(1, A, 1), say(1, "append", index=1, entries=[])]),
    "a follower that sends entries": ("leader_only", [*ELECTED, message("MsgApp", 2, 3)[0]]),
    "a leader without a committed entry": (
        "leader_completeness",
        [*STARTS, *(say(each, "term", term=1) for each in VOTERS), *APPLIED[5:], say(3, "role", role="leader", term=2)],
    ),
    "an entry applied twice": ("state_machine_safety", [*APPLIED, APPLIED[-1]]),
    "an entry passed over": ("state_machine_safety", [*THIRD, say(1, "apply", index=3)]),
    "another entry applied": ("state_machine_safety", [*SECOND, say(1, "apply", index=2, **A)]),
    "an entry applied when stored": ("state_machine_safety", [*APPLIED, *append(2, B, 1), say(1, "apply", index=2)]),
    "a replay into a kept state": ("state_machine_safety", [*APPLIED, restart(1, applied=1), APPLIED[-1]]),
    "a replay after a snapshot was taken": (
        "state_machine_safety",
        [*SECOND, say(1, "apply", index=2), say(1, "snapshot", index=1, term=1, restored=False), say(1, "apply", index=2)],
    ),
    "a committed entry removed": (
        "state_machine_safety",
        [*APPLIED, say(2, "commit", index=1), say(2, "append", index=1, entries=[])],
    ),
    "a message from nowhere": ("message_origin", [*APPLIED, *message("MsgApp", 1, 2), message("MsgApp", 1, 3)[1]]),
    "a change that one node skips": (
        "config_change",
        [*ELECTED, *append(1, CHANGE, 1, 2), say(1, "config", voters=[1, 2]), say(1, "apply", index=1), say(2, "apply", index=1)],
    ),
    "two changes at once": ("one_change_at_a_time", [*APPLIED, *append(2, config(1, 2), 1), *append(3, config(1), 1)]),
    "a lost term": ("durable_state", [*APPLIED, restart(2, term=0)]),
    "a lost vote": ("durable_state", [*APPLIED, restart(2, vote=None)]),
    "a lost entry": ("durable_state", [*APPLIED, restart(2, entries=[])]),
    "a response before its write": (
        "durable_state",
        [
            *DEFERRED,
            *append(1, A, 1, 2),
            ACKNOWLEDGEMENT[0],
            restart(2, entries=[]),
            ACKNOWLEDGEMENT[1],
        ],
    ),
    "a vote that arrives before it is stored": (
        "durable_state",
        [
            *STARTS,
            *write(1, 1, "vote", term=1, vote=1),
            *message("MsgVote", 1, 2),
            say(2, "vote", term=1, vote=1, write=1),
            *message("MsgVoteResp", 2, 1),
        ],
    ),
    "an acknowledgement that arrives before its entry is stored": (
        "durable_state",
        [
            *ELECTED,
            *write(1, 1, "append", index=1, entries=[A]),
            say(2, "append", index=1, entries=[A], write=1),
            *ACKNOWLEDGEMENT,
        ],
    ),
    "a commit of a write that only a later vote has overtaken": (
        "commit_quorum",
        [*OVERTAKEN, say(1, "commit", index=1)],
    ),
    "a granted vote without a request": (
        "message_origin",
        [*STARTS, say(1, "vote", term=1, vote=1), *message("MsgVote", 1, 3), message("MsgVoteResp", 2, 1)[0]],
    ),
    "a candidate that claims a longer log": (
        "vote_up_to_date",
        [
            *APPLIED,
            say(3, "vote", term=2, vote=3),
            say(3, "role", role="candidate"),
            message("MsgVote", 3, 2, term=2, index=1, log_term=1)[0],
        ],
    ),
    "an acknowledgement of a missing entry": ("log_matching", [*APPLIED, message("MsgAppResp", 3, 1, index=1)[0]]),
    "an accepted append of a term that the node has left": (
        "log_matching",
        [*APPLIED, say(3, "term", term=2), *message("MsgApp", 1, 3), *append(1, A, 3), message("MsgAppResp", 3, 1, index=1)[0]],
    ),
    "an entry behind another predecessor": (
        "log_matching",
        [
            *APPLIED,
            *append(2, B, 1),
            *elect(2, 2, 3),
            *append(2, {"term": 2}, 2),
            *append(3, {"term": 2}, 2),
            say(1, "term", term=2),
            *append(3, {"term": 2}, 1),
        ],
    ),
    "a follower that commits its stale entry": (
        "state_machine_safety",
        [
            *APPLIED,
            *append(2, B, 1),
            *append(1, A, 3),
            *elect(2, 2, 3),
            *append(2, {"term": 2}, 2, 3),
            say(2, "commit", index=2),
            say(1, "commit", index=2),
        ],
    ),
    "a follower that commits ahead of the quorum": ("commit_quorum", [*APPLIED, *append(2, B, 2), say(2, "commit", index=2)]),
    "a snapshot of an entry that is not committed": (
        "commit_quorum",
        [*APPLIED, *append(2, B, 1), say(1, "snapshot", index=2, term=1)],
    ),
    "a restart with a commit index beyond the log": ("durable_state", [*APPLIED, restart(2, commit=2)]),
    "a change before a commit in the leader's term": (
        "one_change_at_a_time",
        [*APPLIED, *elect(2, 2, 3), *append(2, {"term": 2, "data": ""}, 2), *append(3, config(1, 2) | {"term": 2}, 2)],
    ),
    "a snapshot without its data": (
        "state_machine_safety",
        [*SECOND, say(1, "apply", index=2, digest="ab"), say(3, "snapshot", index=2, term=1, digest="")],
    ),
    "a restart with another state": (
        "state_machine_safety",
        [*APPLIED, say(2, "apply", index=1, digest="a"), restart(1, applied=1, digest="aa")],
    ),
    "a stale read": (
        "reads_are_linearizable",
        [*APPLIED, say(3, "read_request", id="r"), say(3, "read_served", id="r", index=0)],
    ),
    "a read of what is not committed": (
        "commit_quorum",
        [*APPLIED, *append(2, B, 1), say(1, "read_request", id="r"), say(1, "read_served", id="r", index=2)],
    ),
    "a panic": ("no_panic", [*ELECTED, say(2, "panic")]),
}
"""Traces whose last fact is wrong, each with the property that it breaks."""

CAUSES = {
    "a vote that elects a shorter log": (
        "vote_up_to_date",
        [*ELECTED, *append(1, A, 1, 2), *elect(3, 2, 2)[:-1]],
        elect(3, 2)[-1:],
    ),
    "a vote that loses a committed entry": ("leader_completeness", [*APPLIED, *elect(3, 2, 2)[:-1]], elect(3, 2)[-1:]),
    "an append from the former leader after a vote": (
        "vote_up_to_date",
        [*ELECTED, *append(1, A, 1), *elect(3, 2, 2), *append(1, A, 2)],
        [],
    ),
    "an append between a request and its vote": (
        "vote_up_to_date",
        [
            *ELECTED,
            say(3, "vote", term=2, vote=3),
            *message("MsgVote", 3, 1, term=2),
            *append(1, A, 1),
            say(1, "vote", term=2, vote=3),
        ],
        message("MsgVoteResp", 1, 3, term=2)[:1],
    ),
    "an entry that a deposed leader writes": (
        "log_matching",
        [*ELECTED, *elect(2, 2, 3), say(1, "term", term=2), *append(1, {"term": 2, "data": "a"}, 1)],
        append(1, {"term": 2, "data": "b"}, 2),
    ),
}
"""Traces that end with a wrong step, and the later facts that confirm it."""
