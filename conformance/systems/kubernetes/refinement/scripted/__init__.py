"""How specifications view the executions of scripts: each write is explained by the stored objects and their history."""
