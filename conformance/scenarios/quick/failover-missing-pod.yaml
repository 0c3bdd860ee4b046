# A StatefulSet is scaled down, and up again before its claim is removed. No event requeues it after that.
# The retention policy Retain prevents that.
system: failover
options: {workload: statefulset-claims, fault: none}
forbid: [missing_pod]
expected: violated
property: missing_pod
bug: {control: {when_scaled: Retain}}
distinct:
  - {size: {}, states: 175, release: 1.34}
  - {size: {}, states: 122, since: 1.36}
