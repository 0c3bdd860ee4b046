# Pods of several sizes fill two nodes. Some is left of each resource, but not enough, until a pod is removed.
system: scripted
options: {script: resources, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 222, since: 1.34}
