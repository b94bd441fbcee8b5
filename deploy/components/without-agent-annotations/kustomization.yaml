# Leaves out the policy for the annotations of the Vault Agent Injector. List it after the component injection.
# `kubectl apply` does not delete what is already installed, so also run:
#   kubectl delete mutatingadmissionpolicybinding,mutatingadmissionpolicy kubernetes-vault-agent-annotations
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: { group: admissionregistration.k8s.io, name: kubernetes-vault-agent-annotations }
    patch: |-
      $patch: delete
      apiVersion: admissionregistration.k8s.io/v1
      kind: MutatingAdmissionPolicy
      metadata: { name: kubernetes-vault-agent-annotations }
# The warnings say nothing more about those annotations. kustomize does not create this ConfigMap.
configMapGenerator:
  - name: kubernetes-vault-agent-annotations
    literals: [agentAnnotations=false]
    options: { annotations: { config.kubernetes.io/local-config: 'true' } }
replacements:
  - source: { kind: ConfigMap, name: kubernetes-vault-agent-annotations, fieldPath: data.agentAnnotations }
    targets:
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault }, fieldPaths: ['spec.variables.[name=^agentAnnotations$].expression'] }
      - { select: { kind: ValidatingAdmissionPolicy, name: kubernetes-vault-errors }, fieldPaths: ['spec.variables.[name=^agentAnnotations$].expression'] }
      - { select: { kind: MutatingAdmissionPolicy, name: kubernetes-vault-event-warnings }, fieldPaths: ['spec.variables.[name=^agentAnnotations$].expression'] }
