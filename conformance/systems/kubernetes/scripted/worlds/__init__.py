"""Seeded, tiny scripts whose objects vary in each field that a specification models: the system `worlds` of `kubeproof explore`.

A script of ../scripts/ has fixed objects, and the explorer varies its faults. A *world* has random objects and a few random
changes, and runs once. So it finds a wrong line that only an unusual input makes matter, such as a sidecar with a host port.
The rules and refinement mappings are those of scripts, including `resync_changes_nothing` in each family that runs a component.

- drawing.py is the generator, and defines a *family*: the components and rules that many worlds share.
- model.py presents a range of seeds to the explorer. refinement/real_writes/worlds.py connects it to the specifications.
- Each other module has the families of one part of the control plane.
"""
