"""Trace validation: whether some run of a specification explains a trace (Cirstea et al., arXiv 2404.16075)."""
