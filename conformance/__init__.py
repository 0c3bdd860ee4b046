"""The harness of kubeproof: it checks implementations against the specifications, and has all commands.

models/ says what must be true, and impl/ is an executable reference of a Kubernetes control plane. They share no code. This
package imports both, and also checks real components, recorded traces, and users' manifests and operators.

ARCHITECTURE.md lists the packages with their jobs, and docs/generated/packages.md follows each command through them.
"""
