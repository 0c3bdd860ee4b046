# A namespace is deleted, in which a pod takes time to end and a finalizer holds a Secret. Another namespace stays.
system: scripted
options: {script: namespaces, errors: true}
expected: holds
distinct:
  - {size: {}, states: 133}
