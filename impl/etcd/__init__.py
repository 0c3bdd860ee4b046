"""A member of an etcd cluster: the store (impl/store) behind consensus (impl/raft).

A member is a step machine without clock, network or threads. The caller reports events, lets the member take one step at a
time, and delivers its messages.

>>> from kubeproof.impl.etcd.member import Disk, Member, MemberOptions
>>> from kubeproof.impl.etcd.requests import Member as ClusterMember
>>> from kubeproof.impl.store.requests import PutRequest
>>> def start(disk):
...     return Member(1, MemberOptions(), disk, draw_election_timeout=lambda ticks: ticks)
>>> def elect(member):
...     member.settle(now_ms=0)  # a member campaigns only when it has applied all changes of the membership
...     member.node.campaign()
...     member.settle(now_ms=0)

>>> member = start(Disk())
>>> member.bootstrap([ClusterMember(1, "a", ("http://a:2380",))])
>>> elect(member)
>>> member.ask(PutRequest(b"a", b"1"), now_ms=0)
1
>>> member.settle(now_ms=0)
>>> member.take_answers()
[Answer(id=1, answer=PutResponse(header=ResponseHeader(revision=2), prev_kv=None))]

>>> again = start(member.disk())  # after a crash
>>> elect(again)
>>> again.server.kv.store.range(b"a", None).kvs
[KeyValue(key=b'a', create_revision=2, mod_revision=2, version=1, value=b'1', lease=0)]

`ask` returns an id. `take_answers` returns the response with this id once the entry is applied, the read is confirmed, or the
request has timed out. `step` performs the next operation, with at most one sync point; `take_messages` returns the messages to
send. `export` and `restore` turn a member into an immutable, canonical value and back. The server reaches Raft through an
interface (`Consensus`), so a log without Raft can take its place.

`Member.disk()` is the synced data, and the only data that a restarted member has.

- A Ready is written to the log and synced; then its messages are sent; then its entries are applied one by one. So an
  acknowledged entry is in the logs of a quorum.
- The backend commits when a batch is full, at every tick (etcd: every 100 ms), before the log is cut, before a snapshot is sent
  and when it is defragmented. Each batch includes the index of its last entry (`consistent_index`). A restarted member lets
  Raft continue behind this index, so every entry is applied once.
- Raft starts with the membership stored in the backend, which belongs to the same index.
- The log is cut after every 10,000 applied entries. A follower that needs older ones receives the leader's whole backend. It is
  saved as a file before Raft gets the snapshot, then marked in the log, and then replaces the follower's backend. After a
  crash in between, the restarted member finds the mark and the file, and continues.

A real member serves clients only after it has published its name through consensus (etcd's ReadyNotify). Here the caller must
do the same: call `server.publish` after each start, and call `ask` only after its response. Otherwise a cluster of one may
answer a read before it knows which entries were committed before the restart, because Raft confirms the reads of a single voter
immediately (raft#105).

Clients are served as follows:

- For a linearizable read the member requests a read index, waits until this index is applied, and reads its own store. Reads
  that arrive in the meantime share the next read index. The request is repeated with a new id after 500 ms, and after the first
  entry of a term. A new leader ends it with ErrLeaderChanged.
- A proposal waits for a leader. After 5 s and two election timeouts the client gets ErrTimeout, or ErrTimeoutDueToLeaderFail if
  a leader was elected meanwhile. The proposal may still be applied later. With more than 5,000 committed entries to apply, new
  proposals get ErrTooManyRequests.
- Only the leader answers KeepAlive, TimeToLive and MemberPromote. Other members forward them, and wait for the next leader if
  there is none.
- A learner answers serializable ranges and Status.

Changes of the membership are rejected with these errors:

- MemberAdd: before consensus ErrMemberBadURLs, ErrMemberNotEnoughStarted, ErrUnhealthy; when it is applied ErrMemberExist,
  ErrPeerURLExist, ErrTooManyLearners.
- MemberRemove: before consensus ErrMemberNotEnoughStarted, ErrUnhealthy; when it is applied ErrMemberNotFound.
- MemberUpdate: before consensus ErrMemberBadURLs; when it is applied ErrMemberNotFound, ErrPeerURLExist.
- MemberPromote: before consensus ErrMemberLearnerNotReady (below 90 % of the leader's log), ErrMemberNotFound,
  ErrMemberNotEnoughStarted; when it is applied ErrMemberNotLearner.
- MoveLeader: before consensus ErrNotLeader, ErrBadLeaderTransferee.

The id of a removed member cannot be used again (ErrIDRemoved). A change that is rejected when it is applied changes Raft's
membership on no member.

A test sends requests about members, alarms and leadership to a running etcd and to `impl/etcd`: 3.4.23 (with
`updated_learner_forgotten`), 3.5.33, 3.6.14 and 3.7.4 reject the same ones, for the same reasons.

The backend's file grows as records are written, and shrinks when it is defragmented. If it lacks space for a put, a transaction
or a grant, the client gets ErrNoSpace, and the member raises the NOSPACE alarm through consensus. From then on all members
reject requests that need space, until the alarm is disarmed. A request proposed before the alarm is still applied, but its
client gets ErrNoSpace, as other members may have space for it (etcd#16659).

The files, in reading order:

- requests.py, errors.py: request and response types for clients and administrators, named as in etcd's rpc.proto.
- encoding.py: entries as bytes: each value has one encoding, and anything else is rejected.
- member.py: Raft, the server and the disk as one machine: the phases of a Ready, crash, restart.
- wal.py, state.py: synced data; the whole state as one value.
- server.py, asking.py, waits.py: the server, the first step of each request, and pending requests.
- consensus.py, proposals.py, reads.py: the interface to consensus: proposals, and read indexes for linearizable reads.
- applier.py, alarms.py: applying an entry; alarms and the space quota.
- membership.py, configure.py: members and learners, and the checks before and during a change.
- leases.py: which member may revoke and renew leases.
- maintenance.py, hashes.py, backup.py: status, defragmentation, hashes, backups.
- sole_member.py: a cluster of one member without a log, on which recorded responses are replayed.
- bugs.py: documented bugs as switches.

A member differs from etcd's in this:

- Entries and snapshots have other encodings.
- The v2 store, authentication, downgrades, the cluster version and corruption checks are omitted. The CORRUPT alarm can only be
  raised by hand.
- A restarted member applies the log from the backend's index on. etcd applies it from the last snapshot of its v2 store on.
- The size of the backend is a model (alarms.py): keys, values and 256 bytes for each record. After a restart the file has no
  free pages.
- The member that raises NOSPACE answers ErrNoSpace immediately, not when the alarm is applied.
- Without a leader a change of the membership is rejected immediately (ErrProposalDropped); in etcd it waits.
- Clients get ErrTimeout where etcd answers ErrTimeoutDueToConnectionLost.
"""
