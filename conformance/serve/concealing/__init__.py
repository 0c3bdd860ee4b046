"""Redacts confidential values, such as the data of Secrets, from the traces of `kubeproof serve`.

Clients and the store keep the true values. In the trace, equal values get equal placeholders, in requests as in responses. It
therefore looks like the trace of a cluster whose clients have sent placeholders, and can be replayed as long as the server only
stores and compares the values.

lines.py takes each line of a trace, messages.py decodes the HTTP bodies in it, and values.py replaces the values in JSON.
"""
