"""What is derived from a problem once: admitted objects, workloads, claims, independent groups, and room on nodes."""
