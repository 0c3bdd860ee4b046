# A node controller that reads a Lease again before it declares a node unreachable refines the specification. The release does not.
system: scripted
options: {script: late-heartbeats, delays: true, crashes: true, fixed: true}
expected: holds
refines: [nodes]
distinct:
  - {size: {}, states: 126, since: 1.34}
