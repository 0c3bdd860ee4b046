"""Simulated control planes: users and faults, then a calm in which everything has to become as it is specified."""

from kubeproof.conformance.systems.kubernetes.simulation.simulate import remake, simulate

__all__ = ["remake", "simulate"]
