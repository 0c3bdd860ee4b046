"""Rules in CEL that schemas have under x-kubernetes-validations (apiextensions-apiserver, pkg/apiserver/schema/cel).

They are imported with the first schema that has a rule, so that a server starts without CEL.
"""
