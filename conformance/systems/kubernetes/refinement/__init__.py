"""Refinement mappings from the control plane's implementation to its specifications in models/.

A specification is proven for clusters of any size, but that says nothing about the code until the two are linked. A refinement
mapping is that link: it translates stored objects into the specification's state, and each write into the specification's
actions. `kubeproof explore --refines` then checks that the specification allows every explored step. `kubeproof conform`
applies some of the same mappings to the writes of real components.

- abstraction.py has the base class of all mappings. Start there.
- store.py, scripted/steps.py and failover_model/steps.py feed a mapping with the writes of one of the three explored systems: the
  clusters of model/, scripts, and the failover model.
- real_writes/ applies the mappings to single writes of real components, in a test or in a log.
- The other modules are mappings, mostly named after their specification. catalogue.py lists them by system.
"""
