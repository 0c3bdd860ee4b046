# A ResourceQuota is used up, and then lowered. Objects of each kind are still changed, deleted and released.
system: scripted
options: {script: spent-quotas}
expected: holds
distinct:
  - {size: {}, states: 94, since: 1.34}
