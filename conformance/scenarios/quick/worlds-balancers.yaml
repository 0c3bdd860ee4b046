# Services of random types and their nodes come, change and go, while the cloud refuses some calls.
system: worlds
size: {worlds: 50}
options: {family: balancers}
expected: holds
refines: [cloud, load_balancers]
distinct:
  - {size: {worlds: 50}, states: 51, since: 1.34}
