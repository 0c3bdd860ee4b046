# Load balancers are created and deleted while the cloud is slow or refuses, and while Services are observed late.
system: scripted
options: {script: refused-balancers}
expected: holds
distinct:
  - {size: {}, states: 54, since: 1.34}
