"""What the API server of a release drops, accepts or rejects, where it differs from the mix, whose rules are in registry/."""
