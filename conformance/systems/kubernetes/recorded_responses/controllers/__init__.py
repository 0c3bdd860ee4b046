"""Checks the reference controllers against recordings of the real ones: both must converge to the same objects.

A recording is a list of steps, such as a change to a Deployment, each with the state to which the real cluster converged.
checker.py repeats the steps on the reference cluster and compares the states.

recording.py reads the file, normal_form.py selects the compared fields, names.py replaces random names by stable ones, and
cloud.py is the cloud provider. formats.py registers the format with `kubeproof check`.
"""
