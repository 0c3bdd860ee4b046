"""Authorization: whether a user may make a request (docs/authorization.md)."""
