name: sites
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - name: Install nginx and confetd
        env:
          EXECUTABLE_URL: ${{ vars.EXECUTABLE_URL }}
        run: |
          sudo apt-get update
          sudo apt-get install -y jq nginx
          grep server_names_hash nginx.conf | sudo tee /etc/nginx/conf.d/names.conf
          sudo curl -fsSL -o /usr/local/bin/confetd "$EXECUTABLE_URL"
          sudo chmod +x /usr/local/bin/confetd
      # This writes the files to their real destinations, so it is only for a runner that is discarded.
      - run: sudo ./check.sh --strict --disposable-host

  deploy:
    if: github.event_name == 'push'
    needs: check
    # A runner that has confetctl and rsync, reaches the store, and may write /etc/confetd on the hosts through SSH.
    runs-on: self-hosted
    concurrency: deploy
    env:
      ETCDCTL_ENDPOINTS: ${{ vars.ETCDCTL_ENDPOINTS }}
      ETCDCTL_USER: ${{ secrets.ETCDCTL_USER }}
      HOSTS: ${{ vars.HOSTS }}
    steps:
      - uses: actions/checkout@v4
      # The old keys stay until all hosts have the new templates, so that no template ever lacks a key.
      - run: confetctl apply sites --prefix /sites/ --wait
      - run: for host in $HOSTS; do rsync -r --checksum --delete conf.d templates "$host:/etc/confetd/"; done
      - run: confetctl wait --confdir .
      - run: confetctl apply sites --prefix /sites/ --prune --wait --strict
