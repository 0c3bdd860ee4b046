# Run returns when the lease is lost; an elector that does not call it again never becomes leader again.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1}
options: {recovery: true}
expected: violated
property: leader_again
distinct:
  - {size: {}, states: 357}
bug:
  effect: no candidate can ever become leader again
  reference: "client-go leaderelection.go, Run"
  control: {restart: true}
