# Two of three nodes become unreachable, and then the last one, too. Then they come back.
system: scripted
options: {script: silent-nodes, delays: true}
expected: holds
distinct:
  - {size: {}, states: 162, since: 1.34}
