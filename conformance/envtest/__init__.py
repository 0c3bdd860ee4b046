"""`kubeproof envtest`: the reference behind the executables that controller-runtime's envtest starts.

`assets` writes the folder. Its `etcd` runs etcd.py, and its `kube-apiserver` runs kube_apiserver.py. Each suite starts both, so
they import only what that suite needs.
"""
