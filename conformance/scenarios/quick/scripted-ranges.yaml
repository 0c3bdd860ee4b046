# Nodes join and leave a cluster that has four ranges of pod addresses.
system: scripted
options: {script: ranges, races: true, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 206, release: 1.34}
  - {size: {}, states: 206, release: 1.36}
  - {size: {}, states: 206, release: 1.37}
  - {size: {}, states: 206, release: mixed}
