# With asynchronous storage writes MsgVote is sent before term, vote and log are written. The candidate crashes and campaigns
# again; the request from before the crash elects it with a log that it no longer has.
system: raft
size: {members: 3, terms: 3, proposals: 1, crashes: 1, slow_writes: 1, candidates: 1, fragile: 1, messages: 3}
options: {elected: true}
expected: violated
property: leader_completeness
distinct:
  - {size: {}, states: 42254}
bug:
  effect: a leader lacks a committed entry
  reference: etcd-io/raft v3.7.0, AsyncStorageWrites
  control: {vote_request_after_write: true}
  refused_by: {membership: request_votes.written}
