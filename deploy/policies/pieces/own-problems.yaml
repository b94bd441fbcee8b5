# This part only produces text. The init container fails with that text, and `kubectl apply` prints it as a warning,
# which is why these checks are not left to the init container. First, the format that each annotation must have.
- name: formats
  expression: |-
    ${formats}
# The regular expressions are written out, because the API server compiles any other again each time that it is used.
- name: malformedAnnotations
  expression: |-
    variables.ourAnnotations.filter(key,
      ${isMalformed})
- name: formatProblems
  expression: |-
    size(variables.malformedAnnotations) == 0 ? [] : variables.formats.map(format,
      variables.malformedAnnotations.filter(key, key in format.names.split(' ')).sort()
        .map(key, 'vault-' + key + ' must be ' + format.text)).flatten()
- name: roleIdAdvice
  expression: |-
    ', or set the annotation pod.boostport.com/vault-role-id' +
    (size(variables.namespaceRoles) == 0 ? '' : ", or remove vault-approle to use the namespace's own role")
# include pieces/conflicts.yaml
- name: loginProblems
  expression: |-
    variables.loginMethod == 'role' && size(variables.login) == 0
      ? ['vault-role is not enabled in this cluster: remove it, or ask your platform team to set injection.login.mount in the chart']
    : variables.loginMethod == 'role' && variables.role == '' ? ['vault-role is empty: specify the name of a role in Vault']
    : variables.loginMethod != 'approle' && 'role-id' in variables.ourAnnotations
      ? ['vault-role-id is only for a named AppRole: remove it, or add vault-approle'] : []
- name: rolloutProblems
  expression: |-
    (variables.isSidecar ? ['vault-on-change: rollout has no sidecar: remove vault-renew'] : []) +
    variables.pod.spec.?volumes.orValue([]).filter(v, variables.keepsVersions && v.?name.orValue('') == 'kubernetes-vault-versions')
      .map(v, 'the pod already has a volume kubernetes-vault-versions, and kubernetes-vault reserves that name: rename yours')
- name: restartedAppProblems
  expression: |-
    variables.restartedApps.filter(app, app.container.spec.?restartPolicy.orValue('') == 'Never')
      .map(app, 'vault-on-change would stop the container ' + app.container.name +
        ' permanently: remove its restartPolicy Never, or leave it out of vault-containers') +
    variables.restartedApps
      .filter(app, has(app.probe.exec) || has(app.probe.grpc) || has(app.action.host) ||
        app.action.?protocol.orValue('HTTP1') != 'HTTP1')
      .map(app, 'vault-on-change cannot forward the liveness probe of the container ' + app.container.name +
        ': use httpGet or tcpSocket instead of exec, grpc, host or HTTP2')
- name: onChangeProblems
  expression: |-
    !variables.restartsOnChange && !variables.rollsOutOnChange ? []
    : !variables.hasSecrets ? ['vault-on-change has no secrets to watch: add vault-env or vault-secrets']
    : variables.rollsOutOnChange ? variables.rolloutProblems
    : !variables.isSidecar ? ['vault-on-change requires the sidecar: remove vault-renew']
    : variables.pod.spec.?restartPolicy.orValue('Always') != 'Always'
      ? ['vault-on-change requires a pod with restartPolicy Always: remove the annotation']
    : variables.restartedAppProblems
- name: tooManyLines
  expression: |-
    ['env', 'secrets', 'as-secret'].filter(key, (key == 'env' && size(variables.envNames) > 100) ||
      (size(variables.lines[key]) == 100 && size(('\n' + variables.ourAnnotations[key]).findAll(r'\n[ \t]*[^#\s]', 101)) > 100))
      .map(key, 'vault-' + key + ' has more than 100 ' + (key == 'env' ? 'variables: use fewer, or request a .env file in vault-secrets'
        : 'lines: use fewer, such as NAME/ = PATH for all fields of a secret'))
# The limit of 2000 variables keeps the patch within the API server's cost budget for CEL.
- name: problems
  expression: |-
    variables.conflicts + variables.tooManyLines +
    (size(variables.apps) * size(variables.envNames) <= 2000 ? []
      : ['vault-env would add more than 2000 variables to the pod: list fewer containers in vault-containers']) +
    variables.referenceProblems + variables.loginProblems + variables.formatProblems + variables.onChangeProblems
