# A Service is created and deleted. If the cloud applies a call after its timeout, the load balancer leaks.
system: scripted
release: "1.34"
options: {script: late-balancers, late_calls: true}
expected: holds
distinct:
  - {size: {}, states: 53}
