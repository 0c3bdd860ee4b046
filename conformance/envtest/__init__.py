"""`kubeproof envtest`: the reference behind the executables that controller-runtime's envtest starts.

Operators test against envtest, which starts a real etcd and kube-apiserver from the folder in KUBEBUILDER_ASSETS. With scripts of
these names in that folder, an unchanged suite runs on the reference, which starts faster and can also run controllers.

`assets` writes the folder. Its `etcd` runs etcd.py, and its `kube-apiserver` runs kube_apiserver.py. Each suite starts both, so
they import only what that suite needs.
"""
