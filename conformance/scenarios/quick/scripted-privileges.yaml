# A user tries to get more permissions by roles, bindings and aggregation, and requests tokens that are not those of an account.
system: scripted
options: {script: privileges}
expected: holds
distinct:
  - {size: {}, states: 19, since: 1.34}
