"""The model with which `kubeproof explore` checks every interleaving of a small Raft cluster. impl/raft itself takes every step.

`model` builds it from the options in `setup`. `member` lists the possible events, and executes them in a `process`; `state` is
what remains between steps. `properties` has the invariants, `recovery` the goals that must stay reachable, and `client` checks
what clients observe. canonical.py, symmetry.py and prepare.py keep the search small. `narration` and `record` turn a
counterexample into sentences and a trace. The rest of this text is the reference for authors of scenarios.

A member is a node with its storage and the pending work of its application: unfinished work of the append thread and the apply
thread, responses that the node has not received, a Ready that is being written, reads that wait to be applied. The model acts
like an application (ready_loop.py defines the order), and does all work immediately unless a scenario makes a member slow; then
each piece of work is an event. A crash leaves only the storage, and is one step together with the restart that follows. A
member that has panicked or stopped permanently receives messages and does nothing.

The client exists if the scenario has reads or sets `client`. In the same step, members report to it the entries that they apply
and the reads that they serve. It records the sequence of all entries that were applied anywhere, and for each read the entries
that were applied when it began; a contradiction violates `applied_in_order`, `acknowledged_writes_survive` or
`reads_are_linearizable`.

With `symmetry` only one of several states that differ only in the ids of members is kept. Members are interchangeable if
nothing else distinguishes them: being slow, campaigning, crashing, or being the subject of a membership change. Tests show that
renaming commutes with every local step found, and that searches with and without symmetry agree.

Messages arrive in any order. Everything else is an event, in most cases with a limit in the scenario's `size`:

- `campaign` (`terms`, `candidates`, `comeback`): an election timeout: no member campaigns beyond `terms`, and with `candidates:
  n` only the last n voters do, and with `comeback` member 1.
- `lease_ends` (`check_quorum`): a follower has had no message from its leader for one election timeout; only then it campaigns,
  or votes for another candidate.
- `election_timeout` (`check_quorum`, `transfers`): a leader checks whether a quorum is active, and abandons a transfer.
- `heartbeat` (`heartbeats`, `endless_heartbeats`): a leader sends heartbeats.
- `propose` (`proposals`, `forward_proposals`): a client proposes at a leader, or at followers too; the payload names the member
  that received the request.
- `change_membership` (`changes` and the menu): a leader is requested to make a change, or to leave a joint membership.
- `transfer_leader`, `forget_leader` (`transfers`, `forget_leader`): an administrator requests a leadership transfer; a follower
  forgets its leader.
- `read`, `read_again` (`reads`, `read_retries`): the client requests a linearizable read at a member, or repeats the request.
- `compact`, `report_snapshot` (`compactions`, `report_snapshots`): a leader takes a snapshot of its applied state and removes
  all entries up to it; the transport reports whether a sent snapshot has arrived.
- `write`, `answer`, `apply` (`slow_writes`, `slow_answers`, `slow_applies`): with asynchronous storage writes: the append
  thread writes, its node receives the response, the apply thread applies; the given number of members, the last ones, are slow.
- `written` (`apply_while_writing`): a Ready whose entries are applied already is on disk.
- `restart` (`crashes`, `fragile`): a crash, which loses everything that is not written, and the restart.
- `stop` (`stops`): a leader stops permanently.
- `cut_off`, `reconnect` (`partitions`): messages from a member are lost, messages to it wait.
- `drop`, `duplicate` (`drops`, `lossy`, `duplicates`): the network loses or duplicates a message; with `unaware` it loses all
  messages to member 1 of terms after the first.

The menu of changes: `add`, `add_learner`, `promote`, `demote`, `remove`, `remove_two`, `remove_leader`, `replace` (a joint
change: the last voter is removed, a learner or spare votes instead) with `explicit` (left by a proposal instead of the leader),
and `as_v2` (single changes in the newer form). Of `members` the last `spares` are not members at first, and of the others the
last `learners` do not vote. With `leaving` the first membership is joint, and so many voters are only in its outgoing half. All
arguments are in setup.py.

With `elected` a search begins in a state where member 1 leads term 1 and its first entry is committed everywhere. The
implementation has executed the steps that lead there, and they are in the Run of each counterexample. Bugs are injected only
from that state on. An `opening` continues that history, so that a small search reaches what would be deep in a large one:

- `diverged`: member 1 has appended two entries that no other member has received. The last voter leads term 2, and has committed
  another entry at the index of the first. Member 1 knows nothing of that, and still acts as leader.
- `inherited`: member 1 has appended an entry that only the last voter has received, and no member knows it to be committed.

`election_safety`, `log_matching`, `state_machine_safety` and `leader_completeness` are figure 3 of the paper. `log_matching` is
about members that have written all their entries, and `commit_quorum` about times in which the membership does not change.
`campaigns_by_the_newest_membership` and `one_change_at_a_time` are etcd's rules for changes that take effect when applied
(etcd#7280, thesis section 4.1). These are the guarantees for clients: `applied_in_order`, `acknowledged_writes_survive`,
`reads_are_linearizable`.

Properties that are reachable from every state are checked with `recovery`. That says that a path to the goal exists, not that
it is taken; crashes, partitions and the like are not part of it. The path must also keep within `messages`, so a bound that is
too small can block it.

Every counterexample of a safety property is a Run that `kubeproof check` rejects, and random paths through every feature are
Runs that it accepts. Steps carry labels (message types, votes granted and rejected, roles taken, entries committed, memberships
entered and left), so that a search can report events that never happened.

Notes on the scenarios of bugs:

Not every bug has a scenario. Some are reproduced by a schedule of the simulator but by no search here: applications that start
from an old disk or with other peers, that give a new member an old id, or that do not apply a removal, are not part of the
model; `pre_candidate_keeps_leader` depends on timeouts that are always equal, and a model without time has another way to
recover; `pre_candidate_keeps_votes` needs lost messages and endless heartbeats, and its
search takes minutes; `inflight_bytes_leak` and `uncommitted_size_leak` need limits that the model does not offer; rejected
snapshots, acknowledgements below a pending snapshot, reads that are dropped or forwarded with a term, and commits that are not
checked after a removal are liveness bugs of kinds that `recovery` does not cover.

The model makes these abstractions:

- Time. There are no ticks; their consequences are events that may happen at any moment. So a follower may campaign although its
  leader is active, and durations are not covered. Lease-based reads rely on clocks, and without clocks they are not
  linearizable: `raft-lease-outlives-election` shows only that, which is the reason why they are not the default. (Election
  timeouts are always the shortest.)
- Counters. The time since a follower's last message from its leader is "less than a timeout" or not. Data that cannot influence
  anything under a setup is dropped from local states (canonical.py): the window of appends if it has no limit, the recently
  active members if neither CheckQuorum nor snapshots use them, the size of uncommitted entries. A test compares searches with
  and without this reduction.
- Payloads are the id of the member that received the proposal, so the proposals of two leaders differ, and those of one do not.
- The first membership is in the first snapshot (index 0) of every member, including spares; it is not in the log.
- Storage is durable when it is written. A HardState in which only the commit index has changed is stored too (raft#300 leaves
  that open).
- Snapshots have no contents except their membership, and a leader sends the last one that it took. An application that takes a
  new one for each (as etcd does) avoids some problems.
- Bounds. `messages` is the maximal number of messages in flight; a leader transfer may lead beyond `terms`.
"""

from kubeproof.conformance.systems.raft.model.model import model

__all__ = ["model"]
