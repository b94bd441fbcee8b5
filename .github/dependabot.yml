# Dependabot proposes updates as pull requests, which the workflow Test checks.
version: 2
updates:
  # This includes Node.js (tools/pinned-node and tools/macos-node).
  - package-ecosystem: npm
    directories: [/, /tools/macos-node, /tools/site]
    schedule:
      interval: weekly
    # Compromised releases are usually withdrawn within days. Security updates do not wait.
    cooldown:
      default-days: 7
    # Otherwise it would offer the newest major version of Node.js, and no patch of the pinned one.
    ignore:
      - dependency-name: node-linux-*
        update-types: [version-update:semver-major]
      - dependency-name: node-bin-darwin-*
        update-types: [version-update:semver-major]
      - dependency-name: '@types/node'
        update-types: [version-update:semver-major]
    groups:
      node:
        patterns: [node-linux-*, node-bin-darwin-*, '@types/node']
      compatible:
        update-types: [minor, patch]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ['*']
