namespace: shop
resources: [deployment.yaml]
configurations: [vault-templates.yaml]
configMapGenerator:
  - { name: feed, files: [feed.yaml] }
