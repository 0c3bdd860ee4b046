# A namespace is deleted, in which a pod takes time to end and a finalizer holds a Secret. Another namespace stays.
# If the deletion of the pod fails, a real release deletes the Secret first.
system: scripted
options: {script: namespaces, errors: true}
expected: holds
distinct:
  - {size: {}, states: 191, release: 1.34}
  - {size: {}, states: 191, release: 1.36}
  - {size: {}, states: 191, release: 1.37}
  - {size: {}, states: 133, release: mixed}
