"""Words the state of the specification `raft`, for the message about a rejected event."""

from kubeproof.conformance.validation.events import Wording

WORDING = Wording(
    values={
        "current": "node {0} is in term {1}",
        "not current": "node {0} is not in term {1}",
        "leader": "node {0} is already the leader of term {1}",
        "not leader": "node {0} is not the leader of term {1}",
        "voted": "node {0} has voted for node {2} in term {1}",
        "not voted": "node {0} has not voted for node {2} in term {1}",
        "not vote_requested": "node {0} has not requested votes in term {1} with entry {2} of term {3} as its last",
        "not vote_granted": "node {0} has not sent its vote to node {2} in term {1}",
        "not acked": "node {0} has not acknowledged entry {2} in term {1}",
        "log": "node {0} has entry {1} of term {2}",
        "not log": "node {0} has no entry {1} of term {2}",
        "log_reaches": "the log of node {0} reaches entry {1}",
        "not log_reaches": "the log of node {0} ends before entry {1}",
        "committed": "node {0} has committed entry {1}",
        "not committed": "node {0} has not committed entry {1}",
        "not append_sent": "no leader has sent {0}",
        "not heartbeat_sent": "no leader has sent {0}",
        "not snapshot_sent": "no leader has sent {0}",
        "append_term": "the message is of term {value}",
        "heartbeat_term": "the message is of term {value}",
        "snapshot_term": "the message is of term {value}",
        "append_commit": "the message has the commit index {value}",
        "heartbeat_commit": "the message has the commit index {value}",
        "append_last": "the message ends at entry {value}",
        "heartbeat_to": "the message is for node {value}",
    },
    guards={
        "entry_of_own_term": "that entry is of term {u}, and node {n} leads term {t}",
        "newer_term": "it was already in term {t}",
        "up_to_date": "the log of node {c} ends at entry {i} of term {u}, and its own at entry {j} of term {v}",
    },
)
