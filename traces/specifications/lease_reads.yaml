unseen:
  - names: ["*"]
    because: It describes a shorter lease than any release keeps, and no trace of Raft has the clocks of its members.
