"""Recorded answers of the controllers: the reference cluster comes to rest in the same state."""
