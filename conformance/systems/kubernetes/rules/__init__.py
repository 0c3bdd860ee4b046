"""The properties of scripts, a file for each part of a control plane. They read stored objects, and share no code with impl/."""
