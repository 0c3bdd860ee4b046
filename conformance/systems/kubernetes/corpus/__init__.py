"""The conformance corpus: generated cases for the controllers and the scheduler, with the answers of the real Kubernetes.

A *case* is what a user does to a cluster, in a few steps (case.py). It belongs to a *family*, which names the components that run
and the kinds that are compared (families.py). No kubelet runs, so the case itself writes the statuses of pods and nodes.

A `Session` performs the actions through any API server, and reduces what it sees to a form without random names (session.py,
normal_form.py). A *recording* has these observations of real programs, and the times at which they were made. reference.py runs
the same case on the reference at those times, and comparing.py finds the differences.

tools/corpus generates the cases, conform/corpus runs them on real programs, and the recordings lie in traces/real/corpus.
"""
