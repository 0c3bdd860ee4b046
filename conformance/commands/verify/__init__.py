"""`kubeproof verify` runs the jobs that a repository's configuration names, or checks what ships."""
