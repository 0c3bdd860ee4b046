# A Service is created and deleted. If the cloud applies a call after its timeout, the load balancer leaks.
system: scripted
options: {script: late-balancers, late_calls: true}
expected: holds
distinct:
  - {size: {}, states: 53, release: 1.34}
  - {size: {}, states: 53, release: 1.36}
  - {size: {}, states: 53, release: 1.37}
