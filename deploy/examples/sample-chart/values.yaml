# Where you have pushed the image, such as registry.example/team.
registry: ''
image: kubernetes-vault-sample-app:1.0.0-rc.5
auth:
  # The name of a Secret in the release's namespace.
  existingSecret: ''
