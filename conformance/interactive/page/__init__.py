"""The page of `--interactive`: a server on loopback, and the files that a browser gets from it.

- site.py has what the page can request, and server.py serves that over HTTP.
- app.js shows what the address names: the first screen (start.js), or a state with its next steps (steps.js, search.js).
- view.js and view.css draw a state. Static reports include them too, with elements.js and colors.css.

The scripts are plain JavaScript, which needs no build step and loads nothing from the network.
"""

from pathlib import Path

ASSETS = Path(__file__).parent
