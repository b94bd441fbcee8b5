base:
  ServiceAccount kubernetes-vault/kubernetes-vault in default:
    - apps/deployments (list)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/pods (list,watch)
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - discovery.k8s.io/endpointslices (list,watch)
quick-start:
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - discovery.k8s.io/endpointslices (list,watch)
  ServiceAccount kubernetes-vault/kubernetes-vault in sample-app:
    - apps/deployments (list)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/pods (list,watch)
secured-external-ca:
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - discovery.k8s.io/endpointslices (list,watch)
  ServiceAccount kubernetes-vault/kubernetes-vault in all namespaces:
    - apps/deployments (list)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/pods (list,watch)
  ServiceAccount vault/vault in all namespaces:
    - authentication.k8s.io/tokenreviews (create)
components in one namespace:
  ServiceAccount kubernetes-vault/kubernetes-vault in default:
    - apps/deployments (list)
    - apps/deployments,statefulsets,daemonsets (get,patch)
    - argoproj.io/rollouts (get,patch)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - core/configmaps named kubernetes-vault-versions (list,create,patch)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/pods (list,watch)
    - core/resourcequotas (list)
    - policy/poddisruptionbudgets (list)
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - discovery.k8s.io/endpointslices (list,watch)
  ServiceAccount kubernetes-vault/kubernetes-vault in all namespaces:
    - core/nodes (list)
components in all namespaces:
  ServiceAccount kubernetes-vault/kubernetes-vault in kubernetes-vault:
    - coordination.k8s.io/leases (create)
    - coordination.k8s.io/leases named kubernetes-vault,kubernetes-vault-cluster (get,list,watch,patch)
    - core/events (create,patch)
    - discovery.k8s.io/endpointslices (list,watch)
  ServiceAccount kubernetes-vault/kubernetes-vault in all namespaces:
    - apps/deployments (list)
    - apps/deployments,statefulsets,daemonsets (get,patch)
    - argoproj.io/rollouts (get,patch)
    - authorization.k8s.io/localsubjectaccessreviews (create)
    - core/configmaps named kubernetes-vault-versions (list,create,patch)
    - core/events (create,patch)
    - core/events (list,watch)
    - core/nodes (list)
    - core/pods (list,watch)
    - core/resourcequotas (list)
    - policy/poddisruptionbudgets (list)
