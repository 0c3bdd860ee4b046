"""What a Run of another library may do although etcd's does not, and what no Raft may do."""

from pathlib import Path
from typing import Any

import pytest

import kubeproof
from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from tests.conformance.systems.raft.facts.samples import text
from tests.conformance.systems.raft.trace.samples import BAD
from tests.recorded import TESTDATA

Event = dict[str, Any]
HEADER = {"kubeproof": "run", "version": 1, "system": "raft"}
OTHERS = TESTDATA / "other-rafts"


def do(actor: int, action: str, args: object = None, **state: object) -> Event:
    return {"action": action, "actor": str(actor)} | ({"state": state} if state else {}) | ({"args": args} if args else {})


def start(actor: int, last: int = 1, term: int = 1, vote: str = "", args: object = None) -> list[Event]:
    """Every member begins with one uncommitted entry, as in hashicorp/raft."""
    members = do(actor, "apply_conf_change", {"voters": ["1", "2", "3"], "voters_outgoing": []})
    return [
        do(actor, "start", args, commit=0, last_index=last),
        members,
        do(actor, "become_follower", term=term, vote=vote, commit=0),
    ]


def message(kind: str, sender: int, to: int, term: int = 5, **fields: object) -> list[Event]:
    body = {"type": kind, "from": str(sender), "to": str(to), "term": term, **fields}
    return [do(sender, "send") | {"message": body}, do(to, "receive") | {"message": body}]


def append(to: int, index: int, count: int = 1, commit: int = 0) -> list[Event]:
    entries = [{"term": 5, "payload": "aa"}] * count
    return message("MsgApp", 1, to, index=index, log_term=5 if index > 1 else 1, entries=entries, commit=commit)


def propose(index: int) -> Event:
    return do(1, "replicate", {"index": index, "payload": "aa"})


def apply(actor: int, index: int) -> Event:
    return do(actor, "apply", {"index": index, "term": 5})


CAMPAIGN = [*start(1), *start(2), *start(3), do(1, "become_candidate", term=5)]
ELECTED = [*CAMPAIGN, *message("MsgVote", 1, 2, index=1, log_term=1), *message("MsgVoteResp", 2, 1), do(1, "become_leader")]
SENT = [*ELECTED, propose(2), *append(2, 1)]
COMMITTED = [*SENT, *message("MsgAppResp", 2, 1, index=2), do(1, "commit", commit=2), apply(1, 2)]
TOLD = [*COMMITTED, *append(2, 2, count=0, commit=2), apply(2, 2)]

FREEDOMS = {
    "no messages to itself, a bootstrap entry, a jumping term and no ready": COMMITTED,
    "an append below the commit index": [*TOLD, propose(3), *append(2, 1, count=2), *message("MsgAppResp", 2, 1, index=3)],
    "an append that is ignored": [*SENT, do(2, "become_candidate", term=6), *message("MsgVote", 2, 3, 6, index=1, log_term=1)],
    "an append that is taken late": [*SENT, do(2, "ready", last_index=1), *message("MsgAppResp", 2, 1, index=2)],
    "a commit index in a vote": [*COMMITTED, *message("MsgVoteResp", 1, 2, reject=True, commit=2), apply(2, 2)],
    "a membership that counts from its append": [
        *COMMITTED,
        do(1, "change_conf", {"changes": [{"type": "ConfChangeRemoveNode", "node": "3"}]}),
        *message("MsgApp", 1, 2, index=2, log_term=5, entry_count=1),
        *message("MsgAppResp", 2, 1, index=3),
        do(1, "commit", commit=3),
        do(1, "apply_conf_change", {"voters": ["1", "2"]}),
        do(1, "change_conf", {"changes": [{"type": "ConfChangeRemoveNode", "node": "2"}]}),
        do(1, "commit", commit=4),
    ],
    "a thread of a deposed leader": [*COMMITTED, do(1, "become_follower", term=6), *append(3, 1)],
    "a leader that an append deposes": [
        *COMMITTED,
        do(2, "become_candidate", term=6),
        *message("MsgVote", 2, 3, 6, index=2, log_term=5),
        *message("MsgVoteResp", 3, 2, 6),
        do(2, "become_leader"),
        do(2, "replicate"),
        *message("MsgApp", 2, 1, 6, index=2, log_term=5, entry_count=1),
        do(1, "become_follower", term=6, last_index=2),
        *message("MsgAppResp", 1, 2, 6, index=3),
    ],
    "a leader that goes on after a restart": [*COMMITTED, *start(1, 2, 5, "1"), do(1, "become_leader"), propose(3)],
    "a restart without an entry that was not acknowledged": [*SENT, *start(2, 1, 5, "1")],
}
BUGS = {
    "a leader without votes": ("election_quorum", [*CAMPAIGN, do(1, "become_leader")]),
    "a commit without an acknowledgement": ("commit_quorum", [*SENT, do(1, "commit", commit=2)]),
    "a commit that nobody has told": ("commit_quorum", [*COMMITTED, do(2, "ready", commit=2)]),
    "an acknowledgement of nothing": ("log_matching", [*SENT, *message("MsgAppResp", 2, 1, index=3)[:1]]),
    "a lost vote": ("durable_state", [*COMMITTED, *start(2, 2, 5)]),
    "a lost entry": ("durable_state", [*COMMITTED, start(2, 1)[0]]),
    "a lost entry that the leader has counted": ("durable_state", [*COMMITTED, start(1, 1)[0]]),
    "a replay into a kept state": ("state_machine_safety", [*TOLD, *start(2, 2, 5, "1", {"applied": 2}), apply(2, 2)]),
    "a follower that sends entries": ("leader_only", [*ELECTED, message("MsgHeartbeat", 2, 3)[0]]),
    "a term from nowhere": ("monotone_term", [*ELECTED, do(3, "ready", term=9)]),
    "a member from nowhere": ("config_change", [*TOLD, do(2, "apply_conf_change", {"voters": ["1", "2"]})]),
}


def written(folder: Path, events: list[Event], **options: object) -> Path:
    (folder / "run").write_bytes(text([HEADER | {"options": options}, *events]))
    return folder / "run"


@pytest.mark.parametrize("events", FREEDOMS.values(), ids=FREEDOMS)
def test_what_the_paper_allows_holds(tmp_path: Path, events: list[Event]) -> None:
    assert kubeproof.check(written(tmp_path, events)).verdict == "holds"


@pytest.mark.parametrize(("broken", "events"), BUGS.values(), ids=BUGS)
def test_a_bug_is_found_at_its_event(tmp_path: Path, broken: str, events: list[Event]) -> None:
    result = check_file(str(written(tmp_path, events)), None, Limits())
    assert (result.property, result.details["line"]) == (broken, 1 + len(events)), result.message


def test_the_rules_can_be_chosen(tmp_path: Path) -> None:
    assert kubeproof.check(written(tmp_path, COMMITTED), rules="etcd").verdict == "invalid"
    assert kubeproof.check(written(tmp_path, COMMITTED, rules="etcd")).verdict == "invalid"
    assert kubeproof.check(written(tmp_path, COMMITTED, rules="etcd"), rules="raft").verdict == "holds"
    assert "options.rules: expected raft or etcd" in kubeproof.check(written(tmp_path, COMMITTED, rules=[])).message
    assert [check_file(str(BAD), None, Limits(), rules=each).details["rules"] for each in (None, "raft")] == ["etcd", "raft"]


def test_recordings_of_other_libraries() -> None:
    rows = [line.split("\t") for line in (OTHERS / "EXPECTED.tsv").read_text().splitlines() if ".gz\t" in line]
    assert rows
    for file, verdict, broken, *_ in rows:
        result = kubeproof.check(OTHERS / file)
        assert (result.verdict, result.property) == (("holds", None) if verdict == "accept" else ("violated", broken)), file
