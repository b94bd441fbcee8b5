# Like deploy/quick-start, but with TLS for Vault from an external CA, no stored token, metrics only for clients with a
# certificate, and many namespaces: README.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../base
  - ../quick-start/vault
  - ../quick-start/sample-app
  - vault-token-review.yaml
components:
  - ../components/watch-by-regex
configMapGenerator:
  - name: kubernetes-vault-config
    namespace: kubernetes-vault
    behavior: replace
    files:
      - kubernetes-vault.yml
  - name: vault-config
    namespace: vault
    files:
      - vault.hcl
    options:
      labels:
        app: vault
patches:
  - path: controller.yaml
  - path: vault.yaml
  - path: sample-app.yaml
