"""How the specifications view the steps of `kubeproof explore failover`."""
