"""Programs for working on kubeproof. They are not part of the wheel."""
