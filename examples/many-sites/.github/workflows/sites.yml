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
    # A runner that has confetctl, and reaches the store.
    runs-on: self-hosted
    concurrency: deploy
    env:
      ETCDCTL_ENDPOINTS: ${{ vars.ETCDCTL_ENDPOINTS }}
      ETCDCTL_USER: ${{ secrets.ETCDCTL_USER }}
    steps:
      - uses: actions/checkout@v4
      # Stores the sites and the templates as one revision. If conf.d has changed, copy it to the hosts first.
      - run: confetctl apply sites --prefix /sites/ --prune --template-set prod --wait --strict
