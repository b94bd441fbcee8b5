# These two get their real names only here, for the reason given in ../agent-annotations/kustomization.yaml.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - policy.yaml
  - binding.yaml
patches:
  - target: { name: kubernetes-vault }
    patch: |-
      - { op: replace, path: /metadata/name, value: kubernetes-vault-errors }
      - { op: remove, path: /metadata/namespace }
