# A Job's cache lags behind that of its pods, and it starts a surplus pod. Kubernetes 1.36 waits for its own writes.
system: scripted
options: {script: stale-job}
expected: holds
distinct:
  - {size: {}, states: 20, release: 1.34}
  - {size: {}, states: 16, since: 1.36}
