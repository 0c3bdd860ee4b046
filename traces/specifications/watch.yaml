recordings:
  - files: etcd/watches.ndjson.gz
    actions: [apply, compact, watch_create, sync, sync_nothing, skip_hidden, send_progress, cancel_compacted,
      receive_events, receive_progress, stream_ends]
guards:
  compact.not_compacted:
    says: A compaction before the last one succeeds.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 15, unset: [err], set: {resp: {header: {revision: 8}}}, end: true}
  compact.not_future:
    says: A compaction of a future revision succeeds.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 16, unset: [err], set: {resp: {header: {revision: 8}}}, end: true}
  sync.not_compacted:
    says: A watch from a compacted revision gets its events.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 17, set: {req.key: c, got.1: {header: {revision: 8}, watch_id: 4,
          events: [{kv: {key: c, create_revision: 7, mod_revision: 7, version: 1, value: "1"}}]}}, end: true}
  sync.not_future:
    says: A watch gets an event before the put is requested.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 12, set: {got.1.events: [{kv: {key: b, create_revision: 4, mod_revision: 4, version: 1, value: "1"}},
          {kv: {key: b, create_revision: 4, mod_revision: 8, version: 2, value: "2"}}]}}
      - {line: 13, unset: [got], end: true}
  sync_nothing.not_compacted:
    says: A watch from a compacted revision is not canceled, and gets the next event.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 18, set: {req.start_revision: 3}}
      - {line: 19, end: true}
  sync_nothing.has_no_events:
    says: A watch from a past revision gets only new events.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 12, unset: [got.1]}
      - {line: 13, end: true}
  skip_hidden.forward:
    says: A watch gets its last event again.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 11, set: {got: [{header: {revision: 7},
          events: [{kv: {key: a, create_revision: 6, mod_revision: 6, version: 1, value: "3"}}]}]}, end: true}
  skip_hidden.hidden:
    says: A watch without deletions misses its first put.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 10, unset: [got.1.events.0], end: true}
  cancel_compacted.compacted:
    says: A watch from the compact revision is canceled.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 17, set: {req.start_revision: 4}, end: true}
  receive_events.in_order:
    says: An event is lost, and the next one arrives.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 3, unset: [got]}
      - {line: 4, end: true}
  receive_progress.in_order:
    says: A progress notification arrives before an earlier event.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 4, unset: [got]}
      - {line: 6, end: true}
  receive_progress.is_progress:
    says: A progress notification has a revision that the store has not reached.
    file: etcd/watches.ndjson.gz
    changes:
      - {line: 6, set: {got.0.header.revision: 5}, end: true}
unseen:
  - names: [compact_remove_deletion, send_progress_at_once]
    because: Only older releases do that, and `check` reports a history that shows it.
  - names: [stall, make_room, retry_victim, "*.has_room", restore_snapshot, sync_future]
    because: A client sees that its events come late and together, but not whether a full channel or a snapshot is the cause.
  - names: [compact_remove, restart]
    because: No client sees which records are left, or the revision from which a member restarts. It sees only its stream end.
  - names: ["*.unsynced", send_progress.synced, sync_nothing.is_behind]
    because: No response says in which group a watcher is. What it misses in the wrong one is rejected by has_no_events or in_order.
  - names: ["*.new_place", "*.behind_revision", receive_events.last_revision]
    because: They only define a parameter, such as a position or the next revision, which no recording has.
  - names: [sync.has_events, receive_events.has_events]
    because: The events of a response are compared with those that were sent, which rejects the same responses.
  - names: [apply.next_revision]
    because: A watch shows only some revisions. That they follow each other is checked by txn_begin of mvcc.
  - names: [watch_create.not_watching, stream_ends.not_canceled]
    because: They are about the client. No request says which earlier watch it resumes, so each is a watcher of its own.
