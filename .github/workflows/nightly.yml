---
name: Nightly

"on":
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  units:
    name: List the units of the release run
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - id: list
        name: Find the units that have not passed on this commit's inputs
        run: |
          ./run-tests.sh release --list | awk '/^(failed|stale|never run) / {print $NF}' |
            jq --raw-input --null-input --raw-output '"names=\([inputs])"' >>"$GITHUB_OUTPUT"

  release:
    name: ${{ matrix.unit }}
    needs: units
    if: needs.units.outputs.names != '[]'
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        unit: ${{ fromJSON(needs.units.outputs.names) }}
    container:
      image: debian:12
      # podman starts the hosts inside this container. Its overlay storage cannot lie on Docker's overlay.
      options: --init --privileged
      volumes:
        - /var/lib/containers
    env:
      LANG: C.UTF-8
      UNIT: ${{ matrix.unit }}
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git

      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false

      - uses: actions/setup-node@v6
        with:
          node-version-file: .node-version

      # No cache, so that every night also tests a newcomer's first run.
      - name: Run the unit
        run: ./run-tests.sh release "$UNIT"

      - name: Upload the logs and screenshots
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: release-${{ strategy.job-index }}
          path: log/tests
          retention-days: 14

  systems:
    name: Deploy to ${{ matrix.image }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        image: ["ubuntu:22.04", "ubuntu:24.04", "almalinux:9"]
    container:
      image: debian:12
      options: --init --privileged
      volumes:
        - /var/lib/containers
    env:
      LANG: C.UTF-8
      BASE: docker.io/library/${{ matrix.image }}
      CANOPSIS_TEST_IMAGE: localhost/canopsis-host:nightly
    steps:
      - name: Install what the actions need
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git podman runc netavark

      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - name: Add systemd and sshd to the image
        run: podman build --isolation chroot --network host --build-arg "BASE=$BASE" --tag "$CANOPSIS_TEST_IMAGE" molecule/images

      - name: Run the scenario
        run: ./run-tests.sh release molecule/portable
