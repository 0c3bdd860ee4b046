"""What users name in options and in configuration files.

- configuration.py and durations.py read these values. names.py and invisible.py word the mistakes in them.
- failures.py and releases.py have the failures and the releases of Kubernetes that can be named.
- properties.py applies `--require` to a result, acceptance.py applies `--accepted`, and unmet.py the demands of several results.
"""
