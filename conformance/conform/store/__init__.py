"""`kubeproof conform store`: tests whether etcd, or a replacement such as kine, provides what Kubernetes needs.

kube-apiserver relies on only a part of etcd's API. needs.py lists each such *need* with its check, and result.py, the entry
point, runs them against a live store. The checks are in writes.py, reads.py, events.py, progress.py, leases.py, concurrency.py
and compaction.py; extras.py has those of features that Kubernetes does not use. They all talk to the store through probe.py and
watch.py, which imitate kube-apiserver's requests.
"""
