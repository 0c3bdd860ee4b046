# A lease is kept alive while a checkpoint of it is in flight, and lives only for the time that remained then.
system: lease
size: {members: 1, terms: 1, ticks: 3, keepalives: 1}
options: {checkpoints: true}
bugs: [checkpointed_while_renewed]
expected: violated
property: keepalive_is_honest
distinct:
  - {size: {}, states: 1194}
bug:
  effect: a renewed lease gets less time than its client was promised
  reference: "found here"
  refused_by: {lease: renew.no_checkpoint_meanwhile}
