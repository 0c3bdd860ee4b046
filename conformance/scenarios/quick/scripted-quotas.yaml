# Pods of several sizes compete for a ResourceQuota, while its controller recounts.
system: scripted
options: {script: quotas, races: true, delays: true}
expected: holds
distinct:
  - {size: {}, states: 437, since: 1.34}
