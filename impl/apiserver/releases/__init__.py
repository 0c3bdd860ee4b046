"""What the API server of a release drops, accepts or rejects, where it differs from the common rules in registry/."""
