"""Generates the parts of the manual that follow from the code: `python -m tools.manual`.

In a page, the text between `<!-- table: NAME -->` and `<!-- end -->` is generated, and `pages.TABLES` says from what. The
pages of the specifications are generated as a whole, except for their last section. What a command prints has no page: `glossary`
writes the file from which `kubeproof help ID` takes it. tests/test_manual.py fails if anything is out of date.
"""
