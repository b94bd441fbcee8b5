apiVersion: builtin
kind: PatchTransformer
metadata: {name: add-groups}
target: {kind: PrometheusRule, name: kubernetes-vault}
patch: |
  kind: PrometheusRule
  metadata: {name: kubernetes-vault}
  groups: this line is replaced by alerts.yaml
---
apiVersion: builtin
kind: PatchTransformer
metadata: {name: move-groups}
target: {kind: PrometheusRule, name: kubernetes-vault}
patch: |
  - {op: move, from: /groups, path: /spec/groups}
