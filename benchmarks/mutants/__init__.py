"""Mutation testing of impl/ against the checks of `kubeproof verify --shipped` (`make mutants`)."""
