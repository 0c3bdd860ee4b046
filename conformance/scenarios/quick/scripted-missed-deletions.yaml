# A node, a pod, a claim and a volume are deleted, perhaps while a watch is broken. Then pods come that depend on them.
system: scripted
options: {script: missed-deletions, breaks: true}
expected: holds
distinct:
  - {size: {}, states: 178}
