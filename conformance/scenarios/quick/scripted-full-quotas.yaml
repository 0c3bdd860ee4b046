# Objects are created and changed beyond ResourceQuotas of each scope and resource, or before their usage is known.
system: scripted
options: {script: full-quotas}
expected: holds
distinct:
  - {size: {}, states: 19, since: 1.34}
