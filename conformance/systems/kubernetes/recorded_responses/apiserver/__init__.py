"""Checks traces of an API server by replaying their requests on the reference and comparing the responses.

formats.py registers three kinds of trace with `kubeproof check`:

- api.py checks the HTTP responses of a real kube-apiserver, with normal_form.py and references.py. Its tally.py ranks
  the differences (causes.py), apart from what is absent (operations.py) or the work of controllers (interference.py).
  themes.py sums up a recording of several scripts.
- storage.py checks calls of its storage layer.
- run.py checks the trace of `kubeproof serve`, with run_events.py, bodies.py and hidden_values.py.

All three find differences with comparison.py, and report them with same_answers.py.
"""
