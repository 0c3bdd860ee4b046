# The pods of a Service become ready, fail, leave it and are deleted. A Service without a selector is given addresses.
system: scripted
options: {script: endpoints, delays: true}
expected: holds
refines: [endpoints]
distinct:
  - {size: {}, states: 262, since: 1.34}
