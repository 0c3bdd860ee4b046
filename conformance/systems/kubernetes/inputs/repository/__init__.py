"""Finds the applications of a repository, and asks git about its files and its other commits."""
