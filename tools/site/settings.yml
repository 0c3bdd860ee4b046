# The settings of Zensical. build.py appends `nav` and `site_url`.
site_name: kubeproof
site_description: A formal model and a conformance harness for Kubernetes control planes
use_directory_urls: false
extra_css: [manual.css]

theme:
  font: false # Fonts would be loaded from another host.
  features: [content.code.copy, navigation.footer, navigation.tabs, navigation.tabs.sticky, search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, toggle: {icon: lucide/sun, name: Use dark colours}}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, toggle: {icon: lucide/moon, name: Use light colours}}

plugins:
  - search:
      # Ids and options are single words. The default also splits at their underscores and hyphens.
      separator: '[\s,:;!?=\[\](){}"`/]+|\.(?!\d)|--|&[lg]t;'

# The default extensions give a meaning to characters that are plain text on code hosts, and load scripts from other hosts.
markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # These are the anchors that code hosts make.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

