"""What users read of an exploration: results, incident reports, suggested changes, and Runs that replay."""

SYSTEM = "manifests"
