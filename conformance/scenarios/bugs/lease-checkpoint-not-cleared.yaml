# A lease that has a checkpoint is kept alive, and lives only for the time that remained then.
system: lease
size: {members: 1, terms: 1, ticks: 3, keepalives: 1}
options: {checkpoints: true}
bugs: [checkpoint_is_not_cleared]
expected: violated
property: keepalive_is_honest
distinct:
  - {size: {}, states: 801}
bug:
  effect: a renewed lease gets less time than its client was promised
  reference: "etcd lessor.go, Renew"
  refused_by: {lease: ensure_leadership.checkpoint_is_cleared}
