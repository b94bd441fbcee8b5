# include pieces/ignored-annotations.yaml

# ANNOTATIONS IN THE WRONG PLACE: on a workload or its job template, and not on its pods.
- name: misplacedAnnotations
  expression: |-
    (request.kind.kind == 'Pod' ? [] : [dyn(object), dyn(object).spec.?jobTemplate.orValue({})])
      .transformList(i, outer, outer.?metadata.?annotations.orValue({}).exists(key, !(key in variables.annotations) && (
        key in ${misplacedKeys} ||
        (key.matches(r'^vault\.hashicorp\.com/agent-inject(-secret-.+)?$') && variables.agentAnnotations &&
          dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled')))
        ? ['the annotations have no effect on the ' + request.kind.kind + (i == 0 ? ' itself' : "'s jobTemplate") +
          ': move them to its pod template'] : []).flatten()

# LINES that the init container rejects. A folded line has swallowed the next one: after a path, after a comma, or after a template.
- name: foldedLine
  expression: |-
    [r'^[^=]+= *[\w-]+/[^"\x27{]* = ', r'^[^{]*#[^\s#]*[,;] ?[\w.-]+ ?= ?[^\s#]+/[^\s#]+#',
      r'\}\}[^{}]*\s[\w./-]+ *(\[[^\]]*\] *)?(= *[\w-]+/[^\s#{]+#\w|= +[\w-]+/[\w-]+/)',
      r'\}\}[^{}]*\s([A-Z][A-Z\d_]*|[\w/-]+\.[\w.-]+) +(\[[^\]]*\] *)?= +[^\s{]*\{\{[^}]*(secret|pkiCert) '].join('|')
- name: foldedLineAdvice
  expression: "'this looks like several lines in one, so give each its own line, and in YAML write | instead of >'"
# A path for examples, in the folder that the pod may read.
- name: examplePath
  expression: |-
    [string(variables.namespaceRoles[?'folder'].orValue('secret/apps'))]
      .map(layout, layout + (layout.contains('{namespace}') ? '/db' : '/{namespace}/db'))[0].split('{namespace}').join(request.namespace)
# Only the init container knows what $(NAME) stands for, and which characters outside ASCII are only spacing.
- name: unjudgedLine
  expression: r'\$\(|[^\t -~]'
# The cases are a line that asks for all fields, a line with several names, and a line with one name.
- name: malformedVariables
  expression: |-
    variables.lines.env.filter(line, !line.matches(variables.unjudgedLine)).map(line,
      (!line.contains('{{') && line.matches(r'^\*|^[^=]*\*\s*=|#\*(\s|$)|^[^\s=#]*/[^\s=#]*$|^[A-Za-z_][\w.-]*\s*=\s*[^\s#]*/[^\s#]*$')
        ? ['each environment variable must be listed by name, so write NAME = PATH#FIELD, or A, B = PATH for the fields A and B; ' +
          'for all fields, request a .env file in vault-secrets']
        : line.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[A-Za-z_][\w.-]*)+\s*(\[.*\])?\s*=')
          && !line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine)
        ? (line.matches(r'^[^=]*=\s*[^\s/#{]*/[^\s#]+(\s|$)') ? [] : ['write A, B = PATH, without #FIELD, for the fields A and B'])
        : !line.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[\w.-]+)*\s*(\[.*\])?\s*=\s*([^\s/]*/\S+#\S|.*\{\{)')
        ? ['write NAME = PATH#FIELD, such as DB_PASSWORD = ' + variables.examplePath + '#password']
        : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
      ).map(advice, 'vault-env has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()
- name: malformedFiles
  expression: |-
    variables.lines.secrets.filter(line, !line.matches(variables.unjudgedLine)).map(line,
      (!line.matches(r'^[^\s=]+\s*(\[.*\])?\s*=\s*([^\s/]*/\S|.*\{\{)') ? ['write FILE = PATH, such as db.json = ' + variables.examplePath]
        : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
      ).map(advice, 'vault-secrets has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()
- name: malformedDefinitions
  expression: |-
    ('\n' + variables.ourAnnotations[?'as-secret'].orValue('')).findAll(r'\n[ \t]*[^#\s][^\n]*', 100).map(line, line.trim())
      .filter(line, !line.matches(variables.unjudgedLine)).map(line, (!line.matches(r'^[a-z0-9][a-z0-9.-]*/[\w.-]*\s*(\[.*\])?\s*=\s*([^\s/]*/\S|.*\{\{)')
        ? ['write SECRET/ = PATH, or SECRET/KEY = PATH#FIELD, such as payments-db/ = ' + variables.examplePath]
        : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
      ).map(advice, 'vault-as-secret has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()

# REQUESTS THAT ARE LOST. A misplaced or misspelt annotation is an error only if the app loses secrets by it. Otherwise
# the revision works, and `kubectl rollout undo` must be able to return to it.
- name: getsNoSecrets
  expression: variables.canInject && !variables.asksUs && !('vault.hashicorp.com/agent-inject' in variables.annotations)
- name: misplacedRequests
  expression: |-
    variables.canInject && request.kind.kind != 'Pod' && [dyn(object), dyn(object).spec.?jobTemplate.orValue({})].exists(outer,
      (variables.getsNoSecrets ? ${askForAnything} : variables.asksUs ? ${askForSecrets} : []).exists(key,
        !(key in variables.ourAnnotations) && 'pod.boostport.com/vault-' + key in outer.?metadata.?annotations.orValue({})))
      ? variables.misplacedAnnotations : []
# A key without our prefix may be another tool's.
- name: misspeltRequests
  expression: |-
    variables.unknownAnnotations.filter(message, [message.split(' ')[0]].all(key,
      variables.canInject && key.lowerAscii().matches('b[ost]{2,5}p.*/') && (string(variables.annotations[key]).matches('=.*[/{]') ||
        (variables.getsNoSecrets && key.lowerAscii().matches('/(v[aul]+t|(env|secrets?|templates?|(app)?role)$)') &&
          ${askForAnything}.exists(name, message.endsWith('/vault-' + name))))))
- name: requestWithoutLogin
  expression: |-
    variables.getsNoSecrets && (${askForSecrets} + ['role']).exists(key, key in variables.ourAnnotations) ? [variables.whyNoLogin] : []
# `kubernetes-vault inject`, whose request has no operation, can serve this namespace.
- name: requestInKubeSystem
  expression: |-
    has(request.operation) && request.namespace == 'kube-system' && variables.asksUs
      ? ['pods in kube-system get no secrets from Vault: move the workload to another namespace, or use a real Secret (docs/how-to/real-secrets.md)']
      : []

# The init container requires about 16Mi, even for a token alone. A limit of 0 means none.
- name: tooLittleMemory
  expression: |-
    [variables.ourAnnotations[?'limits-memory'].orValue('0')].filter(limit, size(variables.formatProblems) == 0 &&
      quantity(limit).isGreaterThan(quantity('0')) && !quantity(limit).isGreaterThan(quantity('10Mi')))
      .map(limit, "the init container can't start with vault-limits-memory: " + limit + '; set at least 64Mi, or remove the annotation')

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

# THE ERRORS: the pods can't start, or would start without their secrets. Unlike `problems`, this list stops no pod.
- name: errors
  expression: |-
    variables.misplacedRequests + variables.misspeltRequests + variables.requestWithoutLogin + variables.requestInKubeSystem +
    (!variables.asksUs ? [] : variables.problems + variables.malformedVariables + variables.malformedFiles +
      variables.malformedDefinitions + variables.tooLittleMemory)
