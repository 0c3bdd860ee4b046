# Nodes are not ready, whose instances run, are shut down, are new, or are deleted. One of the last is replaced.
system: scripted
options: {script: instances, races: true, delays: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 241, since: 1.34}
