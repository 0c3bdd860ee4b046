# Three candidates that are started again, a leader that is told to stop, a request or response that is lost.
system: election
size: {candidates: 3, lease_duration: 5, renew_deadline: 2, retry_period: 1, request_timeout: 1, cancels: 1, failures: 1}
options: {latency: true, release_on_cancel: true, release_only_own: true, cancel_before_release: true, restart: true, symmetry: true}
expected: holds
refines: [election]
leaves_out: [election.a_candidate_leads]  # There are too many states to search for fair runs.
distinct:
  - {size: {}, states: 6681775}
