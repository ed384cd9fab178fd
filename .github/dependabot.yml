version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # A hijacked release is usually withdrawn within days. Security updates don't wait.
    cooldown:
      default-days: 7
    groups:
      shipped:
        dependency-type: production
        update-types: [minor, patch]
      development:
        dependency-type: development
        update-types: [minor, patch]
    ignore:
      # The types are those of the oldest supported Node.js.
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']

  # The Node.js in the executable, and with it OpenSSL and SQLite. `npm audit` doesn't know their advisories.
  - package-ecosystem: npm
    directory: /packaging/runtime
    schedule:
      interval: daily
    groups:
      node:
        patterns: ['*']
    ignore:
      - dependency-name: '*'
        update-types: ['version-update:semver-major']

  # After an update, run `npm run proto` and commit the result.
  - package-ecosystem: npm
    directory: /packaging/proto-tools
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      proto:
        patterns: ['*']

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
