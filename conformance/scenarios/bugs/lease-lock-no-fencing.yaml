# The owner of a lock stays active after its lease has expired, and writes after the next owner.
system: lease
size: {members: 1, terms: 1, clients: 2}
options: {lock: true}
expected: violated
property: no_write_of_a_former_owner
distinct:
  - {size: {}, states: 16299}
bug:
  effect: a write of the lock's former owner is accepted
  reference: "Jepsen, etcd 3.4.3"
  control: {fencing: true}
