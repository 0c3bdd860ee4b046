"""Checks the reference scheduler against recorded decisions of the real kube-scheduler.

A recorded case has a cluster, a pod, and the full decision: which filter rejected which node, every score, and the victims of
preemption. `kubeproof check` lets the reference decide the same case, and reports the first difference.

recording.py defines the file format, which formats.py registers. cluster.py tracks the cluster from case to case, decisions.py
runs the reference, and checker.py compares.
"""
