# Turns alerts.yaml into a patch of the PrometheusRule. A Prometheus rules file is no Kubernetes object, so kustomize can
# read it only as the text of a ConfigMap.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - patches.yaml
components:
  - ../../helm/kubernetes-vault/files
replacements:
  - source: {name: kubernetes-vault-alerts-text, fieldPath: data.alerts}
    targets:
      - select: {name: add-groups}
        fieldPaths: [patch]
        options: {delimiter: "\n", index: 2}
# Only the patches may remain. Unlike `patches`, a transformer runs after the replacements.
transformers:
  - |
    apiVersion: builtin
    kind: PatchTransformer
    metadata: {name: remove-config-maps}
    target: {kind: ConfigMap}
    patch: '{kind: ConfigMap, metadata: {name: any}, $patch: delete}'
