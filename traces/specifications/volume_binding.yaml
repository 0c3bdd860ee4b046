recordings:
  - files: audit/volumes.log.gz
    actions: [observe, reserve, complete, unreserve, release]
    environment: [delete]
guards:
  reserve.is_free:
    says: The binder gives a claim a volume that is reserved for an earlier claim of the same name.
    file: audit/volumes.log.gz
    changes:
      - {line: 11, replace: {'"name":"a"': '"name":"b"'}}
      - {lines: [12, 13], drop: true}
      - {line: 14, replace: {'"638"': '"636"'}, end: true}
  reserve.satisfies:
    says: A claim of 1Gi gets a volume of 512Mi.
    file: audit/volumes.log.gz
    changes:
      - {line: 6, end: true}
      - {replace: {2Gi: 512Mi}}
  complete.is_reserved:
    says: A claim is bound to a volume that does not name it.
    file: audit/volumes.log.gz
    changes:
      - {lines: [6, 7], drop: true}
      - {line: 8, end: true}
  unreserve.is_reserved:
    says: The binder frees a volume that is released, and may have a user's data.
    file: audit/volumes.log.gz
    changes:
      - {line: 11, set: {responseObject.status.phase: Released}}
      - {line: 12, end: true}
  unreserve.has_another_volume:
    says: The binder frees the volume of a claim that has no other.
    file: audit/volumes.log.gz
    changes:
      - {lines: [6, 9], drop: true}
      - {line: 12, end: true}
  release.claim_is_gone:
    says: The volume of an existing claim is released.
    file: audit/volumes.log.gz
    changes:
      - {lines: [18, 19], drop: true}
unseen:
  - names: [reserve.compare_and_swap]
    because: A write that names another version does not show what its sender has read, so `is_free` rejects it, too.
  - names: [release.is_reserved]
    because: A log says which claim a release is about only by the reservation itself.
  - names: [complete.is_unbound]
    because: A claim has one field for its volume. To replace that is no step, even without the guard.
  - names: [release_provisioned, "release_provisioned.*"]
    because: It is not recorded. A test of the hypothesis `provisioned_volumes_win` reproduces it on the real controller.
