# Makes `kubectl apply` print what is wrong with the annotations. It never refuses anything. The chart and the component
# copy the variables, the namespace selector and the condition `watched` from policy.yaml.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  failurePolicy: Ignore
  matchConstraints:
    namespaceSelector: {}
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods] }
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets, daemonsets] }
      - { apiGroups: [batch], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [jobs, cronjobs] }
  matchConditions:
    - name: watched
      expression: 'true'
    # Warnings about an object that has an owner would only reach its controller.
    - name: applied-by-a-user
      expression: |-
        !has(object.metadata.ownerReferences) && (request.kind.kind != 'Pod' || has(object.metadata.annotations))
  variables: []
  validations:
    - expression: size(variables.warnings) == 0
      # The API server drops a message of more than 5 KiB.
      messageExpression: |-
        variables.warnings.slice(0, [8, size(variables.warnings)].min()).join('; ')
      message: the kubernetes-vault annotations are invalid; run `kubernetes-vault inject` for details
