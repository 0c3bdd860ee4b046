# Tokens are used when their time is over or their object is deleted. Users act as others, and approve and sign at will.
system: scripted
options: {script: credentials}
expected: holds
distinct:
  - {size: {}, states: 52, since: 1.34}
