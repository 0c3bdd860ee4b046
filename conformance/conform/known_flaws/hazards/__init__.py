"""The hazards of released Kubernetes: flaws by which it violates a property, mostly under a fault.

general.py lists those of rules and specifications, shipped.py those of the plans that ship, and scripts.py those of scripts.
Their causes are in rivals.py, which most of them share, and in the modules beside it.

Which hazards apply depends on the release that the component reports, or else on `--release`. An unknown release gets only the
hazards that no release has fixed.
"""
