# WHAT THE POD ASKS FOR with the annotations pod.boostport.com/vault-*.
- name: asksUs
  expression: variables.isUntouched && 'approle' in variables.ours
- name: role
  expression: variables.ours[?'approle'].orValue('').lowerAscii()
# The lines of vault-env and vault-secrets, without comments. The init container refuses more than 100.
- name: lines
  expression: |-
    ['env', 'secrets'].transformMapEntry(i, key, {key:
      ('\n' + variables.ours[?key].orValue('')).findAll(r'\n[ \t]*[^#\s][^\n]*', 100).map(line, line.trim())})
# The names of the variables in vault-env.
- name: names
  expression: variables.lines.env.map(line, line.findAll(r'^[A-Za-z_][\w.-]*', 1)).flatten().distinct()
- name: optionalNames
  expression: |-
    variables.lines.env.filter(line, line.matches(r'^[^=]*\[[^\]]*optional'))
      .map(line, line.findAll(r'^[\w.-]+', 1)).flatten()
- name: hasSecrets
  expression: size(variables.lines.env) + size(variables.lines.secrets) > 0
- name: restarts
  expression: variables.ours[?'on-change'].orValue('') == 'restart'
- name: isSidecar
  expression: |-
    'renew' in variables.ours ? variables.ours.renew == 'true'
    : variables.restarts || (variables.hasSecrets && variables.renew)
# Where the apps find their files.
- name: folder
  expression: "'/var/run/secrets/boostport.com'"
- name: chosen
  expression: variables.ours[?'containers'].orValue('').findAll(r'[^,\s]+', 100)
# The containers that get the secrets.
- name: apps
  expression: variables.containers.filter(c, size(variables.chosen) == 0 || c.name in variables.chosen)
# The containers that restart after a change, by a liveness probe that asks the sidecar. Its failures must span 15
# seconds, so that a restart of the sidecar does not restart the app: n failures span n - 1 periods.
# CEL has no local variables, so `[value].map(name, …)[0]` gives a value a name.
- name: restarted
  expression: |-
    variables.apps.filter(c, variables.restarts && (!c.isInit || c.spec.?restartPolicy.orValue('') == 'Always'))
      .map(c, [c.spec.?livenessProbe.orValue({'periodSeconds': 5, 'timeoutSeconds': 3})].map(probe, {
        'app': dyn(c),
        'probe': dyn(probe),
        'action': dyn(probe.?httpGet.orValue(probe.?tcpSocket.orValue({}))),
        'headers': dyn(probe.?httpGet.?httpHeaders.orValue([]).map(h, {'name': h.name, 'value': h.?value.orValue('')})),
        'timeout': dyn([1, int(probe.?timeoutSeconds.orValue(1))].max()),
        'threshold': dyn([3, int(probe.?failureThreshold.orValue(3)),
          2 + 14 / [1, int(probe.?periodSeconds.orValue(10))].max()].max())
      })[0])
# include pieces/port-and-role-id.yaml

# WHAT IS WRONG with that.
- name: problems
  expression: |-
    # include pieces/problems.cel
    + (size(variables.apps) * size(variables.names) <= 2000 ? []
      : ['vault-env would add more than 2000 variables to the pod: list fewer containers in vault-containers']) +
    (variables.ours[?'renew'].orValue('true') in ['true', 'false'] ? [] : ['vault-renew must be "true" or "false"']) +
    (variables.restarts || !('on-change' in variables.ours) ? [] : ['vault-on-change must be "restart"']) +
    (!variables.restarts ? []
      : !variables.hasSecrets ? ['vault-on-change has no secrets to follow: add vault-env or vault-secrets']
      : !variables.isSidecar ? ['vault-on-change needs the sidecar: remove vault-renew']
      : variables.pod.spec.?restartPolicy.orValue('Always') != 'Always'
        ? ['vault-on-change needs a pod with restartPolicy Always: remove the annotation']
      : variables.restarted
        .filter(one, has(one.probe.exec) || has(one.probe.grpc) || has(one.action.host) ||
          one.action.?protocol.orValue('HTTP1') != 'HTTP1')
        .map(one, 'vault-on-change cannot forward the liveness probe of the container ' + one.app.name +
          ': use httpGet or tcpSocket instead of exec, grpc, host or HTTP2'))
