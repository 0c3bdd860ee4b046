"""What has happened to the leaders of a control plane, on one time axis and in sentences (docs/after-a-failover.md)."""
