# Progress is reported immediately, before the events that a watch has still to receive.
system: watch
size: {start: 1, progress: 1}
bugs: [progress_not_synchronised]
expected: violated
property: bookmarkable
distinct:
  - {size: {}, states: 45}
bug:
  effect: a progress notification overtakes the events that it covers
  refused_by: {watch: send_progress.synced}
