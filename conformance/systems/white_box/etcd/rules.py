"""The ids and descriptions of the rules that the randomized tests of etcd check after each step.

The checks themselves are in the other modules of this folder, and each driver lists the rules that it covers. The last group
are not guarantees but situations that some execution must reach, so that a pass is not vacuous.
"""

from kubeproof.conformance.systems.white_box.monitor import Rule

NO_PANIC = Rule("no_panic", "No member panics, and each can start from its disk at any moment.")
STATE = Rule(
    "state_follows_from_the_log",
    "Keys, history, leases, members and alarms are the result of the entries up to the applied index, also after a crash.",
)
LOG = Rule("one_committed_log", "All members commit the same entries, and each request at most once, as it was sent.")
DURABLE = Rule("sent_is_durable", "A crash loses no term, vote or entry that a member has revealed in a message or applied.")
COUNTED = Rule("leaders_count_what_is_acknowledged", "A leader counts only entries that a member has acknowledged in its term.")
SNAPSHOTS = Rule("snapshots_are_whole", "A snapshot has the state, the term and the membership of its index.")
VOTERS = Rule("raft_counts_the_members", "Consensus counts the voters and learners that the applied entries leave.")
RESPONSES = Rule("responses_follow_from_the_log", "A write gets the result of its entry, and a rejected one is never committed.")
READS = Rule("reads_are_linearizable", "A read is served from a state that has all entries committed before it was sent.")
LEASES = Rule("leases_last", "No present or future leader lets a lease expire before the time that its holder was promised.")
PRIMARY = Rule(
    "only_leaders_expire_leases", "Only a leader that has applied an entry of its term keeps expiry times and acts on them."
)
QUORUM = Rule("changes_keep_a_quorum", "A membership change is proposed only if a quorum of started, connected voters remains.")
ROLES = Rule(
    "members_keep_to_their_role", "A learner serves no linearizable request and gets no leadership. A removed member stops."
)
QUOTA = Rule("quota_is_kept", "A write that exceeds the quota fails, and raises the alarm NOSPACE.")
ROOM = Rule(
    "only_growth_needs_space", "A request that adds nothing, such as a read or a deletion, never fails for lack of space."
)
HASHES = Rule("hashes_show_corruption", "Members have the same hash exactly if they have the same records.")
BACKUPS = Rule(
    "backups_restore", "A restore has all applied writes and only the new members. A bump hides all earlier revisions."
)
KEYS = Rule("keys_are_as_written", "A range has the keys that were put and not deleted, each until its lease expires.")
COMPARES = Rule("compares_choose_the_branch", "A transaction succeeds exactly if all its compares hold for the state before it.")

MANY_KEYS = Rule("many_keys", "The store has more keys than two chunks of its index can hold.")
A_REJECTED_CHANGE = Rule("a_rejected_change", "A committed membership change is rejected when it is applied.")
A_PROMOTION = Rule("a_promotion", "A learner becomes a voter.")
AN_EXPIRY = Rule("an_expiry", "A lease expires.")
A_CHECKPOINT = Rule("a_checkpoint", "A lease gets a checkpoint.")
A_REFUSED_WRITE = Rule("a_refused_write", "An alarm refuses a committed write.")
A_FULL_BACKEND = Rule("a_full_backend", "A request that adds nothing succeeds while the backend is beyond its quota.")
A_LATE_READ_INDEX = Rule("a_late_read_index", "An outdated read index arrives while a later read waits.")
A_WAITING_SNAPSHOT = Rule("a_waiting_snapshot", "The log of a member begins after a snapshot that its backend does not have yet.")
