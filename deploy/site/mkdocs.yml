# `make site` renders docs to dist/site with these settings.
site_name: mqedge manual
site_url: !ENV [SITE_URL, ""]
docs_dir: ../../docs
site_dir: ../../dist/site
strict: true
use_directory_urls: false # guides/dns.md becomes guides/dns.html, which any web server can serve.
hooks: [render.py, tables.py, check.py]

# The key repo_url is not used, because it makes every page ask GitHub's API for the number of stars.
extra:
  repository: !ENV [SITE_REPOSITORY, "https://github.com/mqedge/mqedge/blob/main"]

theme:
  name: material
  custom_dir: theme
  font: false # The default fonts come from Google.
  logo: icon.svg
  favicon: icon.svg
  palette: {primary: white, accent: blue}
  features: [navigation.indexes, navigation.top, search.highlight]
extra_css: [site.css]

plugins:
  - search:
      separator: '[\s\-./,:=()]+' # A search for idle_timeout then finds listeners.NAME.idle_timeout.

markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - sane_lists
  - pymdownx.tasklist: {custom_checkbox: true}
  - toc: {permalink: true, toc_depth: 3}

nav:
  - Contents: README.md
  - Start:
      - Install: start/install.md
      - Your first edge: start/first-edge.md
      - Migrate from nginx or HAProxy: start/migrate.md
      - Production: start/production.md
  - Troubleshooting: on-call.md
  - Concepts:
      - concepts/how-it-works.md
      - concepts/health.md
      - concepts/live-moves.md
      - concepts/gossip.md
      - concepts/exhook.md
      - concepts/failures.md
  - Guides:
      - EMQX nodes:
          - guides/emqx-nodes.md
          - guides/changing-nodes.md
          - guides/emqx-maintenance.md
          - guides/dns.md
          - guides/gossip.md
          - guides/docker.md
          - guides/hooks.md
      - Devices and TLS:
          - guides/certificates.md
          - guides/device-certificates.md
          - guides/websocket-and-http.md
          - guides/routes.md
          - guides/access-and-limits.md
          - guides/clients.md
          - guides/cellular.md
      - Running mqedge:
          - guides/status.md
          - guides/monitoring.md
          - guides/running.md
          - guides/upgrading.md
          - guides/several-edges.md
          - guides/load-balancer.md
          - guides/container.md
          - guides/kubernetes.md
          - guides/sizing.md
  - Reference:
      - Configuration:
          - reference/configuration.md
          - reference/keys.md
          - reference/emqx.md
      - Commands:
          - reference/commands.md
          - reference/json.md
          - reference/api.md
      - Monitoring:
          - reference/reasons.md
          - reference/metrics.md
          - reference/logs.md
      - Traffic:
          - reference/timeouts.md
          - reference/tls.md
          - reference/http.md
          - reference/routes.md
          - reference/hooks.md
      - Nodes:
          - reference/balancing.md
          - reference/moves.md
          - reference/discovery.md
      - The host:
          - reference/process.md
          - reference/host.md
          - reference/security.md
      - Importers:
          - reference/import.md
          - reference/nginx.md
          - reference/haproxy.md
  - Internals:
      - internals/architecture.md
      - internals/design.md
      - internals/testing.md
      - internals/measurements.md
