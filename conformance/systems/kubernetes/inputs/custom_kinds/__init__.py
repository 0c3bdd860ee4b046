"""Replaces custom objects by the built-in ones that their operators would create, as kinds.toml describes them."""
