# Whether the pod asks for something that this installation offers.
- name: asksUs
  expression: |-
    variables.canInject && ('approle' in variables.ourAnnotations || ('role' in variables.ourAnnotations && size(variables.login) > 0) ||
      (size(variables.namespaceRoles) > 0 &&
        (${askForSecrets}.exists(key, key in variables.ourAnnotations) || variables.hasReferences)))
# The role is empty if the pod uses the role of its namespace.
- name: role
  expression: |-
    'approle' in variables.ourAnnotations ? variables.ourAnnotations.approle.lowerAscii() : variables.ourAnnotations[?'role'].orValue('')
# include pieces/role-id.yaml
# 'approle' for a named AppRole, 'namespace' for a role of the pod's namespace, and 'role' for an existing role of the
# Kubernetes or JWT auth method.
- name: loginMethod
  expression: |-
    !('approle' in variables.ourAnnotations) ? ('role' in variables.ourAnnotations ? 'role' : 'namespace')
    : variables.roleId == '' && size(variables.namespaceRoles) > 0 && (variables.role + '.').startsWith(request.namespace + '.')
      ? 'namespace' : 'approle'
# The lines of vault-env, vault-secrets and vault-as-secret, without comments. The init container refuses more than 100.
- name: lines
  expression: |-
    ['env', 'secrets', 'as-secret'].transformMapEntry(i, key, {key: !(key in variables.ourAnnotations) ? []
      : ('\n' + variables.ourAnnotations[key]).findAll(r'\n[ \t]*[^#\s][^\n]*', 100).map(line, line.trim())})
# The names of the variables in vault-env, and of those marked [optional]. A line can have several: A, B = PATH.
# One name over the limit is enough to notice that there are too many.
- name: writtenEnvNames
  expression: |-
    variables.lines.env.map(line, line.findAll(r'^[A-Za-z_][\w.-]*(\s*,\s*[A-Za-z_][\w.-]*)*', 1)).flatten()
      .join(',').findAll(r'[\w.-]+', 101)
- name: envNames
  expression: variables.writtenEnvNames.distinct()
- name: optionalEnvNames
  expression: |-
    variables.lines.env.map(line, line.findAll(r'^[^=\[]*\[[^\]]*optional', 1).map(text, text.split('[')[0])).flatten()
      .join(',').findAll(r'[\w.-]+', 100)
- name: hasAnnotatedSecrets
  expression: size(variables.lines.env) + size(variables.lines.secrets) > 0 || 'templates' in variables.ourAnnotations
# The warnings also see pods after their references have been rewritten.
- name: hasSecrets
  expression: variables.hasAnnotatedSecrets || variables.hasReferences || variables.containers.exists(c, 'SECRET_REFERENCES' in c.env)
- name: restartsOnChange
  expression: variables.ourAnnotations[?'on-change'].orValue('') == 'restart'
- name: rollsOutOnChange
  expression: variables.ourAnnotations[?'on-change'].orValue('') == 'rollout'
# Whether the pod reads the versions of secrets that the leader has recorded for its revision.
- name: keepsVersions
  expression: variables.rollsOutOnChange && variables.rollouts
- name: isSidecar
  expression: |-
    'renew' in variables.ourAnnotations ? variables.ourAnnotations.renew == 'true'
    : variables.restartsOnChange || (variables.hasSecrets && variables.renew && !variables.rollsOutOnChange)
# include pieces/port.yaml
# How often the sidecar reads the secrets again. It is empty unless the pod has a valid vault-refresh.
- name: refresh
  expression: |-
    !('refresh' in variables.ourAnnotations) ? '' : variables.ourAnnotations.refresh.findAll(r'^(\d{1,5}[hms]){1,3}$', 1)
      .map(time, duration(time) < duration(variables.minRefresh) ? variables.minRefresh : time).join('')
# The folder in which the apps find their files, without a slash at its end.
- name: folder
  expression: variables.ourAnnotations[?'folder'].orValue('/var/run/secrets/boostport.com').findAll(r'^.*[^/]', 1).join('')
- name: listedContainers
  expression: variables.ourAnnotations[?'containers'].orValue('').findAll(r'[^,\s]+', 100)
# include pieces/mesh-containers.yaml
- name: chosenContainers
  expression: |-
    size(variables.listedContainers) == 0 ? variables.containers : variables.containers.filter(c, c.name in variables.listedContainers)
# The apps are the containers that get the secrets. A mesh's containers get only the folder: the mesh may move them
# before ours, and the kubelet would then wait forever for their variables.
- name: apps
  expression: |-
    size(variables.meshContainers) == 0 ? variables.chosenContainers : variables.chosenContainers.filter(c, !(c.name in variables.meshContainers))
# A pod that has nothing but references gets no folder, so that each container sees only what it names.
- name: appsWithFolder
  expression: |-
    !variables.hasReferences || variables.hasAnnotatedSecrets || 'approle' in variables.ourAnnotations || 'role' in variables.ourAnnotations
      ? variables.chosenContainers : []
# The apps that restart after a change, each with its own liveness probe, or with times for the one that it will get:
# every 5 seconds, so that a restart begins soon.
# The probe must fail for 15 seconds before the app restarts, so that a restart of the sidecar doesn't restart the app.
# n failures span n - 1 periods, so n is 15 / period, rounded up, plus 1. Kubernetes' defaults are a timeout of 1 second,
# a period of 10 seconds and a threshold of 3.
- name: restartedApps
  expression: |-
    variables.apps.filter(c, variables.restartsOnChange && (!c.isInit || c.spec.?restartPolicy.orValue('') == 'Always'))
      .map(c, [c.spec.?livenessProbe.orValue({'periodSeconds': 5, 'timeoutSeconds': 3})].map(probe, {
        'container': dyn(c),
        'probe': dyn(probe),
        'action': dyn(probe.?httpGet.orValue(probe.?tcpSocket.orValue({}))),
        'headers': dyn(probe.?httpGet.?httpHeaders.orValue([]).map(h, {'name': h.name, 'value': h.?value.orValue('')})),
        'timeout': dyn([1, int(probe.?timeoutSeconds.orValue(1))].max()),
        'threshold': dyn([[1, int(probe.?periodSeconds.orValue(10))].max()].map(period,
          [3, int(probe.?failureThreshold.orValue(3)), (15 + period - 1) / period + 1].max())[0])
      })[0])
