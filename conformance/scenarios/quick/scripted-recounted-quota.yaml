# A ResourceQuota is recounted from a cache that lacks a new pod. That erases the pod's reservation, and a second one is
# admitted beyond the quota: a hazard of Kubernetes.
system: scripted
options: {script: recounted-quota}
expected: holds
distinct:
  - {size: {}, states: 13, since: 1.34}
