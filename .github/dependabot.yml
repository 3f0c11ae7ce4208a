version: 2

updates:
  # deploy/validate replaces the root module with this checkout, and does not build if its go.mod has older versions than the root's.
  # So one pull request updates both, including indirect dependencies. If it still fails, run `go mod tidy` in deploy/validate.
  - package-ecosystem: gomod
    directories: [/, /deploy/validate]
    schedule:
      interval: weekly
    allow:
      - dependency-type: all
    groups:
      mqedge:
        patterns: ["*"]
      mqedge-security:
        applies-to: security-updates
        patterns: ["*"]
    commit-message:
      prefix: go.mod

  - package-ecosystem: gomod
    directories: [/deploy/release, /certs/acme/pebble/program]
    schedule:
      interval: weekly
    allow:
      - dependency-type: all # Go lists a tool such as Pebble as an indirect dependency.
    groups:
      tools:
        patterns: ["*"]
    commit-message:
      prefix: go.mod

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ["*"]
    commit-message:
      prefix: ci

  - package-ecosystem: docker
    directories: [/, /deploy/kubetest/workload]
    schedule:
      interval: weekly
    groups:
      images:
        patterns: ["*"]
    commit-message:
      prefix: docker
