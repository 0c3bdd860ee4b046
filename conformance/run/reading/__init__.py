"""Reads files of events as users have them.

- folders.py, archives.py and packed.py open them, encoding.py decodes them, and ndjson.py reads JSON Lines.
- event_lines.py finds events inside other logs (log_lines.py) by their signatures (signatures.py). skipped_lines.py notes the
  other lines, and common_lines.py reads the common ones faster.
- duplicate_keys.py, unread.py and key_scanner.py find the keys that a reader would drop in silence.
- format.py is the interface of trace checkers.
"""
