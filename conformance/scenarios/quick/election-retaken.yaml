# A leader is paused, another one takes over and releases the lease, and the first acquires it again with a new token.
system: election
size: {lease_duration: 4, renew_deadline: 2, retry_period: 1, pauses: 1, writes: 4, cancels: 1}
options: {resource: true, fencing: true, release_on_cancel: true, release_only_own: true, cancel_before_release: true}
expected: holds
refines: [election]
distinct:
  - {size: {}, states: 236937}
