# A Deployment with the strategy Recreate gets another image. Its old pods take time to end.
system: scripted
options: {script: recreation, delays: true}
expected: holds
refines: [surge]
distinct:
  - {size: {}, states: 202}
