"""`kubeproof conform store`: tests whether etcd, or a replacement such as kine, provides what Kubernetes needs.

kube-apiserver relies on only a part of etcd's API. needs.py lists each such *need* with its check, campaign.py runs them at each
member of a live store and around each fault, and result.py is the entry point. The checks are in writes.py, reads.py, events.py,
progress.py, leases.py, concurrency.py and compaction.py; extras.py has those of features that Kubernetes does not use. They talk
to the store through probe.py, watch.py and history.py, which imitate kube-apiserver's requests.
"""
