"""Fills in the placeholders of an input and mends its rejected fields, so that the rest of it can be checked."""
