# A node joins just after a Service is created. If the cloud is slow, the load balancer lacks that node.
system: scripted
options: {script: slow-balancers, slow_calls: true}
expected: holds
distinct:
  - {size: {}, states: 21, release: 1.34}
  - {size: {}, states: 21, release: 1.36}
  - {size: {}, states: 21, release: 1.37}
