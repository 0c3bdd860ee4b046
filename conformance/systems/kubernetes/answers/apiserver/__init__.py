"""The API server, compared with recorded answers of the real one."""
