"""The lock step of an operator test: only one of the operator, a built-in component and the harness acts at a time.

- lock_step.py decides who acts next, once idleness.py and event_loop.py report that all are idle.
- silence.py, lags.py and retries.py decide how long the harness waits.
- requests.py and points.py give each request and each write a stable name, so that a fault can be aimed at it.
"""
