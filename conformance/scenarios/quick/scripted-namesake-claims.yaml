# Claims are replaced by namesakes: one that a backup restores as bound, and one that is observed after its new volume.
system: scripted
options: {script: namesake-claims}
expected: holds
distinct:
  - {size: {}, states: 44, since: 1.34}
