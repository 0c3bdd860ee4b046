# Both workers of the Service controller bring load balancers to their goal, after a crash or a failed call.
system: scripted
options: {script: balancers, crashes: true, errors: true}
expected: holds
refines: [load_balancers]
distinct:
  - {size: {}, states: 387, release: 1.34}
  - {size: {}, states: 387, release: 1.36}
  - {size: {}, states: 387, release: 1.37}
