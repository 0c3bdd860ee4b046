# Two claims want the one volume that suits them, and a third names it. Other volumes do not suit, or come too late.
system: scripted
options: {script: two-claims, delays: true, crashes: true}
expected: holds
refines: [volume_binding]
distinct:
  - {size: {}, states: 188, since: 1.34}
