# Both pods of one zone are terminating, and the other zone has one. Only the former zone may get the next pod.
system: scripted
options: {script: spread-replacement}
expected: holds
distinct:
  - {size: {}, states: 5, since: 1.34}
