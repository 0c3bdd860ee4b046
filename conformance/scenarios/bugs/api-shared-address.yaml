# The repair loop frees an address between its reservation and the creation of the service.
system: control-plane
options: {cluster: service-addresses}
bugs: [pending_reservations_freed]
expected: violated
property: own_address
distinct:
  - {size: {}, states: 4, release: 1.36}
bug:
  effect: two Services get the same cluster IP
  refused_by: {admission: release.nobody_holds}
