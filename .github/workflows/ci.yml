name: CI
on:
  push:
  pull_request:
  schedule:
    - cron: '17 2 * * *'  # each night, for the deep tests
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 360 || 90 }}
    container:
      image: mambaorg/micromamba:debian12-slim  # tools/setup.sh installs the packages
      options: --user root --init  # the init process reaps the orphans of processes that the tests kill
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
      XDG_CACHE_HOME: /var/cache
    steps:
      - name: Install make, and git, without which the checkout is no clone
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git make
          git config --system safe.directory '*'  # the workspace belongs to a user outside the container
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # tests/lint compares files with old commits
      - uses: actions/cache@v6
        with:
          path: |
            ${{ env.CCACHE_DIR }}
            ${{ env.XDG_CACHE_HOME }}/quintet/lint
          key: ccache-${{ github.event_name }}-${{ github.sha }}
          restore-keys: |
            ccache-${{ github.event_name }}-
            ccache-
      - run: tools/toolchain.sh
      - if: github.event_name != 'schedule'
        run: .ci/run
      - if: github.event_name == 'schedule'
        run: make test_deep
        env:
          QUINTET_WERROR: 'ON'
