"""The harness of kubeproof: it checks implementations against the specifications, and has all commands.

models/ says what must be true, and impl/ is an executable reference of a Kubernetes control plane. They share no code. This
package imports both, and also checks real components, recorded traces, and users' manifests and operators.

- `cli` and `library` are the command line and the Python API, and `report` presents their results.
- `check`, `conform`, `envtest`, `operators`, `record`, `scenarios`, `schedule` and `serve` implement commands.
- `systems` has everything that is specific to Raft, etcd or Kubernetes, and `catalogue` lists it for the commands.
- `nodes` and `recorders` connect third-party Raft libraries.
- `explore`, `refinement`, `proofs` and `histories` are engines that know no system. `run` and `workers` are the basics.

docs/generated/packages.md follows each command through these packages.
"""
