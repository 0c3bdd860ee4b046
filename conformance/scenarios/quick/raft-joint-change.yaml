# A learner replaces a voter in a joint change, during which members that apply late campaign or are asked to lead.
system: raft
size: {members: 3, learners: 1, terms: 2, changes: 1, transfers: 1, slow_applies: 2, candidates: 1, messages: 2}
options: {elected: true, replace: true}
expected: holds
refines: [membership]
distinct:
  - {size: {}, states: 4752}
