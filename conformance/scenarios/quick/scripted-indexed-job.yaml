# One index of an indexed Job fails until it is given up, while the others succeed.
system: scripted
options: {script: indexed-job, crashes: true}
expected: holds
distinct:
  - {size: {}, states: 165}
