"""Objects of the API, their writes and their history, as every part of the harness reads and words them."""
