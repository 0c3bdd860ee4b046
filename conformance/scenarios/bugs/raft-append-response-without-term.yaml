# The response to an old write names the entry that the log has now, while the storage has another one: an entry that was
# overwritten, and returns from the leader that had it first.
system: raft
size: {members: 4, learners: 1, terms: 3, proposals: 1, drops: 2, slow_writes: 1, slow_answers: 1, candidates: 1, messages: 3}
options: {elected: true, comeback: true}
bugs: [append_response_without_term]
expected: violated
property: state_machine_safety
distinct:
  - {size: {}, states: 547366}
bug:
  effect: members disagree on a committed entry
  refused_by: {membership: last}
