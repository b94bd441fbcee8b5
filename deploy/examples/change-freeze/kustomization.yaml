apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target:
      kind: Deployment|StatefulSet|DaemonSet
      annotationSelector: '!pod.boostport.com/vault-keep-pods'
    patch: |
      kind: any
      metadata:
        name: any
        annotations: { pod.boostport.com/vault-keep-pods: freeze }
