"""Parses JSON and YAML files into objects that know their lines, and reads what it can of a broken file."""
