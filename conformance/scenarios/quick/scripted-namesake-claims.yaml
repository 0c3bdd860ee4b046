# Claims are replaced by namesakes: one that a backup restores as bound, and one that is observed after its new volume.
system: scripted
options: {script: namesake-claims}
expected: holds
distinct:
  - {size: {}, states: 44, release: 1.34}
  - {size: {}, states: 44, release: 1.36}
  - {size: {}, states: 44, release: 1.37}
  - {size: {}, states: 44, release: mixed}
