# FILES THAT AN APP CAN'T READ. First, what the policy that serves the pod has found out about its files.
- name: servesAgent
  expression: |-
    variables.isInjected ? variables.projectedAnnotations.exists(key, key.startsWith('vault.hashicorp.com/'))
    : variables.agentAnnotations && variables.injector_asksAgent && size(variables.injector_unsupported + variables.injector_problems) == 0
- name: guardedFiles
  expression: 'variables.servesAgent ? variables.injector_privateFiles : variables.privateFiles'
- name: access
  expression: |-
    variables.servesAgent
    ? {'readers': dyn(variables.injector_readers),
      'runAsUser': dyn(variables.injector_runAsUser), 'runAsGroup': dyn(variables.injector_runAsGroup),
      'fixedIds': dyn(variables.injector_fixedIds), 'seesSidecar': dyn(variables.injector_seesSidecar)}
    : {'readers': dyn(variables.asksUs || variables.isInjected ? variables.readers : []),
      'runAsUser': dyn(variables.runAsUser), 'runAsGroup': dyn(variables.runAsGroup),
      'fixedIds': dyn(variables.fixedIds), 'seesSidecar': dyn(variables.seesSidecar)}
# The user and group of the files: those of the container that the pod has, or will get.
- name: owner
  expression: |-
    ['runAsUser', 'runAsGroup'].transformMapEntry(i, key, {key: int(
      variables.isInjected ? variables.containers.filter(c, c.name == 'kubernetes-vault')[0].spec.?securityContext[?key]
        .orValue(variables.podSecurityContext[?key].orValue(key == 'runAsUser' ? variables.imageUser : -1))
      : variables.access[key] >= 0 ? variables.access[key]
      : variables.securityContext[?key].orValue(variables.podSecurityContext[?key].orValue(key == 'runAsUser' ? variables.imageUser : -1)))})
# The readers, without our own containers and those that others have added to the pod after ours.
- name: appReaders
  expression: |-
    variables.access.readers.filter(c, !variables.isInjected || (!c.name.matches('^kubernetes-vault(-sidecar)?$') &&
      c.spec.?volumeMounts.orValue([]).exists(one, one.name == 'kubernetes-vault')))
# The IDs that a container without a runAsUser is taken to share with ours. OpenShift gives one user to all containers of
# a pod, which its template doesn't show yet. The author of agent-run-as-user or -group has looked up the image's.
- name: assumedIds
  expression: |-
    request.kind.kind != 'Pod' && variables.isOpenShift ? ['runAsUser']
    : variables.servesAgent && variables.injector_setsContext ? variables.injector_fixedIds : []
# Each such container, with the files that it can't read.
- name: lockedOut
  expression: |-
    size(variables.guardedFiles) == 0 ? []
    : variables.appReaders.filter(c, c.user != variables.owner.runAsUser && !(c.user < 0 && 'runAsUser' in variables.assumedIds))
      .map(c, {'name': dyn(c.name), 'user': dyn(c.user), 'files': dyn(variables.guardedFiles.filter(file,
        !file.mode.matches('[4-7].$') ||
        !(variables.owner.runAsGroup in c.groups || (c.user < 0 && 'runAsGroup' in variables.assumedIds))))})
      .filter(c, size(c.files) > 0)
# The owners that volumes from Vault name, but that their files don't get.
# After the mutation, only our container's description has them.
- name: ignoredOwners
  expression: |-
    (variables.asksUs && variables.hasReferences ? variables.namedOwners.map(user, string(user))
      : !('SECRET_REFERENCES' in variables.injectedNames) ? []
      : variables.injectedEnv.map(one, one.name == 'SECRET_REFERENCES', one.?value.orValue('')).join('')
        .findAll('"owner":[1-9][0-9]*', 1000).map(found, found.substring(size('"owner":'))))
      .filter(user, user != string(variables.owner.runAsUser))
# An fsGroup always helps. So does the owner's user, but that is bad advice if it is root, or the app sees the sidecar.
- name: unreadableFiles
  expression: |-
    (size(variables.ignoredOwners) == 0 ? [] : ['all files from Vault belong to the user ' + string(variables.owner.runAsUser) +
      ', not to ' + variables.ignoredOwners[0] + ": remove the volume's defaultUser or user, or use a real Secret " +
      '(create a VaultSecret: docs/how-to/real-secrets.md)']) +
    variables.lockedOut.map(c,
      'the container ' + c.name + " can't read " + c.files[0].name +
      ' (mode ' + c.files[0].mode + ', user ' + string(variables.owner.runAsUser) + ')' +
      (c.user >= 0 ? ' as user ' + string(c.user) : ' unless its image runs as that user or root') + ': ' +
      (variables.owner.runAsUser == 0 || variables.access.seesSidecar ? ''
        : !('runAsUser' in variables.access.fixedIds) && variables.appReaders.all(one, one.user < 0)
          ? "set the pod's runAsUser to the image's user, or "
        : 'set its runAsUser to ' + string(variables.owner.runAsUser) + ', or ') +
      ((has(variables.podSecurityContext.fsGroup) ? [] : ["set the pod's fsGroup"]) +
        (c.files.all(file, file.mode.matches('[4-7].$')) ? [] : ['use the mode 0440'])).join(' and '))
