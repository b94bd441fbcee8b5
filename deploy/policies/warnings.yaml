# Makes `kubectl apply` print what is wrong with the annotations, ours and those of the Vault Agent Injector. It never
# changes or refuses anything, not even if one of its expressions fails.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  failurePolicy: Ignore
  matchConstraints:
    # include pieces/scope.yaml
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
  variables:
    # include pieces/settings.yaml
    # Whether the policy for the injector's annotations is installed.
    - name: agentAnnotations
      expression: 'true'

    # include pieces/pod.yaml

    # include pieces/own-request.yaml

    # include pieces/agent-request.yaml as injector_

    # THE WARNINGS. A pod arrives here after its mutation, with its problems in the init container.
    - name: warnings
      expression: |-
        (request.kind.kind != 'Pod' && !('approle' in variables.ours) &&
          dyn(object).metadata.?annotations[?'pod.boostport.com/vault-approle'].hasValue()
          ? ['the annotations have no effect on the ' + request.kind.kind + ' itself: move them to its pod template'] : []) +
        (variables.agentAnnotations && variables.injector_asksAgent
          ? (variables.injector_unsupported.map(what, what + ' is not supported') + variables.injector_problems)
            .map(why, 'left to the Vault Agent Injector, because ' + why)
          : variables.asksUs ? variables.problems
          : size(variables.ours) == 0 ? []
          : !('approle' in variables.ours) ? ['the pod names no AppRole: add pod.boostport.com/vault-approle']
          : variables.hasSecrets && !variables.containers.exists(c, 'ANNOTATIONS_PATH' in c.env)
            ? ['vault-env and vault-secrets have no effect with an init container of your own: remove it, and vault-init-container']
          : variables.containers[0].spec.?env.orValue([]).filter(one, one.name == 'INJECTION_PROBLEMS')
            .map(one, string(one.value))) +
        variables.ours
          .filter(key, !key.matches('^(approle|env|secrets|renew|keep-alive|role-id|containers|on-change|init-port|init-container)$'))
          .sort().map(key, 'pod.boostport.com/vault-' + key +
            ' is unknown: use vault-approle, -env, -secrets, -renew, -on-change, -role-id or -containers') +
        variables.lines.env.filter(line, !line.matches(r'^[A-Za-z_][\w.-]*\s*(\[.*\])?\s*=\s*([^\s/]*/\S+#\S|.*\{\{)'))
          .map(line, 'vault-env has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) +
            ': write NAME = PATH#FIELD, such as DB_PASSWORD = secret/shop/db#password') +
        variables.lines.secrets.filter(line, !line.matches(r'^[^\s=]+\s*(\[.*\])?\s*=\s*([^\s/]*/\S|.*\{\{)'))
          .map(line, 'vault-secrets has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) +
            ': write FILE = PATH, such as db.json = database/creds/shop')
  validations:
    - expression: size(variables.warnings) == 0
      # The API server drops a message of more than 5 KiB.
      messageExpression: |-
        variables.warnings.slice(0, [8, size(variables.warnings)].min()).join('; ')
      message: the kubernetes-vault annotations are invalid; run `kubernetes-vault inject` for details
