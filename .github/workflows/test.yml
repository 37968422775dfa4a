name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 90 }}
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests and "buf breaking" need the released commits.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # The test runner installs Helm and kubectl from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
      # The end-to-end tests create network namespaces and run containerd, so they need root.
      - name: Gate
        if: github.event_name != 'schedule'
        run: sudo env "PATH=$PATH" CI=true .ci/run
      - name: All tests
        if: github.event_name == 'schedule'
        run: sudo env "PATH=$PATH" CI=true ./trimast test --full
