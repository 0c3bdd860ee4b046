"""`kubeproof conform`: real components of a control plane, checked against what Kubernetes needs of them."""
