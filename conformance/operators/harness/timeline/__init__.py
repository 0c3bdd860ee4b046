"""What has happened in one operator test.

log.py collects the timeline. reconcile_errors.py and handler_runs.py read the operator's own log, with log_fields.py.
concealing.py collects the confidential values that must not reach a report.
"""
