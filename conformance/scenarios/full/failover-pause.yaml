# A leader is paused until another one has taken over, and then resumes: two are active at the same time, and there may be too many pods.
system: failover
size: {masters: 2}
options: {fault: pause, prefers_informers: true}
expected: holds
distinct:
  - {size: {}, states: 4917, release: 1.36}
