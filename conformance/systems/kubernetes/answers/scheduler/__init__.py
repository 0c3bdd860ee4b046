"""Recorded decisions of kube-scheduler."""
