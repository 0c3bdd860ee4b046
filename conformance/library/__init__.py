"""kubeproof as a Python library, for tests and notebooks. The package `kubeproof` exports its public names.

functions.py and operators.py have a function for each main command, and outcomes.py has what they return. pytest_plugin.py
provides the fixtures, with served.py for a running cluster. testing.py and store_requests.py have Hypothesis strategies.
"""
