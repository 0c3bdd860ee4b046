# Both nodes become unreachable. One returns, and the other loses its pod. The controller has the fix of k/k#111385.
system: scripted
release: "1.34"
options: {script: ended-outage}
expected: holds
refines: [taint_eviction]
distinct:
  - {size: {}, states: 25}
