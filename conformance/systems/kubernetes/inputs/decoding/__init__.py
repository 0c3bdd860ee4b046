"""Decodes the objects of built-in kinds as the API server stores them, and words the errors of their fields."""
