"""Recorded responses of the real components, which the reference must give, too."""
