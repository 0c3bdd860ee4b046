# Two candidates that observed the lease expire both get it.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1}
options: {restart: true}
bugs: [update_without_resource_version]
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 1077}
bug:
  effect: two candidates act as leader
  refused_by: {election: lease_update.resource_version}
