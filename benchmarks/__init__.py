"""Programs that measure kubeproof. README.md has their figures."""

import os

# A result from the cache would measure no search.
os.environ.setdefault("KUBEPROOF_NO_CACHE", "1")
