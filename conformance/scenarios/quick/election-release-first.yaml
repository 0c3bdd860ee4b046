# A leader that steps down releases its Lease while its work continues, as client-go does. The specification rejects only the release.
system: election
size: {candidates: 1, lease_duration: 6, renew_deadline: 2, retry_period: 1}
options: {release_on_cancel: true}
expected: violated
property: refinement
refines: [election]
distinct:
  - {size: {}, states: 25}
