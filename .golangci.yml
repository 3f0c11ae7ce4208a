# What `make lint` looks for. Each linter finds mistakes or enforces a rule of the code base; none is about taste.
# Findings are fixed, never silenced: there are no exclusions here and no nolint comments in the code.
version: "2"

run:
  timeout: 15m # a first run on a small machine compiles every dependency
  allow-parallel-runners: true # else the second of two checkouts fails

linters:
  default: none
  enable:
    - govet
    - staticcheck
    - unused
    - ineffassign
    - unconvert
    - modernize # the shorter way of the Go version in go.mod
    - nilnesserr # `return err` where another error was checked
    - reassign # of other packages' variables
    - sloglint # keys and values of log calls that do not match
    - gochecknoinits # dependencies are passed, not set up on import
  settings:
    govet:
      enable: [nilness, reflectvaluecompare, sortslice, unusedwrite]
    staticcheck:
      checks: [all, -QF*, -ST1020] # rewrites that an editor offers; how a comment begins
  # errcheck is not on: nothing can be done about most errors of Close, SetDeadline and a last Write to a peer that is gone.

formatters:
  enable: [gofmt]

issues: # show all of them
  max-issues-per-linter: 0
  max-same-issues: 0
