"""Refinement mappings for scripts, the test cases of ../../scripted/ that run impl/'s components under injected faults.

With them, `kubeproof explore --refines` checks that each step of a script is allowed by a proven specification in models/.
steps.py feeds the steps to a mapping (see ../abstraction.py), and shares.py assigns CPUs to pods for the mappings about
capacity. revisions.py finds the past state that a cache has. Each other module is the mapping to the specification of its name.
"""
