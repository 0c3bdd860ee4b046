"""Maps of the control plane to its specifications."""
