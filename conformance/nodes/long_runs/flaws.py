"""The passages in the sources of each library that have its known bugs, by which a checkout is told to have them.

A checkout has no version number that could be trusted. Each passage is one that the fix on the bug's page changes, and it is in
all supported versions that have the bug. A fix elsewhere leaves the passage, and is noticed by reproductions.py.
"""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple


class Passage(NamedTuple):
    """A regular expression for some text of a file, without its comments, and with one space between any two words."""

    file: str
    pattern: str

    def is_in(self, checkout: str) -> bool:
        try:
            text = Path(checkout, self.file).read_text("utf-8", errors="replace")
        except OSError:
            return False
        return re.search(self.pattern, " ".join(re.sub(r"(^|\s)//.*", "", text, flags=re.MULTILINE).split())) is not None


def has_flaw(checkout: str, flaw: Passage, fix: Iterable[Passage]) -> bool:
    """Return whether a checkout has a flaw, and no part of the library's own fix. With one, the flaw is a regression."""
    return flaw.is_in(checkout) and not any(part.is_in(checkout) for part in fix)


# ---- etcd-io/raft

ETCD_REFUSAL = Passage("raft.go", r"Message\{To: m.From, Term: [^,]+, Type: voteRespMsgType[^,]+, Reject: [^,]+\}\)")
ETCD_OLD_LEADER = Passage("raft.go", r"< r.Term: if \(r.checkQuorum \|\| r.preVote\) &&")
ETCD_OLD_CANDIDATE = Passage("raft.go", r"< r.Term: ((?!MsgVote\b).)*? ignored a %s message with lower term")
ETCD_SEND = Passage("raft.go", r"if \S+ == pb.MsgAppResp \|\| \S+ == pb.MsgVoteResp \|\| \S+ == pb.MsgPreVoteResp \{")
ETCD_READ = Passage("raft.go", r"case pb.MsgReadIndex: if r.trk.IsSingleton\(\) \{")
ETCD_READ_FIX = (
    Passage("raft.go", r"func sendMsgReadIndexResponse[^{]*\{ if [^{]*IsSingleton"),
    Passage("raft_test.go", "TestReadOnlyForNewSingleVoterLeader"),
    Passage("CHANGELOG/CHANGELOG-3.8.md", "stale read index at a new single-voter leader"),
)

# ---- hashicorp/raft

HASHICORP_TIMEOUT = Passage("raft.go", r'if hasVote\(r.configurations.latest, r.localID\) \{ r.logger.Warn\("heartbeat timeout')
HASHICORP_STRANGER = Passage("raft.go", r"> 0 && !inConfiguration\(r.configurations.latest, candidateID\) \{")
HASHICORP_NON_VOTER = Passage("raft.go", r"> 0 && !hasVote\(r.configurations.latest, candidateID\) \{")
HASHICORP_ELECTION = Passage("raft.go", r'case <-electionTimer: \S+ r.logger.Warn\("Election timeout[^)]*\) return')
HASHICORP_VERIFIERS = Passage("raft.go", r"range r.leaderState.replState \{ repl.notifyLock.Lock\(\) repl.notify\[v\]")
HASHICORP_VERIFY_QUORUM = Passage("raft.go", r"v.votes = 1 v.quorumSize = r.quorumSize\(\)")
HASHICORP_TRANSFER = Passage("raft.go", r'TimeoutNowRequest\) \{ r.setLeader\("", ""\) r.setState\(Candidate\)')
HASHICORP_KEPT_LOG = Passage("raft.go", r"ok && mlogs.IsMonotonic\(\) \{[^}]*\} \} else if err := r.compactLogs\(req.LastLog")
HASHICORP_PREVIOUS_ENTRY = Passage("raft.go", r"prevLogTerm = lastTerm \} else \{ var prevLog Log if err := r.logs.GetLog")
HASHICORP_SNAPSHOT = Passage("raft.go", r"DecodePeer\(req.Leader\), ServerID\(req.ID\)\) \} var reqConfiguration")

# ---- tikv/raft-rs

TIKV_OLD_LEADER = Passage("src/raft.rs", r"m.term < self.term \{ if \(self.check_quorum \|\| self.pre_vote\) &&")
TIKV_OLD_CANDIDATE = Passage("src/raft.rs", r"m.term < self.term \{((?!MsgRequestVote\b).)*?ignored a message with lower term")
TIKV_READY = Passage("src/raw_node.rs", r"is_persisted_msg = raft.state != StateRole::Leader;")
TIKV_ASSERTION = Passage("src/raft.rs", r"assert_eq!\(last_index, self.raft_log.persisted\)")
TIKV_RESTORE = Passage("src/raft.rs", r"if self.pending_request_snapshot == INVALID_INDEX && self.raft_log.match_term")
TIKV_NEXT_INDEX = Passage("src/tracker/progress.rs", r"if self.next_idx < 1 \{")
TIKV_NEXT_INDEX_FIX = (Passage("harness/tests/integration_cases/test_raft.rs", "test_log_replication_with_reordered_message"),)
TIKV_REQUEST = Passage("src/raft.rs", r"(else|self.term == request_index_term) \{ self.pending_request_snapshot = request_index")
