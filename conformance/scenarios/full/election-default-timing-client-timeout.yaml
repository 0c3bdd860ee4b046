# client-go's default timing, and the client timeout of the control plane's components: a renewal with a slow response makes two leaders.
system: election
size: {lease_duration: 15, renew_deadline: 10, retry_period: 2, request_timeout: 5, failures: 1}
options: {latency: true}
expected: violated
property: one_guarded_leader
distinct:
  - {size: {}, states: 1017735}
