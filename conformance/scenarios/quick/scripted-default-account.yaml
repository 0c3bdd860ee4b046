# A Secret is observed before its account, another one has no account, and the default account is deleted.
system: scripted
options: {script: default-account, crashes: true}
expected: holds
refines: [accounts]
distinct:
  - {size: {}, states: 45, since: 1.34}
