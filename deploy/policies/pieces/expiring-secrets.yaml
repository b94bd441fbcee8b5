# VARIABLES THAT EXPIRE. A setting: the mounts of KV engines, in addition to the one that has the namespaces' folders.
- name: kvEngines
  expression: '[]'
- name: kvPrefixes
  expression: |-
    (dyn(variables.kvEngines) + [string(variables.namespaceRoles[?'folder'].orValue('secret')), variables.fromVault].map(folder, folder.split('/')[0]))
      .map(mount, string(mount) + '/')
- name: longRunningContainers
  expression: |-
    variables.containers.filter(c, variables.pod.spec.?restartPolicy.orValue('') in ['', 'Always'] &&
      (!c.isInit || c.spec.?restartPolicy.orValue('') == 'Always')).map(c, c.name)
# The lines of vault-env and vault-as-secret from which those containers get a variable.
- name: variableLines
  expression: |-
    variables.lines.env.filter(line, variables.apps.exists(c, c.name in variables.longRunningContainers)) +
    ('\n' + variables.ourAnnotations[?'as-secret'].orValue('')).findAll(r'\n[ \t]*[a-z0-9][^\n]*', 100).map(line, line.trim())
      .filter(line, [line.findAll(r'^[^\s=\[]*', 1)[0]].all(name, variables.envReferences.exists(r,
        name in [r.secret + '/', r.secret + '/' + r.key] && r.container in variables.longRunningContainers)))
# A policy can't ask Vault for an engine's type, so it goes by the shape of the path: MOUNT/creds/ROLE, for example.
# The user name of a static role never changes.
- name: expiringPaths
  expression: |-
    variables.variableLines.filter(line, !line.matches(r'/static-creds?/[^\s#]+#username$'))
      .map(line, line.findAll(r'[=\s"`][\w./$()-]{1,200}/(creds|static-creds?|sts|issue)/[\w.@$()-]{1,200}/?', 3)).flatten()
      .map(found, found.findAll(r'[\w.$].*', 1)[0])
      .filter(path, !path.matches(r'^\.|^kv[\w-]*/|/data/|/$') && !variables.kvPrefixes.exists(prefix, path.startsWith(prefix)))
- name: ignoresExpiry
  expression: variables.ourAnnotations[?'on-expiry'].orValue('') == 'ignore'
- name: undecidedPaths
  expression: |-
    'on-change' in variables.ourAnnotations || variables.ignoresExpiry ? [] : variables.expiringPaths
# A rollout needs the controllers to keep the lease alive, and can't get ahead of a static role's rotation.
- name: expiryAdvice
  expression: |-
    variables.rollouts && variables.loginMethod == 'namespace' && variables.ourAnnotations[?'renew'].orValue('') != 'true' &&
    request.kind.kind != 'Pod' && !variables.expiringPaths.exists(path, path.contains('/static-cred')) &&
    !['strategy', 'updateStrategy'].exists(key, dyn(object).spec[?key].?type.orValue('') in ['Recreate', 'OnDelete'])
      ? 'add pod.boostport.com/vault-on-change: rollout to the pod template' +
        ('renew' in variables.ourAnnotations ? '' : ' (or restart, if the secret lasts less than an hour)')
    : (variables.isSidecar || !('renew' in variables.ourAnnotations) ? '' : 'remove vault-renew, and ') +
      'add pod.boostport.com/vault-on-change: restart to the pod template'
- name: willExpire
  expression: |-
    ' will stop working while the app is running: ' + variables.expiryAdvice +
    ". If the app handles that, or the secret doesn't expire, add pod.boostport.com/vault-on-expiry: ignore"
- name: expiringVariables
  expression: |-
    size(variables.undecidedPaths) == 0 ? [] : ['the environment variable from ' + variables.undecidedPaths[0] + variables.willExpire]
