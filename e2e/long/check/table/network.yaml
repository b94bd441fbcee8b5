# NetworkPolicies beside the workload.

- name: everything is denied
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  files:
    deny.yaml: |
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: { name: deny }
      spec: { podSelector: {}, policyTypes: [Ingress, Egress] }
  check: warns
  node: VaultSecretFailed .*NetworkPolic

- name: only ingress is denied
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  files:
    deny.yaml: |
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: { name: deny }
      spec: { podSelector: {}, policyTypes: [Ingress] }
  check: passes
  node: works

- name: everything is denied, but the cluster has a policy that allows egress
  annotations: |
    pod.boostport.com/vault-env: DB_PASSWORD = ./db#password
  files:
    deny.yaml: |
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: { name: deny }
      spec: { podSelector: {}, policyTypes: [Ingress, Egress] }
    allow.yaml: |
      apiVersion: networking.k8s.io/v1
      kind: NetworkPolicy
      metadata: { name: allow }
      spec: { podSelector: {}, policyTypes: [Egress], egress: [{}] }
  input: -f web.yaml -f deny.yaml
  check: warns
  node: works
