# tools/etcd_runs.py has recorded etcd 3.6.14 and its etcdutl, with a bump of a billion. The informer is that script.
# The same run without a bump, and with one that is too small by one, is rejected: tests/conformance/systems/etcd/restores.
recordings:
  - files: etcd/restore.ndjson.gz
    actions: [write, compact, save, restore, list_all, watch_from, refuse_compacted, deliver, stream_ends]
guards:
  write.next_revision:
    says: A write skips a revision.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 40, set: {args.resp.header.revision: 1000000006}, end: true}
  compact.not_compacted:
    says: After the restore, a compaction at the revision of the backup succeeds.
    file: etcd/restore.ndjson.gz
    changes:
      - {lines: [13, 14], copy_after: 36, end: true}
  compact.not_future:
    says: A compaction of a future revision succeeds.
    file: etcd/restore.ndjson.gz
    changes:
      - {lines: [13, 14], copy_after: 36, replace: {'"req":{"revision":3}': '"req":{"revision":2000000000}'}, end: true}
  restore.bump_exceeds_lost:
    says: The first write after the restore gets the revision of a lost one.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 31, set: {args.resp.header.revision: 4}, end: true}
  watch_from.has_list:
    says: An informer watches before its first list.
    file: etcd/restore.ndjson.gz
    changes:
      - {lines: [3, 4], drop: true}
  watch_from.behind_position:
    says: An informer watches from the revision of its list, and not from the next one.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 37, set: {args.req.create_request.start_revision: 1000000004}}
  watch_from.not_compacted:
    says: A watch from a lost revision is not canceled, and gets the first write after the restore.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 41, move_after: 33, replace: {"1000000005": "1000000004"}, end: true}
  refuse_compacted.behind_position:
    says: An informer resumes before the last revision that it knows, and is told to list again.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 32, set: {args.req.create_request.start_revision: 5}}
  refuse_compacted.compacted:
    says: A watch that follows a list of the restored store is canceled as compacted.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 34, copy_after: 38, end: true}
  deliver.watching:
    says: A canceled watch gets the first write after the restore.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 41, move_after: 34, replace: {"1000000005": "1000000004"}, end: true}
  deliver.new:
    says: An event arrives twice.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 41, copy_after: 41}
  deliver.not_future:
    says: A progress notification has a revision that the store has not reached.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 41, copy_after: 41, unset: [args.resp.events], set: {args.resp.header.revision: 1000000006}}
  deliver.in_order:
    says: An event is lost, and the next one arrives.
    file: etcd/restore.ndjson.gz
    changes:
      - {line: 26, unset: [args.resp.events.0]}
unseen:
  - names: [restore_without_bump]
    because: It breaks a hypothesis, so `check` reports a history that has it.
  - names: [refuse_compacted.not_watching]
    because: etcd also cancels a running watch that a compaction overtakes. That counts as a stream that ends, and is refused.
