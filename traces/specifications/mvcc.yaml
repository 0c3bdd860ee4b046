recordings:
  - files: etcd/store.ndjson.gz
    actions: [txn_begin, txn_compare, txn_compare_absent, txn_put_new, txn_put, txn_delete, txn_end, txn_end_unchanged,
      read, read_nothing, tell_revision, compact]
guards:
  txn_begin.next_revision:
    says: A put skips a revision.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 4, set: {resp.header.revision: 5}, end: true}
  txn_compare.mod_revision:
    says: A compare with a former mod revision succeeds.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 8, set: {resp.succeeded: true}, end: true}
  txn_compare.not_deleted:
    says: A compare with the revision of a deletion succeeds.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 10, set: {resp.succeeded: true}, end: true}
  txn_compare_absent.absent:
    says: A compare finds a key absent that exists.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 9, set: {resp.succeeded: true}, end: true}
  txn_put_new.absent:
    says: A put finds no previous value of a key that exists.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 3, unset: [resp.prev_kv], end: true}
  txn_put_new.once_in_transaction:
    says: A transaction creates a key twice.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 12, unset: [err], set: {resp: {header: {revision: 6}, succeeded: true, responses: [{response_put: {}}, {response_put: {}}]}}, end: true}
  txn_put.mod_revision:
    says: A put returns the value before the previous one.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 22, set: {resp.prev_kv: {key: a, create_revision: 2, mod_revision: 2, version: 1, value: "1"}}, end: true}
  txn_put.create_revision:
    says: The previous value of a put has a later create revision.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 22, set: {resp.prev_kv.create_revision: 3}, end: true}
  txn_put.next_version:
    says: The previous value of a put has the version of the new one.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 22, set: {resp.prev_kv.version: 3}, end: true}
  txn_put.once_in_transaction:
    says: A transaction puts a key twice.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 13, unset: [err], set: {resp: {header: {revision: 6}, succeeded: true, responses: [{response_put: {}}, {response_put: {}}]}}, end: true}
  txn_delete.mod_revision:
    says: A deletion returns the value before the last one.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 23, set: {resp.prev_kvs.0: {key: a, create_revision: 2, mod_revision: 3, version: 2, value: "2"}}, end: true}
  txn_delete.not_deleted:
    says: A deleted key is deleted again.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 6, set: {resp.header.revision: 6, resp.deleted: 1}, end: true}
  txn_delete.once_in_transaction:
    says: Both deletions of a transaction count the same key.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 25, set: {resp.responses.1.response_delete_range.deleted: 1}, end: true}
  txn_end.changes_something:
    says: A deletion of nothing gets a revision.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 6, set: {resp.header.revision: 6}, end: true}
  txn_end_unchanged.changes_nothing:
    says: A put gets no revision.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 4, set: {resp.header.revision: 3}, end: true}
  read.not_compacted:
    says: A read of a compacted revision finds its key.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 19, unset: [err], set: {resp: {header: {revision: 5}, count: 1,
          kvs: [{key: a, create_revision: 2, mod_revision: 2, version: 1, value: "1"}]}}, end: true}
  read.not_future:
    says: A read of a future revision finds its key.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 17, unset: [err], set: {resp: {header: {revision: 5}, count: 1,
          kvs: [{key: a, create_revision: 2, mod_revision: 3, version: 2, value: "2"}]}}, end: true}
  read.newest:
    says: A read returns a former value.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 15, set: {resp.kvs.0: {key: a, create_revision: 2, mod_revision: 2, version: 1, value: "1"}}, end: true}
  read.not_deleted:
    says: A read counts a deleted key.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 16, set: {req.count_only: true, resp.count: 1}, end: true}
  read_nothing.not_compacted:
    says: A read of a compacted revision finds nothing.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 19, set: {req.key: b}}
      - {line: 19, unset: [err], set: {resp: {header: {revision: 5}}}, end: true}
  read_nothing.not_future:
    says: A read of a future revision finds nothing.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 17, set: {req.key: b}}
      - {line: 17, unset: [err], set: {resp: {header: {revision: 5}}}, end: true}
  read_nothing.absent:
    says: A read misses a key.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 15, unset: [resp.kvs, resp.count], end: true}
  compact.not_compacted:
    says: A compaction before the last one succeeds.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 20, unset: [err], set: {resp: {header: {revision: 5}}}, end: true}
  compact.not_future:
    says: A compaction of a future revision succeeds.
    file: etcd/store.ndjson.gz
    changes:
      - {line: 21, unset: [err], set: {resp: {header: {revision: 5}}}, end: true}
unseen:
  - names: [compact_remove_deletion]
    because: Only older releases do that, and `check` reports a history that shows it.
  - names: [backend_commit, compact_index, compact_remove, compact_remove_tombstone]
    because: They change only what is on the disk, or which records are left that no read may ask for.
  - names: [restart, replay, "*.log_is_replayed"]
    because: No response says from which revision a member has restarted. What it has lost shows in later steps.
  - names: [txn_begin.one_at_a_time, "*.in_transaction", compact.between_transactions]
    because: A transaction is one request with one response, so no client sees another step within it, or a part of it outside.
  - names: [txn_put.not_deleted]
    because: A tombstone has no create revision, so the guard create_revision rejects the same responses.
