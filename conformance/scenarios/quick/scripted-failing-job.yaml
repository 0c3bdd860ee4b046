# All pods of a Job fail. Its time to live after the end is extended at the last moment.
system: scripted
options: {script: failing-job, delays: true}
expected: holds
refines: [job]
distinct:
  - {size: {}, states: 79, release: 1.34}
  - {size: {}, states: 82, since: 1.36}
