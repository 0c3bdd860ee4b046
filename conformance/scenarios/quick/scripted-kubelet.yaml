# A kubelet gets more pods than its node has capacity for, and terminates pods that are slow to stop or are replaced.
system: scripted
options: {script: kubelet, races: true, delays: true, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 154, since: 1.34}
