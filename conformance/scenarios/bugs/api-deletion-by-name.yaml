# A deletion hits the successor of the object that was meant.
system: control-plane
options: {cluster: created-again}
bugs: [uid_of_deletion_ignored]
expected: violated
property: deletes_what_was_meant
distinct:
  - {size: {}, states: 9, release: 1.36}
bug:
  effect: a deletion removes a newer object of the same name
  refused_by: {api: delete.uid_precondition}
