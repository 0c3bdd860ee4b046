# Objects are created and changed beyond ResourceQuotas of each scope and resource, or before their usage is known.
system: scripted
options: {script: full-quotas}
expected: holds
distinct:
  - {size: {}, states: 19, release: 1.34}
  - {size: {}, states: 19, release: 1.36}
  - {size: {}, states: 19, release: 1.37}
  - {size: {}, states: 19, release: mixed}
