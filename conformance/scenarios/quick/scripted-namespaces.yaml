# A namespace is deleted, in which a pod takes time to end and a finalizer holds a Secret. Another namespace stays.
# If the deletion of the pod fails, a real release deletes the Secret first.
system: scripted
options: {script: namespaces, errors: true}
expected: holds
distinct:
  - {size: {}, states: 371, since: 1.34}
