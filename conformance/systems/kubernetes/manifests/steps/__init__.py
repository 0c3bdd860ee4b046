"""The steps that can be taken in a state, by actor: controllers, the scheduler, kubelets, events, and leaders that fail."""
