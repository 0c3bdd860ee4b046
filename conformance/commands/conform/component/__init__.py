"""`kubeproof conform` tests a controller manager or a scheduler."""
