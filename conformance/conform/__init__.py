"""`kubeproof conform`: tests real control-plane components, or their replacements, against what Kubernetes needs of them.

A controller manager or scheduler runs in the fault-injection harness of `kubeproof operator`, on the plans in plans/. result.py
is the entry point, components.py and configuration.py build the command line, and campaign.py and tester.py run the tests. The
oracles are the rules of Kubernetes, the plan's invariants, and refinement of the specifications (specifications/). Each test is
also compared with the reference under the same fault (reference.py), which must explain each write (explanations.py).
versions.py adapts to older releases, survey.py selects the tests of the default run, and scripts.py makes plans of scripts.

apiserver/ tests API servers, store/ etcd or a replacement, and elector/ leader election in any language. real_replay/ replays a
counterexample on a real control plane, for `kubeproof replay --real`.
"""
