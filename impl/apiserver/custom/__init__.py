r"""Kinds that users add with CustomResourceDefinitions (apiextensions-apiserver).

A write takes these steps:

1. Pruning: fields that the schema of the requested version lacks are removed, also from the metadata of embedded resources.
   `fieldValidation=Warn` reports them and duplicate fields, `Strict` refuses the request.
2. Defaults: those of the requested version. A `null` that is not `nullable` is removed first.
3. Validation: the schema, embedded resources, `scale`, duplicates in sets and keyed lists, then the rules. A write to
   `/status` is checked against the schema of `status` only.
4. Storage: the object is converted to the storage version, and pruned by its schema.

A read gives an object the current defaults of the version in which it was stored, and then converts and prunes it. So a default
that is added later appears without a write and raises no `generation`, and the defaults of other versions do not appear.

Server-side apply refuses undeclared fields and wrong types before step 1, with 500, as Kubernetes does.

Validation follows Kubernetes in these details:

- `pattern`: RE2, as in Go: `(?i)`, `\p{L}` and `\Q..\E` are valid, lookahead and `\1` are not. Matching takes linear time.
  Simulated and explored clusters skip patterns, with a warning.
- `format`: all that Kubernetes checks, from `date-time` to `k8s-short-name`. Other names are ignored.
- causes: a string reports only the first of `maxLength`, `minLength` and `pattern`. `allOf`, `anyOf`, `oneOf` and `not` report
  the field `<nil>`, with the problems of the closest alternative.
- ratcheting: an update may keep an invalid value that it does not change. Elements of keyed lists are paired by key, other
  lists count as a whole. A changed object needs its `required` fields, and must satisfy its `allOf`, `anyOf`, `oneOf` and `not`
  in full.
- finalizers: need no domain; a new one without `/` gets a warning.
- `selectableFields`: at most 8 strings, integers or booleans of the schema, outside of `metadata`.

`additionalPrinterColumns` take the JSONPath of kubectl: fields, `[2]`, `[-1:]`, `[0:4:2]`, `[0,2]`, `*`, `..`, and filters such
as `[?(@.type=="Ready")]` with `==`, `!=`, `<`, `<=`, `>`, `>=` or no operator. A cell shows the first value found. It is empty
if the path cannot be followed in that object. A path that cannot be parsed ends the table before its column.
"""
