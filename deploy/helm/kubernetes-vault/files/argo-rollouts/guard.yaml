# Like ../rollouts/guard.yaml, for Argo Rollouts: docs/how-to/rollouts.md#argo-rollouts. It is a policy of its own, because an
# upgrade can wait for a new policy before it grants the right, but not for a change of an existing one.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault-argo-rollouts
  labels:
    app: kubernetes-vault
    app.kubernetes.io/component: rollouts-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [argoproj.io]
        apiVersions: ['*']
        operations: ['*']
        scope: '*'
        # With its subresources, in case another role grants those. A patch of the status can promote or abort.
        resources: [rollouts/*]
  matchConditions:
    # The chart puts the exact name here. This one holds in whichever namespace an overlay puts the controllers.
    - name: the-controllers
      expression: request.userInfo.username.matches('^system:serviceaccount:[^:]+:kubernetes-vault$')
  variables:
    - name: isUpdate
      expression: request.operation == 'UPDATE' && request.?subResource.orValue('') == ''
    # The old and the new object, without the annotation and without what the API server itself changes with it. The status
    # is compared too, because only the CRD keeps it out of an update. A Rollout with workloadRef has no template.
    - name: rest
      expression: |-
        [dyn(oldObject), dyn(object)].map(it, [
          dyn(it.transformMap(key, value, !(key in ['metadata', 'spec']), value)),
          dyn(it.metadata.transformMap(key, value, !(key in ['generation', 'managedFields']), value)),
          dyn(it.spec.transformMap(key, value, key != 'template', value)),
          dyn(it.spec.?template.orValue({}).transformMap(key, value, key != 'metadata', value)),
          dyn(it.spec.?template.?metadata.orValue({}).transformMap(key, value, key != 'annotations', value)),
          dyn(it.spec.?template.?metadata.?annotations.orValue({}).transformMap(key, value, key != 'pod.boostport.com/vault-versions', value))
        ])
  # The controllers know the guard by the beginning of these messages.
  validations:
    - expression: variables.isUpdate && variables.rest[0] == variables.rest[1]
      message: the controllers of kubernetes-vault may change only the annotation pod.boostport.com/vault-versions
    - expression: |-
        variables.isUpdate &&
          dyn(oldObject).spec.?template.?metadata.?annotations[?'pod.boostport.com/vault-on-change'].orValue('') == 'rollout'
      message: 'the controllers of kubernetes-vault may change only workloads with vault-on-change: rollout'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kubernetes-vault-argo-rollouts
  labels:
    app: kubernetes-vault
    app.kubernetes.io/component: rollouts-guard
  annotations:
    argocd.argoproj.io/sync-wave: '-1'
spec:
  policyName: kubernetes-vault-argo-rollouts
  validationActions: [Deny]
