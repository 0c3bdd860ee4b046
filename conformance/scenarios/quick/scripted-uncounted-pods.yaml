# Pods end while their finalizers cannot be removed, and just miss rules of a policy. A suspension outlasts a deadline.
system: scripted
options: {script: uncounted-pods}
expected: holds
distinct:
  - {size: {}, states: 120, release: 1.34}
  - {size: {}, states: 125, since: 1.36}
