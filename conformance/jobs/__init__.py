"""The work of the commands, apart from their options and their output.

The command line, kubeproof.toml and the Python functions all describe the same jobs (job.py), so they check alike. repository.py
makes those of `kubeproof verify`. Engines are imported only when they are needed, so that `--help` starts fast.
"""
