"""Records traces/specifications/audit/two-leaders-NAME.log.gz: `python -m tools.audit_logs.two_leaders NAME...`.

In each of scripts.py, a real leader is paused until a successor has taken its expired Lease. It then resumes with stale caches,
and writes before its renew deadline. Its requests come from 127.0.0.2, and those of the successor from 127.0.0.3. The
administrator stands in for the kubelets.
"""
