one namespace, with Argo Rollouts:
  ServiceAccount kubernetes-vault/kubernetes-vault in all namespaces:
    - core/nodes (list)
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - discovery.k8s.io/endpointslices (list,watch)
  ServiceAccount kubernetes-vault/kubernetes-vault in shop:
    - apps/deployments (list)
    - apps/deployments,replicasets,statefulsets,daemonsets (get)
    - apps/deployments,statefulsets,daemonsets (get,patch)
    - argoproj.io/rollouts (get,patch)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - batch/jobs (get)
    - core/configmaps named kubernetes-vault-versions (list,create,patch)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/pods (delete)
    - core/pods (list,watch)
    - core/resourcequotas (list)
    - core/resourcequotas (list)
    - policy/poddisruptionbudgets (list)
    - policy/poddisruptionbudgets (list)
a cluster without admission policies:
  ServiceAccount kubernetes-vault/kubernetes-vault in all namespaces:
    - apps/deployments (list)
    - apps/deployments,statefulsets,daemonsets (get,patch)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - core/configmaps named kubernetes-vault-versions (list,create,patch)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/nodes (list)
    - core/pods (list,watch)
    - core/resourcequotas (list)
    - policy/poddisruptionbudgets (list)
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - discovery.k8s.io/endpointslices (list,watch)
with the cluster's writer:
  ServiceAccount kubernetes-vault/kubernetes-vault in all namespaces:
    - apps/deployments (list)
    - apps/deployments,replicasets,statefulsets,daemonsets (get)
    - apps/deployments,statefulsets,daemonsets (get,patch)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - batch/jobs (get)
    - core/configmaps named kubernetes-vault-versions (list,create,patch)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/nodes (list)
    - core/pods (delete)
    - core/pods (list,watch)
    - core/resourcequotas (list)
    - core/resourcequotas (list)
    - policy/poddisruptionbudgets (list)
    - policy/poddisruptionbudgets (list)
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - apps/deployments (list)
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - core/pods (list,watch)
    - discovery.k8s.io/endpointslices (list,watch)
  ServiceAccount kubernetes-vault/kubernetes-vault-writer in kubernetes-vault:
    - core/configmaps named kubernetes-vault-writer (get)
  ServiceAccount kubernetes-vault/kubernetes-vault-writer in all namespaces:
    - core/events (create,patch)
    - core/namespaces (list,watch)
    - core/secrets (get,create,patch)
    - secret.boostport.com/vaultsecrets (get,list,watch)
    - secret.boostport.com/vaultsecrets/status (patch)
vault-secrets:
  ServiceAccount kubernetes-vault/kubernetes-vault-writer in kubernetes-vault:
    - core/configmaps named kubernetes-vault-writer (get)
    - core/secrets named db (get,create,patch)
  ServiceAccount kubernetes-vault/kubernetes-vault-writer in shop:
    - core/secrets named mail (get,create,patch)
