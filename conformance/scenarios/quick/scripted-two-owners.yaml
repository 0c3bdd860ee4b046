# An object loses its two owners one after the other. Another gets a new owner just as its only one is deleted.
system: scripted
options: {script: two-owners, races: true, delays: true, breaks: true, errors: true}
expected: holds
distinct:
  - {size: {}, states: 463, since: 1.34}
