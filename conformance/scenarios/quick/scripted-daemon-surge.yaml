# A DaemonSet starts each new pod while the old one runs, first with an image that is never ready.
system: scripted
options: {script: daemon-surge, delays: true}
expected: holds
refines: [filters]
distinct:
  - {size: {}, states: 218, since: 1.34}
