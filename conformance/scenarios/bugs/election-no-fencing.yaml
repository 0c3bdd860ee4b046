# A paused leader resumes and writes after another one has taken over.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, pauses: 1, writes: 5}
options: {resource: true}
expected: violated
property: no_write_of_a_former_leader
distinct:
  - {size: {}, states: 19241}
bug:
  effect: a write of a former leader is accepted
  reference: "client-go leaderelection.go, package doc"
  control: {fencing: true}
  refused_by: {election: resource_write.token_is_not_older}
