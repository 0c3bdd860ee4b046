# Service accounts come and go, and Secrets of random types name them with or without a UID.
system: worlds
size: {worlds: 40}
options: {family: accounts}
expected: holds
refines: [accounts]
distinct:
  - {size: {worlds: 40}, states: 41, since: 1.34}
