# Nodes join and leave a cluster that has four ranges of pod addresses.
system: scripted
options: {script: ranges, races: true, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 206, since: 1.34}
