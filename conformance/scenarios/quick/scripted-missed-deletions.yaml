# A node, pods, a claim and a volume are deleted while the watches are broken. Then pods come that depend on them.
system: scripted
options: {script: missed-deletions}
expected: holds
distinct:
  - {size: {}, states: 33, since: 1.34}
