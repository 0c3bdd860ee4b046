# A node joins just as its old route is looked at, and another leaves. The cloud has a route that is not for pods.
system: scripted
options: {script: routes, delays: true, crashes: true, errors: true}
expected: holds
refines: [routes]
distinct:
  - {size: {}, states: 193, since: 1.34}
