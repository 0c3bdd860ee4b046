"""A real control plane on loopback, from which tools and benchmarks record audit logs.

- cluster.py runs etcd, kube-apiserver, kube-controller-manager and kube-scheduler from the PATH, with the reference's kubelets.
  connection.py connects these to the API server.
- plans.py runs the generated plans of `kubeproof conform` side by side, with the unusual but legal objects of unusual.yaml.
- cloud_manager/ is a cloud-controller-manager. Its provider calls the simulated cloud, which cloud_server.py serves.
"""
