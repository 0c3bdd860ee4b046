# One candidate crashes, and another one that still runs eventually becomes leader.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, crashes: 1}
options: {progress: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 479}
