# Denies a workload whose pods can't start, would start without their secrets, or would outlive a secret. It denies
# only the request that introduces an error, so a workload that already has one can be scaled, restarted and deleted.
# If one of its expressions fails, it denies nothing.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  # Unlike the mutating policies, it can't begin with the name kubernetes-vault. kustomize would take the renaming for that
  # of the policy that warns, and point that policy's binding here.
  name: kubernetes-vault-errors
  labels:
    app: kubernetes-vault
spec:
  failurePolicy: Ignore
  matchConstraints:
    # include pieces/all-namespaces.yaml
    # include pieces/workload-kinds.yaml
  matchConditions:
    # include pieces/workload-conditions.yaml
    # include pieces/concerns-vault.yaml
  # The components of kustomize set these in every validating policy.
  # keep agentAnnotations fromVault
  variables:
    # include pieces/settings.yaml whole
    # include pieces/workload-errors.yaml

    # THE SAME FOR THE WORKLOAD BEFORE AN UPDATE. These are evaluated only if it has an error after the update.
    # include pieces/workload-errors.yaml for oldObject

    # A rollback replaces the whole template. So a workload may lose vault-on-change again as long as it gets no new secret
    # that expires, and one with vault-on-expiry: ignore may return to any revision.
    - name: knownSecrets
      expression: |-
        request.operation == 'CREATE' ? []
        : (variables.old_ignoresExpiry ? variables.unreplacedSecrets
          : 'on-change' in variables.ourAnnotations ? variables.old_unreplacedSecrets : variables.old_expiringSecrets).map(one, one.id)
    - name: newlyExpiring
      expression: |-
        !variables.asksUs ? []
        : variables.unreplacedSecrets.transformList(i, one, one.id in variables.knownSecrets ? [] : [variables.expiryMessages[i]]).flatten()
    - name: newErrors
      expression: |-
        variables.errors.filter(error, request.operation == 'CREATE' || !(error in variables.old_errors)) +
        (size(variables.newlyExpiring) == 0 ? [] : [variables.newlyExpiring[0]])
  validations:
    - expression: size(variables.newErrors) == 0
      # The default is Invalid, on which `kubectl apply --force`, Flux and Argo CD may delete the running workload.
      reason: Forbidden
      # The API server drops a message of more than 5 KiB.
      messageExpression: |-
        variables.newErrors.slice(0, [8, size(variables.newErrors)].min()).join('; ')
      message: the kubernetes-vault annotations are invalid; run `kubernetes-vault check` for details
