# Pods of random sizes race for a ResourceQuota with random limits and scopes, whose namespace may be deleted.
system: worlds
size: {worlds: 25}
options: {family: quotas}
expected: holds
distinct:
  - {size: {worlds: 25}, states: 26, since: 1.34}
