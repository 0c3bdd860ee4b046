"""The control plane as a system to explore: API servers, controllers, schedulers and kubelets of impl/, which may fail."""
