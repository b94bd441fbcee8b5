# The API server's defaults are written out, here and as each rule's scope. Otherwise Argo CD 3.4 and older, with
# server-side apply, show the policy as OutOfSync.
matchPolicy: Equivalent
objectSelector: {}
namespaceSelector:
  matchExpressions:
    - { key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, kubernetes-vault] }
