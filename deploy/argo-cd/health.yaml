# A patch for argocd-cm, with which Argo CD shows a VaultSecret's state, and waits for its Secret: docs/how-to/gitops.md.
data:
  resource.customizations.health.secret.boostport.com_VaultSecret: |
    local status = obj.status or {}
    if status.observedGeneration == obj.metadata.generation then
      for _, condition in ipairs(status.conditions or {}) do
        if condition.type == "Ready" then
          return { status = condition.status == "True" and "Healthy" or "Degraded", message = condition.message }
        end
      end
    end
    return { status = "Progressing", message = "Waiting for the cluster's writer. If this lasts, run kubernetes-vault doctor." }
