# This part only produces text. The init container fails with that text, and `kubectl apply` prints it as a warning,
# which is why these checks are not left to the init container. First, the format that each annotation must have.
- name: formats
  expression: |-
    [
      {'key': '^renew$', 'value': '^(true|false)$', 'text': '"true" or "false"'},
      {'key': '^on-change$', 'value': '^(restart|rollout)$', 'text': '"restart" or "rollout"'},
      {'key': '^folder$', 'value': r'^(/\.?[\w@+-][\w.@+-]*)+/?$', 'text': 'the absolute path of a folder, such as /etc/shop/secrets'},
      {'key': '^templates$', 'value': '^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$', 'text': 'the name of one ConfigMap, such as shop-templates'},
      {'key': '^refresh$', 'value': r'^(\d{1,5}[hms]){1,3}$', 'text': 'a time with a unit, such as 30s or 1h'},
      {'key': '^(requests|limits)-cpu$', 'value': r'^(\d{1,6}m|\d{0,3}\.?\d{1,3})$', 'text': 'an amount of CPU, such as 100m'},
      {'key': '^(requests|limits)-(memory|ephemeral-storage)$', 'value': r'^(0|\d{1,9}(\.\d{1,3})?([kMG]|[KMG]i))$', 'text': 'a size, such as 128Mi'}
    ]
- name: formatProblems
  expression: |-
    variables.formats.map(format,
      variables.ourAnnotations.filter(key, key.matches(format.key) && !variables.ourAnnotations[key].matches(format.value)).sort()
        .map(key, 'vault-' + key + ' must be ' + format.text)).flatten()
- name: roleIdAdvice
  expression: |-
    ', or set the annotation pod.boostport.com/vault-role-id' +
    (size(variables.namespaceRoles) == 0 ? '' : ", or remove vault-approle to use the namespace's own role")
# include pieces/conflicts.yaml
- name: loginProblems
  expression: |-
    variables.loginMethod == 'role' && size(variables.login) == 0
      ? ['vault-role is not switched on in this cluster: remove it, or set injection.login.mount in the chart']
    : variables.loginMethod == 'role' && variables.role == '' ? ['vault-role is empty: write the name of a role in Vault']
    : variables.loginMethod != 'approle' && 'role-id' in variables.ourAnnotations
      ? ['vault-role-id is only for a named AppRole: remove it, or add vault-approle'] : []
- name: onChangeProblems
  expression: |-
    !variables.restartsOnChange && !variables.rollsOutOnChange ? []
    : !variables.hasSecrets ? ['vault-on-change has no secrets to follow: add vault-env or vault-secrets']
    : variables.rollsOutOnChange ? (variables.isSidecar ? ['vault-on-change: rollout has no sidecar: remove vault-renew'] : []) +
      variables.pod.spec.?volumes.orValue([]).filter(v, variables.keepsVersions && v.?name.orValue('') == 'kubernetes-vault-versions')
        .map(v, 'the pod already has a volume kubernetes-vault-versions, and kubernetes-vault needs that name: rename yours')
    : !variables.isSidecar ? ['vault-on-change needs the sidecar: remove vault-renew']
    : variables.pod.spec.?restartPolicy.orValue('Always') != 'Always'
      ? ['vault-on-change needs a pod with restartPolicy Always: remove the annotation']
    : variables.restartedApps.filter(app, app.container.spec.?restartPolicy.orValue('') == 'Never')
        .map(app, 'vault-on-change would end the container ' + app.container.name +
          ' for good: remove its restartPolicy Never, or leave it out of vault-containers') +
      variables.restartedApps
        .filter(app, has(app.probe.exec) || has(app.probe.grpc) || has(app.action.host) ||
          app.action.?protocol.orValue('HTTP1') != 'HTTP1')
        .map(app, 'vault-on-change cannot forward the liveness probe of the container ' + app.container.name +
          ': use httpGet or tcpSocket instead of exec, grpc, host or HTTP2')
# The limit of 2000 variables keeps the patch within the API server's cost budget for CEL.
- name: problems
  expression: |-
    variables.conflicts +
    (size(variables.apps) * size(variables.envNames) <= 2000 ? []
      : ['vault-env would add more than 2000 variables to the pod: list fewer containers in vault-containers']) +
    variables.referenceProblems + variables.loginProblems + variables.formatProblems + variables.onChangeProblems
