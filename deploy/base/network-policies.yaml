# Who can connect to the controllers. Where the controllers can connect to is not limited: the ports of the API
# server and of DNS differ between clusters. docs/how-to/hardening.md#limit-the-controllers-outgoing-connections has a policy that limits it.
# This has no effect if the network plugin of the cluster does not enforce policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kubernetes-vault
  namespace: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  podSelector:
    matchLabels:
      app: kubernetes-vault
  policyTypes: [Ingress]
  ingress:
    # Health probes come from the kubelet, which no selector matches.
    - ports:
        - port: 8080
          protocol: TCP
    # Each standby keeps a connection to the leader.
    - from:
        - podSelector:
            matchLabels:
              app: kubernetes-vault
      ports:
        - port: 45680
          protocol: TCP
    # Metrics: change this to the namespace of your Prometheus.
    - from:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: monitoring
          # On OpenShift, pods with hostNetwork are only included with a podSelector.
          podSelector: {}
      ports:
        - port: 9102
          protocol: TCP
