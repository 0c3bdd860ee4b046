# A Deployment gets new templates, limits and sizes before its rollouts are complete, while pods come and go.
system: scripted
options: {script: rolling-walk}
expected: holds
refines: [surge]
distinct:
  - {size: {}, states: 514, release: 1.34}
  - {size: {}, states: 527, since: 1.36}
