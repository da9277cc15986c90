name: CI
on: [push, pull_request]
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120  # with an empty cache, it builds everything several times
    container:
      image: debian:12  # .ci/run installs its packages by tools/setup.sh
      options: --init  # reaps the orphans of processes that the tests kill
    env:
      CCACHE_DIR: /var/cache/ccache
      CCACHE_MAXSIZE: 2G
      XDG_CACHE_HOME: /var/cache
    steps:
      - name: Install git, without which the checkout is no clone
        run: |
          apt-get update -qq
          apt-get install -y -qq --no-install-recommends ca-certificates git
          git config --system safe.directory '*'  # the workspace belongs to a user outside the container
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0  # tests/lint compares files with old commits
      - uses: actions/cache@v5
        with:
          path: |
            ${{ env.CCACHE_DIR }}
            ${{ env.XDG_CACHE_HOME }}/quintet/lint
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      - run: .ci/run
