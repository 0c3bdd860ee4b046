"""Runs the cases of the corpus (systems/kubernetes/corpus) on real programs, by the clock and many at a time.

recorder.py is the entry point. It groups the cases into batches (batches.py), and gives each batch a control plane of its own.
The API server of that is the real one (real_server.py) or the reference's (reference_server.py). In both, every request of a
component passes traffic.py, which refuses writes on behalf of a case. stage.py takes a batch through its steps, and measures
whether the machine has kept up. programs.py starts the components.

tools/corpus records the real answers in this way. `kubeproof conform` tests a user's program with them (result.py):
trial.py repeats the cases, excuses.py says which differences count, and failures.py reports those.
"""
