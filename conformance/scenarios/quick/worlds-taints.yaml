# A node gets and loses random taints, which its pods tolerate in random ways and for random times.
system: worlds
size: {worlds: 40}
options: {family: taints}
expected: holds
distinct:
  - {size: {worlds: 40}, states: 41, since: 1.34}
