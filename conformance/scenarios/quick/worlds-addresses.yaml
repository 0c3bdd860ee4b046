# Services of random types race for a few cluster IPs and node ports, and are changed and deleted.
system: worlds
size: {worlds: 30}
options: {family: addresses}
expected: holds
distinct:
  - {size: {worlds: 30}, states: 31, since: 1.34}
