# One index of an indexed Job fails until it reaches its backoff limit, while the others succeed.
system: scripted
options: {script: indexed-job, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 164, release: 1.34}
  - {size: {}, states: 165, since: 1.36}
