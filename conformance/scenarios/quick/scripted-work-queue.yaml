# A Job without completions starts no pod after the first success. Another succeeds as soon as one index has.
system: scripted
options: {script: work-queue, delays: true}
expected: holds
distinct:
  - {size: {}, states: 91, since: 1.34}
