"""kubeproof as a Python library, for tests and notebooks. The package `kubeproof` exports its public names.

There is a function for each command with a verdict, and outcomes.py has what they return. pytest_plugin.py provides the
fixtures, with served.py for a running cluster. spec_machine.py and store_requests.py are parts of `kubeproof.testing`.
"""
