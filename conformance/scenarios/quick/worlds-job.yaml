# The pods of a Job with random counts succeed, fail and are deleted, while some requests fail.
system: worlds
size: {worlds: 40}
options: {family: job}
expected: holds
refines: [job]
distinct:
  - {size: {worlds: 40}, states: 41, since: 1.34}
