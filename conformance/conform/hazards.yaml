# The rules and specifications that a release violates in any plan, in the form of a plan's `hazards`.
hazards: {}
