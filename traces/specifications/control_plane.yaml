unseen:
  - names: ["*"]
    because: It describes a store that checks fencing tokens, which no release has.
