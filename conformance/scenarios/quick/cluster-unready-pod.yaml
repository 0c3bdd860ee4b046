# The pod of a Deployment fails its readiness probe for a while, and is not replaced.
system: control-plane
options: {cluster: unready-pod}
expected: holds
refines: [availability]
distinct:
  - {size: {}, states: 51, since: 1.34}
