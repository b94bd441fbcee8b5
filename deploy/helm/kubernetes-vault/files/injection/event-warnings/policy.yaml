# Written by `make generate` from deploy/policies/event-warnings.yaml and its pieces. Change those.
#
# Writes the ignored annotations that `kubectl apply` warns of into the pod's annotation pod.boostport.com/warnings, one on each
# line. A controller makes an Event of them, because no one reads the warnings of a GitOps tool. Mistakes that keep a
# pod from starting are not among them: the init container reports those, except on Windows, where it can't run.
#
# It changes nothing else, and never refuses a pod, not even if one of its expressions fails.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  # The chart, and event-warnings/kustomization.yaml, replace the name and remove the namespace.
  name: kubernetes-vault
  namespace: event-warnings
  labels:
    app: kubernetes-vault
spec:
  failurePolicy: Ignore
  # It looks again after a webhook has changed the pod.
  reinvocationPolicy: IfNeeded
  matchConstraints:
    # The API server's defaults are written out, here and as each rule's scope. Otherwise Argo CD 3.4 and older, with
    # server-side apply, show the policy as OutOfSync.
    matchPolicy: Equivalent
    objectSelector: {}
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, kubernetes-vault] }
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: '*' }
  matchConditions:
    - name: watched
      expression: 'true'
    - name: annotated
      expression: |-
        object.metadata.?annotations.orValue({}).exists(key, key.matches('(?i)vault|b[ost]{2,5}p')) ||
        object.metadata.?labels[?'pod.boostport.com/vault-approle'].hasValue() ||
        object.spec.?imagePullSecrets.orValue([]).exists(s, s.?name.orValue('').startsWith('from-vault.')) ||
        // A volume from Vault can name an owner that its files don't get.
        dyn(object).spec.?volumes.orValue([]).exists(v, has(v.secret) && v.secret.?secretName.orValue('').startsWith('from-vault.') ||
          has(v.projected) && v.projected.?sources.orValue([]).exists(s, s.?secret.?name.orValue('').startsWith('from-vault.')))
  variables:
    # The Helm chart or the kustomize component replaces these values, which the chart's values.yaml explains. They are not
    # parameters in a ConfigMap, because the API server would refuse every pod of the cluster while that ConfigMap is missing.
    # Overlays patch the settings by their position, so every policy has all of them, and a new one goes last.
    - name: image
      expression: "'kubernetes-vault-init:3.0.0'"
    - name: env
      expression: "{'VAULT_ADDR': 'https://vault.vault:8200'}"
    # [{'approle': 'web', 'namespaces': '^shop$', 'roleId': '…'}]
    - name: roleIds
      expression: '[]'
    - name: renew
      expression: 'true'
    - name: caConfigMap
      expression: "''"
    - name: caKey
      expression: "'ca.crt'"
    - name: clientCertificateSecret
      expression: "''"
    - name: resources
      expression: "{'requests': {'cpu': '10m', 'memory': '64Mi'}, 'limits': {'memory': '128Mi'}}"
    - name: securityContext
      expression: |-
        {'runAsNonRoot': dyn(true), 'allowPrivilegeEscalation': dyn(false), 'readOnlyRootFilesystem': dyn(true),
          'capabilities': dyn({'drop': ['ALL']}), 'seccompProfile': dyn({'type': 'RuntimeDefault'})}
    # Limits that the init container gets only if every container of the pod has one.
    - name: matchingLimits
      expression: "{'cpu': '250m', 'memory': '128Mi', 'ephemeral-storage': '64Mi'}"
    - name: minRefresh
      expression: "'30s'"
    # {'mount': 'kubernetes', 'type': 'kubernetes', 'audience': 'vault'}: where pods log in with an existing role. Empty if they cannot.
    - name: login
      expression: '{}'
    # {'mount': 'pods', 'loginMount': 'accounts', 'audience': 'kubernetes-vault', 'folder': 'secret/apps'}, or empty.
    # The optional key 'controllers' is the HOST:PORT to which pods open reverse connections.
    - name: namespaceRoles
      expression: '{}'
    # The service mesh: 'istio', 'linkerd', or empty.
    - name: mesh
      expression: "''"
    # {'excludeVault': 'false', 'defaultInboundPorts': '9090', 'defaultOutboundPorts': '3306,5432'}. Each key is optional.
    - name: meshOptions
      expression: '{}'
    # [{'name': 'registry'}]: the Secrets in each app's namespace with which the kubelet pulls our image.
    - name: imagePullSecrets
      expression: '[]'
    # The chart sets this to true if the cluster has OpenShift's API, because `kubernetes-vault inject` sees no namespaces.
    - name: isOpenShift
      expression: "'openshift.io/sa.scc.uid-range' in dyn(namespaceObject).metadata.?annotations.orValue({})"
    # Whether the API server derives a pod's own limits from those of its containers. The chart sets this to false before 1.37.
    - name: derivesPodLimits
      expression: 'true'
    # Whether the policy for the injector's annotations is installed.
    - name: agentAnnotations
      expression: 'true'
    # Whether the controllers roll out workloads.
    - name: rollouts
      expression: 'true'

    # The user of our image, and the port on which our container listens unless the pod names another.
    - name: imageUser
      expression: '65532'
    - name: defaultPort
      expression: '50000'
    # For the warnings and for `kubernetes-vault inject`, the pod can also be the template of a workload.
    - name: pod
      expression: |-
        request.kind.kind in ['Pod', 'Event'] ? dyn(object)
        : request.kind.kind == 'CronJob' ? dyn(object).spec.jobTemplate.spec.template
        : dyn(object).spec.template
    - name: annotations
      expression: variables.pod.?metadata.?annotations.orValue({})
    # The annotations pod.boostport.com/vault-*, without that prefix.
    # vault-refresh-at is left out, because it is meant for running pods and asks nothing of a new one.
    - name: ourAnnotations
      expression: |-
        variables.annotations.filter(key, key.startsWith('pod.boostport.com/vault-') && key != 'pod.boostport.com/vault-refresh-at')
          .transformMapEntry(i, key, {key.substring(size('pod.boostport.com/vault-')): string(variables.annotations[key]).trim()})
    - name: podOs
      expression: variables.pod.spec.?os.?name.orValue('')
    - name: podSecurityContext
      expression: variables.pod.spec.?securityContext.orValue({})
    # All containers, each with its JSON path and the names of its variables.
    - name: containers
      expression: |-
        ['initContainers', 'containers'].map(kind, variables.pod.spec[?kind].orValue([]).transformList(i, c, {
          'name': dyn(c.?name.orValue('')),
          'path': dyn('/spec/' + kind + '/' + string(i)),
          'isInit': dyn(kind == 'initContainers'),
          'env': dyn(c.?env.orValue([]).map(entry, entry.?name.orValue(''))),
          'spec': dyn(c)
        })).flatten()
    # By its path, each container with its user and groups. Here and below, -1 stands for a user or group that the manifest
    # doesn't set. As root, a container reads any file, unless it drops that capability.
    - name: identities
      expression: |-
        variables.containers.transformMapEntry(i, c, {string(c.path): [c.spec.?securityContext.orValue({})].map(own, {
          'name': dyn(c.name), 'path': dyn(c.path), 'spec': dyn(c.spec),
          'user': dyn(own.?runAsUser.orValue(variables.podSecurityContext.?runAsUser.orValue(-1))),
          'groups': dyn([own.?runAsGroup.orValue(variables.podSecurityContext.?runAsGroup.orValue(-1))].filter(id, id >= 0) +
            variables.podSecurityContext.?supplementalGroups.orValue([])),
          'rootReadsAll': dyn(own.?privileged.orValue(false) ||
            own.?capabilities.?add.orValue([]).exists(name, name in ['ALL', 'DAC_OVERRIDE', 'DAC_READ_SEARCH']) ||
            !own.?capabilities.?drop.orValue([]).exists(name, name.lowerAscii() in ['all', 'dac_override']))
        })[0]})
    # A pod with vault-init-container already has an init container, its own or another policy's. So no pod gets two, in
    # whichever order the policies run. A mirror pod can't be changed: it only shows what a kubelet runs from a file.
    - name: canInject
      expression: "!('init-container' in variables.ourAnnotations || 'kubernetes.io/config.mirror' in variables.annotations)"

    # A reference is a place where the pod names a Secret that we serve from Vault: docs/how-to/charts.md. Each reference
    # is pointed at a volume in memory, and the init container gets a description of what to write there.
    #
    # A setting: the folder in Vault that holds the secrets for the names from-vault.NAME, such as 'secret/apps/{namespace}'.
    # If it is empty, those names are left alone.
    - name: fromVault
      expression: "''"
    # The other names that we serve. Each line of vault-as-secret begins with one: `NAME/ = PATH` or `NAME/KEY = PATH#FIELD`.
    - name: definedSecrets
      expression: |-
        !('as-secret' in variables.ourAnnotations) ? []
        : ('\n' + variables.ourAnnotations['as-secret']).findAll(r'\n[ \t]*[a-z0-9][a-z0-9.-]*/', 100)
          .map(start, start.findAll('[a-z0-9.-]+', 1)[0])
    # The pod's `secret` and `projected` volumes, both in the form of a projected one. A source of another kind has no name.
    # Kubernetes' default mode is 0644, which is 420 in decimal.
    - name: secretVolumes
      expression: |-
        variables.pod.spec.?volumes.orValue([]).transformList(i, v, !has(v.secret) && !has(v.projected) ? [] : [{
          'name': dyn(v.?name.orValue('')),
          'path': dyn('/spec/volumes/' + string(i)),
          'kind': dyn(has(v.secret) ? 'secret' : 'projected'),
          'defaultMode': dyn((has(v.secret) ? v.secret : v.projected).?defaultMode.orValue(420)),
          'owner': dyn(dyn(has(v.secret) ? v.secret : v.projected).?defaultUser.orValue(-1)),
          'sources': dyn((has(v.secret) ? [dyn(v.secret)] : v.projected.?sources.orValue([]).map(s, dyn(s.?secret.orValue({})))).map(s, {
            'name': dyn(has(v.secret) ? s.?secretName.orValue('') : s.?name.orValue('')),
            'optional': dyn(s.?optional.orValue(false)),
            'items': dyn(s.?items.orValue([]))}))
        }]).flatten()
    # The Secrets that the pod's variables and volumes name, those of them that are meant to be virtual, and those that we serve.
    - name: namedSecrets
      expression: |-
        variables.containers.map(c,
          c.spec.?env.orValue([]).map(e, has(e.valueFrom) && has(e.valueFrom.secretKeyRef), e.valueFrom.secretKeyRef.?name.orValue('')) +
          c.spec.?envFrom.orValue([]).map(e, e.?secretRef.?name.orValue(''))).flatten() +
        variables.pod.spec.?volumes.orValue([]).map(v, has(v.secret) || has(v.projected), has(v.secret) ? [v.secret.?secretName.orValue('')]
          : v.projected.?sources.orValue([]).map(s, s.?secret.?name.orValue(''))).flatten()
    - name: virtualSecrets
      expression: |-
        [variables.definedSecrets].map(defined, variables.namedSecrets.filter(name, name in defined || name.startsWith('from-vault.')))[0]
    - name: vaultSecrets
      expression: |-
        variables.fromVault != '' ? variables.virtualSecrets : variables.virtualSecrets.filter(name, name in variables.definedSecrets)
    # No pod gets two init containers, so an app that has moved here with the Vault Agent Injector's annotations keeps those.
    # The Event with which the controllers probe this policy has no spec, and uses an annotation to stand for a reference.
    - name: hasReferences
      expression: |-
        request.kind.kind == 'Event'
          ? 'as-secret' in variables.ourAnnotations && (variables.ourAnnotations['as-secret'] == '' || variables.fromVault != '')
        : size(variables.vaultSecrets) > 0 && !('vault.hashicorp.com/agent-inject' in variables.annotations &&
          variables.ourAnnotations.all(key, key in ['refresh-at', 'keep-alive', 'keep-pods', 'init-port']) &&
          dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled')

    - name: volumeReferences
      expression: |-
        !variables.hasReferences ? [] : variables.secretVolumes.filter(v, v.sources.exists(s, s.name in variables.vaultSecrets))
    # The containers that mount one of those volumes, with the init containers last.
    - name: volumeReaders
      expression: |-
        size(variables.volumeReferences) == 0 ? []
        : (variables.containers.filter(c, !c.isInit) + variables.containers.filter(c, c.isInit)).filter(c,
          variables.volumeReferences.exists(v, c.spec.?volumeMounts.orValue([]).exists(mount, mount.?name.orValue('') == v.name)))
          .map(c, variables.identities[c.path])
    # The owners other than root that those volumes name for their files, with `defaultUser` or an item's `user`.
    - name: namedOwners
      expression: |-
        variables.volumeReferences.map(v, [string(v.owner)] + v.sources.map(s, s.items.map(item, string(item.?user.orValue(-1)))).flatten())
          .flatten().filter(user, user.matches('^[1-9][0-9]*$')).map(user, int(user))
    # PostgreSQL and ssh refuse a key that belongs to another user. So if a volume has a file that others may not read (the
    # mode's last octal digit is below 4), our container should run as its first reader that isn't root. -1 if there is none.
    # A named owner comes first, except on OpenShift, which would refuse the pod for a user outside of the namespace's range.
    - name: userForVolumes
      expression: |-
        size(variables.volumeReferences) == 0 ? -1
        : size(variables.namedOwners) > 0 && !variables.isOpenShift ? variables.namedOwners[0]
        : variables.volumeReaders.filter(c, c.user > 0 && variables.volumeReferences.exists(v,
          c.spec.volumeMounts.exists(mount, mount.?name.orValue('') == v.name) &&
          v.sources.exists(s, (size(s.items) == 0 ? [v.defaultMode] : s.items.map(item, item.?mode.orValue(v.defaultMode)))
            .exists(mode, mode % 8 < 4)))).map(c, int(c.user))[?0].orValue(-1)

    # Whether the pod asks for something that this installation offers.
    - name: asksUs
      expression: |-
        variables.canInject && ('approle' in variables.ourAnnotations || ('role' in variables.ourAnnotations && size(variables.login) > 0) ||
          (size(variables.namespaceRoles) > 0 &&
            (['env', 'secrets', 'templates'].exists(key, key in variables.ourAnnotations) || variables.hasReferences)))
    # The role is empty if the pod uses the role of its namespace.
    - name: role
      expression: |-
        'approle' in variables.ourAnnotations ? variables.ourAnnotations.approle.lowerAscii() : variables.ourAnnotations[?'role'].orValue('')
    # The role_id of a named AppRole is an identifier, not a secret: it appears in the spec of every pod that uses the role.
    - name: roleId
      expression: |-
        variables.ourAnnotations[?'role-id'].orValue(
          variables.roleIds.filter(entry, entry.approle == variables.role && request.namespace.matches(entry.namespaces))
            .map(entry, string(entry.roleId))[?0].orValue(''))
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
    - name: hasAnnotatedSecrets
      expression: size(variables.lines.env) + size(variables.lines.secrets) > 0 || 'templates' in variables.ourAnnotations
    # The warnings also see pods after their references have been rewritten.
    - name: hasSecrets
      expression: variables.hasAnnotatedSecrets || variables.hasReferences || variables.containers.exists(c, 'SECRET_REFERENCES' in c.env)
    - name: restartsOnChange
      expression: variables.ourAnnotations[?'on-change'].orValue('') == 'restart'
    - name: rollsOutOnChange
      expression: variables.ourAnnotations[?'on-change'].orValue('') == 'rollout'
    - name: isSidecar
      expression: |-
        'renew' in variables.ourAnnotations ? variables.ourAnnotations.renew == 'true'
        : variables.restartsOnChange || (variables.hasSecrets && variables.renew && !variables.rollsOutOnChange)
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
    # The containers that a pod declares only to tune its mesh. One that the pod lists is an app, and so is a gateway, which
    # is the pod's only container.
    - name: meshContainers
      expression: |-
        variables.containers.map(c, c.name.matches('^(istio|linkerd)-(proxy|init|validation|network-validator)$') &&
          !(c.name in variables.listedContainers) && (c.isInit || size(variables.pod.spec.containers) > 1), c.name)
    - name: chosenContainers
      expression: |-
        size(variables.listedContainers) == 0 ? variables.containers : variables.containers.filter(c, c.name in variables.listedContainers)
    # The apps are the containers that get the secrets. A mesh's containers get only the folder: the mesh may move them
    # before ours, and the kubelet would then wait forever for their variables.
    - name: apps
      expression: |-
        size(variables.meshContainers) == 0 ? variables.chosenContainers : variables.chosenContainers.filter(c, !(c.name in variables.meshContainers))

    # The mode of a file that has none of its own. Helm reads an unquoted 0440 as a number, and writes it in decimal: 288.
    - name: defaultMode
      expression: |-
        [variables.env[?'CREDENTIALS_MODE'].orValue('0444')].map(mode,
          {'256': '0400', '288': '0440', '292': '0444', '384': '0600', '416': '0640', '432': '0660', '436': '0664'}[?mode].orValue(mode))[0]
    # The files with their modes, as in `tls.key [0600] = PATH`. The name is only for warnings, so 60 characters are enough.
    - name: files
      expression: |-
        variables.lines.secrets.map(line, {
          'name': line.findAll(r'^[^\s=\[]{0,60}', 1).join(''),
          'mode': line.findAll(r'^[^=\[]*\[([^\]]*\s)?0?[0-7]{3}\b', 1).map(text, '0' + text.findAll('...$', 1)[0])[?0]
            .orValue(variables.defaultMode)}) +
        ('templates' in variables.ourAnnotations ? [{'name': 'the files of vault-templates', 'mode': string(variables.defaultMode)}] : []) +
        (!variables.hasSecrets || 'WRITE_TOKEN' in variables.env || 'TOKEN_FILE' in variables.env
          ? [{'name': 'the token', 'mode': string(variables.defaultMode)}] : [])
    # A user or group in the settings is fixed: no file changes it.
    - name: fixedIds
      expression: "['runAsUser', 'runAsGroup'].filter(key, key in variables.securityContext)"
    # Otherwise our container inherits the pod's user and group, except that it doesn't become root.
    - name: leavesRoot
      expression: variables.podSecurityContext.?runAsUser.orValue(-1) == 0 && !('runAsUser' in variables.fixedIds)
    - name: defaultUser
      expression: 'variables.leavesRoot ? variables.imageUser : int(variables.podSecurityContext.?runAsUser.orValue(variables.imageUser))'
    - name: defaultGroup
      expression: int(variables.securityContext[?'runAsGroup'].orValue(variables.podSecurityContext.?runAsGroup.orValue(-1)))
    # Our container has no right to change a file's owner. To let an app read a private file, it runs with the app's group or
    # user instead. A file is private if its mode locks some containers out. With an fsGroup, all containers share the group.
    - name: privateFiles
      expression: |-
        variables.files.filter(file, !file.mode.matches(has(variables.podSecurityContext.fsGroup) ? '[4-7].$' : '[4-7]{2}$'))
    # The apps that a mode can lock out, with the init containers last.
    # A mesh's containers must keep their own users, so they don't count.
    - name: readers
      expression: |-
        size(variables.privateFiles) == 0 ? []
        : (variables.apps.filter(c, !c.isInit) + variables.apps.filter(c, c.isInit)).map(c, variables.identities[c.path])
          .filter(c, !(c.name in variables.meshContainers) && !(c.user == 0 && c.rootReadsAll))
    # If a private file is readable by its group: the groups that all readers have. Only three are tried, to bound the cost.
    - name: sharedGroups
      expression: |-
        'runAsGroup' in variables.fixedIds || !variables.privateFiles.exists(file, file.mode.matches('[4-7].$')) ? []
        : [variables.defaultGroup, int(variables.readers[?0].?groups[?0].orValue(-1)),
            int(variables.podSecurityContext.?supplementalGroups[?0].orValue(-1))]
          .filter(group, variables.readers.all(c, group in c.groups))
    # The group that our container takes for the sake of the files, or -1 if it keeps its default.
    - name: groupForFiles
      expression: |-
        size(variables.privateFiles) == 0 || size(variables.sharedGroups) == 0 || variables.defaultGroup in variables.sharedGroups
          ? -1 : variables.sharedGroups[0]
    # The users of the readers for which that group is not enough.
    - name: lockedOutUsers
      expression: |-
        variables.readers.filter(c, variables.privateFiles.exists(file, !file.mode.matches('[4-7].$') ||
          !((variables.groupForFiles >= 0 ? variables.groupForFiles : variables.defaultGroup) in c.groups))).map(c, int(c.user))
    # If the apps can see the sidecar's process, it doesn't take an app's user for the files, because that app could then read
    # the sidecar's token through /proc. A runAsUser for the whole pod still applies to it.
    - name: seesSidecar
      expression: |-
        variables.isSidecar && (variables.pod.spec.?shareProcessNamespace.orValue(false) || variables.pod.spec.?hostPID.orValue(false))
    - name: keepsUser
      expression: "'runAsUser' in variables.fixedIds || variables.seesSidecar"
    # The user that our container takes for the sake of the files, or -1: the first of those users that isn't root.
    - name: userForFiles
      expression: |-
        size(variables.privateFiles) == 0 || variables.keepsUser || variables.defaultUser in variables.lockedOutUsers ? -1
        : variables.lockedOutUsers.filter(user, user != 0)[?0].orValue(-1)
    # What the patch writes into the securityContext of our containers. The files of the annotations come first: their modes
    # are fixed, while the init container can widen those in the volumes of references.
    - name: runAsUser
      expression: |-
        variables.userForFiles >= 0 ? variables.userForFiles
        : variables.userForVolumes >= 0 && size(variables.lockedOutUsers) == 0 && !variables.keepsUser ? variables.userForVolumes
        : variables.leavesRoot ? variables.imageUser : -1
    - name: runAsGroup
      expression: variables.groupForFiles

    - name: osProblems
      expression: |-
        variables.podOs != 'windows' && variables.pod.spec.?nodeSelector[?'kubernetes.io/os'].orValue('') != 'windows' ? []
        : ['this is a Windows pod, and the init container that gets secrets from Vault runs only on Linux: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)']

    # WHAT THE POD ASKS FOR with the annotations of the Vault Agent Injector, here without their prefix.
    - name: injector_agent
      expression: |-
        variables.annotations.map(key, string(key)).filter(key, key.startsWith('vault.hashicorp.com/')).sort()
          .transformMapEntry(i, key, {key.substring(size('vault.hashicorp.com/')): string(variables.annotations[key])})
    - name: injector_agentFlags
      expression: variables.injector_agent.filter(key, variables.injector_agent[key] in ['true', 'True', 'TRUE', 't', 'T', '1'])
    # The label is checked here, too: the warnings cover all namespaces, and an overlay may replace the selector. Any other
    # annotation of ours leaves the pod to our own policy or, like vault-agent-annotations: disabled, to the injector.
    - name: injector_asksAgent
      expression: |-
        variables.canInject && variables.ourAnnotations.all(key, key in ['refresh-at', 'keep-alive', 'keep-pods', 'init-port']) &&
        'agent-inject' in variables.injector_agentFlags && variables.injector_agent[?'agent-inject-status'].orValue('') != 'injected' &&
        dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled'
    - name: injector_role
      expression: |-
        variables.injector_agent[?(variables.injector_agent[?'role'].orValue('') != '' ? 'role' : 'auth-config-role')].orValue('').lowerAscii()
    - name: injector_isSidecar
      expression: "!('agent-pre-populate-only' in variables.injector_agentFlags)"
    # Where the apps find their files.
    - name: injector_folder
      expression: variables.injector_agent[?'secret-volume-path'].orValue('/vault/secrets')
    - name: injector_listedContainers
      expression: variables.injector_agent[?'agent-inject-containers'].orValue('').findAll(r'[^,\s]+', 100)
    # The containers that a pod declares only to tune its mesh. One that the pod lists is an app, and so is a gateway, which
    # is the pod's only container.
    - name: injector_meshContainers
      expression: |-
        variables.containers.map(c, c.name.matches('^(istio|linkerd)-(proxy|init|validation|network-validator)$') &&
          !(c.name in variables.injector_listedContainers) && (c.isInit || size(variables.pod.spec.containers) > 1), c.name)
    # The containers that get the secrets. As with the injector, the init containers always do.
    - name: injector_apps
      expression: variables.containers.filter(c, size(variables.injector_listedContainers) == 0 || c.name in variables.injector_listedContainers || c.isInit)
    - name: injector_appsWithFolder
      expression: variables.injector_apps
    # An ordinary init container has ended before the apps start, so only a sidecar has to avoid their ports.
    - name: injector_takenPorts
      expression: |-
        !variables.injector_isSidecar ? [] : variables.containers.map(c, has(c.spec.ports), c.spec.ports.map(port, port.?containerPort.orValue(0))).flatten()
    # The port on which the init container waits for the controller, and a sidecar answers probes. If an app has the default,
    # it is the first free one above Linux's ephemeral ports.
    # A vault-init-port that is not an unprivileged port is ignored here, and reported by the controllers.
    - name: injector_port
      expression: |-
        ('init-port' in variables.ourAnnotations
          ? variables.ourAnnotations['init-port'].findAll(r'^\d{4,5}$', 1).map(text, int(text)).filter(port, port >= 1024 && port <= 65535)
          : !(variables.defaultPort in variables.injector_takenPorts) ? [] : [61000, 61001, 61002].filter(port, !(port in variables.injector_takenPorts))
        )[?0].orValue(variables.defaultPort)
    # The role_id of a named AppRole is an identifier, not a secret: it appears in the spec of every pod that uses the role.
    - name: injector_roleId
      expression: |-
        variables.ourAnnotations[?'role-id'].orValue(
          variables.roleIds.filter(entry, entry.approle == variables.injector_role && request.namespace.matches(entry.namespaces))
            .map(entry, string(entry.roleId))[?0].orValue(''))
    # How the pod logs in. An app that has moved to an AppRole stays there, and the others keep their role, if they can.
    - name: injector_loginMethod
      expression: "variables.injector_roleId == '' && size(variables.login) > 0 ? 'role' : 'approle'"
    - name: injector_keepsRole
      expression: variables.injector_loginMethod == 'role'
    # The mounts of the injector's own volume that the pod has declared: [{'path': '/spec/…/volumeMounts/0', 'subPath': 'db'}]
    - name: injector_injectorVolumeMounts
      expression: |-
        variables.pod.spec.?volumes.orValue([]).exists(one, one.name == 'vault-secrets') ? []
        : variables.containers.map(c, c.spec.?volumeMounts.orValue([]).transformList(i, one, one.name != 'vault-secrets' ? []
          : [{'path': c.path + '/volumeMounts/' + string(i), 'subPath': string(one.?subPath.orValue(''))}]).flatten()).flatten()

    # WHAT ONLY AN APP THAT KEEPS ITS ROLE CAN ASK FOR. For an app with an AppRole, there are no such options.
    - name: injector_options
      expression: |-
        variables.injector_agent.filter(key, variables.injector_keepsRole && variables.injector_agent[key].trim() != '')
          .transformMapEntry(i, key, {key: variables.injector_agent[key].trim()})
    - name: injector_address
      expression: variables.injector_options[?'service'].orValue(variables.env[?'VAULT_ADDR'].orValue(''))
    - name: injector_isOtherVault
      expression: variables.injector_address.findAll('[^/]+', 20) != variables.env[?'VAULT_ADDR'].orValue('').findAll('[^/]+', 20)
    # The annotations about TLS that have an effect. Vault is always verified: in place of tls-skip-verify, as the chart says.
    - name: injector_tls
      expression: |-
        (['client-cert', 'client-key'] + ('tls-skip-verify' in variables.injector_agentFlags ? [] : ['ca-cert', 'tls-server-name']))
          .filter(key, key in variables.injector_options && variables.injector_address.startsWith('https:'))

    # The folders of single secrets, other than the main one.
    - name: injector_otherFolders
      expression: |-
        variables.injector_options.filter(key, key.startsWith('secret-volume-path-') &&
          ['secret-', 'template-', 'template-file-'].exists(kind, ('agent-inject-' + kind + key.substring(size('secret-volume-path-'))) in variables.injector_options))
          .map(key, '/' + variables.injector_options[key].findAll('[^/]+', 100).join('/')).sort().distinct()
          .filter(path, path != '/' + variables.injector_folder.findAll('[^/]+', 100).join('/'))

    # The mounts of all containers. `folder` is the mountPath with exactly one slash at each end.
    - name: injector_mounts
      expression: |-
        variables.containers.map(c, c.spec.?volumeMounts.orValue([]).filter(one, one.?subPathExpr.orValue('') == '').map(one, {
          'container': string(c.name), 'name': string(one.name), 'subPath': string(one.?subPath.orValue('')),
          'folder': '/' + string(one.mountPath).findAll('[^/]+', 100).join('/') + '/'})).flatten()
    - name: injector_podVolumes
      expression: variables.pod.spec.?volumes.orValue([])
    - name: injector_automountsToken
      expression: variables.pod.spec.?automountServiceAccountToken.orValue(true)

    # THE TOKEN. Ours gets the audience of the one that the agent would use, which is what the role expects.
    - name: injector_tokens
      expression: |-
        variables.injector_podVolumes.map(volume, volume.?projected.?sources.orValue([]).filter(one, has(one.serviceAccountToken)).map(one, {
          'volume': string(volume.name), 'file': string(one.serviceAccountToken.?path.orValue('')),
          'audience': string(one.serviceAccountToken.?audience.orValue(''))})).flatten()
    - name: injector_tokenVolume
      expression: variables.injector_options[?'agent-service-account-token-volume-name'].orValue('')
    - name: injector_tokenPath
      expression: |-
        ['path', 'token-path', 'token_path'].map(key, variables.injector_options[?('auth-config-' + key)].orValue(''))
          .filter(path, path != '')[?0].orValue('')
    # The first one counts, and '' is the API server's own. There is none if the agent reads anything but a projected token.
    - name: injector_audiences
      expression: |-
        (variables.injector_tokenPath != '' ? variables.injector_tokens.filter(token,
            variables.injector_mounts.exists(one, one.name == token.volume && one.folder + token.file == variables.injector_tokenPath) ||
            (token.volume == variables.injector_tokenVolume &&
              variables.injector_tokenPath == '/var/run/secrets/vault.hashicorp.com/serviceaccount/' + token.file))
          : variables.injector_tokenVolume != '' ? variables.injector_tokens.filter(token, token.volume == variables.injector_tokenVolume)
          // The injector takes the first such mount, and Kubernetes gives each container one.
          : variables.injector_mounts.filter(one, one.folder.contains('serviceaccount') &&
              (!variables.injector_automountsToken || one.container == variables.pod.spec.containers[?0].?name.orValue('')))
            .map(one, variables.injector_tokens.filter(token, token.volume == one.name)).flatten()
        ).map(token, string(token.audience)) +
        ((variables.injector_tokenPath == '' ? variables.injector_tokenVolume == ''
            : variables.injector_tokenPath.matches(r'^(/var)?/run/secrets/kubernetes\.io/serviceaccount/token$')) &&
          variables.injector_mounts.all(one, one.folder != '/var/run/secrets/kubernetes.io/serviceaccount/' ||
            variables.injector_tokens.exists(token, token.volume == one.name)) ? [''] : [])

    # THE FILES THAT THE AGENT READS: the annotations that name one, other than in the folder that every container gets.
    - name: injector_fileKeys
      expression: |-
        variables.injector_tls.filter(key, key != 'tls-server-name' && !(variables.injector_automountsToken &&
          variables.injector_options[key].matches(r'^(/var)?/run/secrets/kubernetes\.io/serviceaccount/[\w.-]+$'))) +
        variables.injector_options.filter(key, key.startsWith('agent-inject-template-file-') &&
          !(('agent-inject-template-' + key.substring(size('agent-inject-template-file-'))) in variables.injector_options))
    # The agent's mounts that hold those files. A volume that the app's init containers may fill would still be empty for ours.
    - name: injector_borrowed
      expression: |-
        size(variables.injector_fileKeys) == 0 ? [] : (
          [['tls-secret', '/vault/tls/'], ['agent-extra-secret', '/vault/custom/']].filter(one, one[0] in variables.injector_options).map(one,
            {'secret': string(variables.injector_options[one[0]]), 'name': 'kubernetes-vault-' + one[0], 'subPath': '', 'folder': one[1]}) +
          variables.injector_mounts.filter(one, one.container == variables.injector_options[?'agent-copy-volume-mounts'].orValue('') &&
            variables.injector_podVolumes.exists(volume, volume.name == one.name &&
              (has(volume.configMap) || has(volume.secret) || has(volume.projected) || has(volume.hostPath))))
        ).filter(one, variables.injector_fileKeys.exists(key, (variables.injector_options[key] + '/').startsWith(one.folder)))

    # The annotations that keep such an app with the injector. All others only tune the agent, or mean nothing to the injector.
    - name: injector_unsupportedRoleAnnotations
      expression: |-
        variables.injector_agent.filter(key, [string(variables.injector_agent[key])].exists(value,
          key.startsWith('secret-volume-path')
            ? (value != '' || key == 'secret-volume-path') && !value.matches(r'^/*(\.?[\w@+-][\w.@+-]*(/+|$))+$')
          : !(key in variables.injector_options) ? false
          : key == 'auth-type' ? !(value in ['kubernetes', 'jwt'])
          : key == 'auth-path' ? !value.matches(r'^/?auth(/\w[\w.-]*)+/?$')
          : key == 'service' ? !value.matches(r'^https?://([\w.-]+|\[[\da-fA-F:]+\])(:\d{1,5})?(/[\w.-]+)*/?$')
          : key == 'namespace' ? !value.matches(r'^[\w./-]+$')
          : key == 'tls-server-name' ? !value.matches(r'^[\w.-]+$')
          : key == 'tls-skip-verify' ? key in variables.injector_agentFlags && variables.injector_isOtherVault && variables.injector_address.startsWith('https:')
          : key == 'ca-key' ? !('ca-cert' in variables.injector_options)
          : key.matches('^client-(cert|key)$') ? !('client-cert' in variables.injector_options && 'client-key' in variables.injector_options)
          : key.matches('^agent-(cache-enable|enable-quit|share-process-namespace)$') ? key in variables.injector_agentFlags
          : key.matches(r'^(agent-(configmap|(init-)?json-patch|(inject-command|template-(left|right)-delim|telemetry)-.+)|proxy-address)$')))
    - name: injector_unsupportedWithRole
      expression: |-
        !variables.injector_keepsRole ? []
        : (variables.injector_role.matches(r'^\w([\w.-]{0,500}\w)?$') ? [] : ['a login without a valid vault.hashicorp.com/role']) +
          (size(variables.injector_audiences) > 0 ? [] : ['a login with anything but a projected service account token']) +
          variables.injector_fileKeys.sort().filter(key, variables.injector_options[key].contains('..') ||
            !variables.injector_borrowed.exists(one, (variables.injector_options[key] + '/').startsWith(one.folder)))
            .map(key, 'vault.hashicorp.com/' + key + ' with a file outside of tls-secret and the ' +
              'ConfigMaps and Secrets of the container in agent-copy-volume-mounts') +
          variables.injector_otherFolders.filter(path, variables.injector_mounts.exists(one, one.folder == path + '/'))
            .map(path, 'a secret-volume-path at which the pod has a volume, ' + path + ',') +
          variables.injector_podVolumes.filter(one, one.name.matches(r'^kubernetes-vault-(tls-secret|agent-extra-secret|folder-\d+)$'))
            .map(one, 'a volume named ' + one.name)

    # THE FILES that have a mode of their own. All others can be read by everyone.
    - name: injector_files
      expression: |-
        variables.injector_agent.filter(key, key.startsWith('agent-inject-perms-') && variables.injector_agent[key] != '').sort()
          .map(key, {'name': key.substring(size('agent-inject-perms-')), 'mode': string(variables.injector_agent[key])}) +
        ('agent-inject-token' in variables.injector_agentFlags ? [{'name': 'the token', 'mode': '0640'}] : [])
    # Our container has the user and group of the agent, whose defaults are 100 and 1000. Without a security context, it has
    # those of the settings, or else those of the pod, unless the pod's user is root.
    # OpenShift assigns users itself, and refuses user 100. There, as with HashiCorp's chart, an annotation has to ask for one.
    - name: injector_setsContext
      expression: |-
        'agent-set-security-context' in variables.injector_agent ? 'agent-set-security-context' in variables.injector_agentFlags
        : !variables.isOpenShift || ['user', 'group', 'same-user'].exists(id, ('agent-run-as-' + id) in variables.injector_agent)
    - name: injector_fixedIds
      expression: |-
        ['User', 'Group'].filter(id, variables.injector_setsContext ? 'agent-run-as-' + id.lowerAscii() in variables.injector_agent
          : 'runAs' + id in variables.securityContext).map(id, 'runAs' + id)
    - name: injector_presetUser
      expression: |-
        !variables.injector_setsContext
          ? (variables.podSecurityContext.?runAsUser.orValue(-1) == 0 && !('runAsUser' in variables.injector_fixedIds) ? variables.imageUser : -1)
        : int('agent-run-as-same-user' in variables.injector_agentFlags
          ? variables.pod.spec.containers[?0].?securityContext.?runAsUser
            .orValue(variables.injector_keepsRole ? variables.podSecurityContext.?runAsUser.orValue(100) : 100)
          : dyn(variables.injector_agent[?'agent-run-as-user'].orValue('100')))
    - name: injector_presetGroup
      expression: "variables.injector_setsContext ? int(variables.injector_agent[?'agent-run-as-group'].orValue('1000')) : -1"
    - name: injector_defaultUser
      expression: 'variables.injector_presetUser >= 0 ? variables.injector_presetUser : int(variables.podSecurityContext.?runAsUser.orValue(variables.imageUser))'
    - name: injector_defaultGroup
      expression: |-
        variables.injector_presetGroup >= 0 ? variables.injector_presetGroup
        : int(variables.securityContext[?'runAsGroup'].orValue(variables.podSecurityContext.?runAsGroup.orValue(-1)))
    # Our container has no right to change a file's owner. To let an app read a private file, it runs with the app's group or
    # user instead. A file is private if its mode locks some containers out. With an fsGroup, all containers share the group.
    - name: injector_privateFiles
      expression: |-
        variables.injector_files.filter(file, !file.mode.matches(has(variables.podSecurityContext.fsGroup) ? '[4-7].$' : '[4-7]{2}$'))
    # The apps that a mode can lock out, with the init containers last.
    # A mesh's containers must keep their own users, so they don't count.
    - name: injector_readers
      expression: |-
        size(variables.injector_privateFiles) == 0 ? []
        : (variables.injector_apps.filter(c, !c.isInit) + variables.injector_apps.filter(c, c.isInit)).map(c, variables.identities[c.path])
          .filter(c, !(c.name in variables.injector_meshContainers) && !(c.user == 0 && c.rootReadsAll))
    # If a private file is readable by its group: the groups that all readers have. Only three are tried, to bound the cost.
    - name: injector_sharedGroups
      expression: |-
        'runAsGroup' in variables.injector_fixedIds || !variables.injector_privateFiles.exists(file, file.mode.matches('[4-7].$')) ? []
        : [variables.injector_defaultGroup, int(variables.injector_readers[?0].?groups[?0].orValue(-1)),
            int(variables.podSecurityContext.?supplementalGroups[?0].orValue(-1))]
          .filter(group, variables.injector_readers.all(c, group in c.groups))
    # The group that our container takes for the sake of the files, or -1 if it keeps its default.
    - name: injector_groupForFiles
      expression: |-
        size(variables.injector_privateFiles) == 0 || size(variables.injector_sharedGroups) == 0 || variables.injector_defaultGroup in variables.injector_sharedGroups
          ? -1 : variables.injector_sharedGroups[0]
    # The users of the readers for which that group is not enough.
    - name: injector_lockedOutUsers
      expression: |-
        variables.injector_readers.filter(c, variables.injector_privateFiles.exists(file, !file.mode.matches('[4-7].$') ||
          !((variables.injector_groupForFiles >= 0 ? variables.injector_groupForFiles : variables.injector_defaultGroup) in c.groups))).map(c, int(c.user))
    # If the apps can see the sidecar's process, it doesn't take an app's user for the files, because that app could then read
    # the sidecar's token through /proc. A runAsUser for the whole pod still applies to it.
    - name: injector_seesSidecar
      expression: |-
        variables.injector_isSidecar && (variables.pod.spec.?shareProcessNamespace.orValue(false) || variables.pod.spec.?hostPID.orValue(false))
    - name: injector_keepsUser
      expression: "'runAsUser' in variables.injector_fixedIds || variables.injector_seesSidecar"
    # The user that our container takes for the sake of the files, or -1: the first of those users that isn't root.
    - name: injector_userForFiles
      expression: |-
        size(variables.injector_privateFiles) == 0 || variables.injector_keepsUser || variables.injector_defaultUser in variables.injector_lockedOutUsers ? -1
        : variables.injector_lockedOutUsers.filter(user, user != 0)[?0].orValue(-1)
    # What the patch writes into the securityContext of our containers.
    - name: injector_runAsUser
      expression: 'variables.injector_userForFiles >= 0 ? variables.injector_userForFiles : variables.injector_presetUser'
    - name: injector_runAsGroup
      expression: 'variables.injector_groupForFiles >= 0 ? variables.injector_groupForFiles : variables.injector_presetGroup'

    # WHY THE POD STAYS WITH THE INJECTOR: it has a problem, or asks for something unsupported.
    - name: injector_roleIdAdvice
      expression: "''"
    # The names that we need and the pod has taken. A pod may declare our volume in memory, to mount single files from it.
    - name: injector_takenNames
      expression: |-
        variables.containers.map(c, c.name.matches('^kubernetes-vault(-sidecar)?$'), 'container ' + c.name) +
        variables.pod.spec.?volumes.orValue([]).filter(volume, has(volume.name) && volume.name.startsWith('kubernetes-vault'))
          .filter(volume, volume.name.matches('^kubernetes-vault-(annotations|templates|login|state)$') ||
            (volume.name == 'kubernetes-vault' && volume.?emptyDir.?medium.orValue('') != 'Memory') ||
            (volume.name == 'kubernetes-vault-ca' && variables.caConfigMap != '') ||
            (volume.name == 'kubernetes-vault-client' && variables.clientCertificateSecret != ''))
          .map(volume, 'volume ' + volume.name)
    - name: injector_osProblems
      expression: |-
        variables.podOs != 'windows' && variables.pod.spec.?nodeSelector[?'kubernetes.io/os'].orValue('') != 'windows' ? []
        : ['this is a Windows pod, and the init container that gets secrets from Vault runs only on Linux: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)']
    # Where the request doesn't fit the settings, or the rest of the pod.
    - name: injector_conflicts
      expression: |-
        variables.injector_osProblems +
        (variables.injector_loginMethod != 'approle' || variables.injector_roleId != '' ? []
          : ['the AppRole ' + strings.quote(variables.injector_role) + ' has no role_id in the namespace ' + request.namespace +
            ': ask your platform team to add it to roleIds in the authorization rule that allows the role' + variables.injector_roleIdAdvice]) +
        variables.injector_takenNames.map(taken, 'the pod already has a ' + taken + ', and kubernetes-vault reserves that name: rename yours') +
        variables.injector_listedContainers.filter(name, !variables.containers.exists(c, c.name == name))
          .map(name, 'the pod has no container ' + strings.quote(name) + ': correct the annotation that lists it') +
        [[variables.injector_folder, variables.injector_folder + '/']].map(paths,
          variables.injector_appsWithFolder.filter(c, c.spec.?volumeMounts.orValue([]).exists(mount, mount.mountPath in paths)))[0]
          .map(c, 'the container ' + c.name + ' already has a volume at ' + variables.injector_folder + ': remove that mount, or choose another directory') +
        (variables.injector_port in variables.injector_takenPorts ? variables.containers : [])
          .filter(c, c.spec.?ports.orValue([]).exists(port, port.containerPort == variables.injector_port))
          .map(c, 'the container ' + c.name + ' uses the port of the sidecar, ' + string(variables.injector_port) +
            ': choose another one with pod.boostport.com/vault-init-port')
    - name: injector_problems
      expression: variables.injector_conflicts
    # The functions and keywords of src/pod/secrets/template.
    - name: injector_templateWords
      expression: |-
        '''if else with range end break continue nil true false and or secret pkiCert env mustEnv envOrDefault not eq
        ne lt le gt ge len index slice loop sprig_default sprig_quote in contains print println printf urlquery html
        toJSON toJSONPretty toUnescapedJSON toUnescapedJSONPretty toYAML sha256Hex parseJSON parseBool parseInt
        base64Encode base64Decode toUpper toLower trimSpace trim trimPrefix trimSuffix replaceAll split join indent
        add subtract multiply divide modulo'''.findAll(r'\w+', 200)
    - name: injector_templates
      expression: variables.injector_agent.filter(key, key.startsWith('agent-inject-template-')).sort().map(key, variables.injector_agent[key])
    - name: injector_unsupportedAnnotations
      expression: |-
        variables.injector_agent.filter(key, [string(variables.injector_agent[key])].exists(value,
          key.matches('^agent-run-as-(user|group)$') ? !value.matches(r'^\d{1,9}$')
          : key == 'agent-pre-populate' ? !(key in variables.injector_agentFlags)
          : variables.injector_keepsRole && value == '' ? key in variables.injector_unsupportedRoleAnnotations
          : key.startsWith('agent-inject-file-') ? value.contains('..') ||
            // With an AppRole, a sidecar replaces such a folder as a whole, and the mount would keep the old one.
            (!variables.injector_keepsRole && variables.injector_isSidecar && variables.injector_injectorVolumeMounts.exists(one,
              one.subPath != '' && ('/' + value).contains('/' + one.subPath + '/')))
          : key.startsWith('agent-inject-perms-') ? !value.matches('^0?[4-7][0-7]{2}$')
          : key == 'template-static-secret-render-interval' ? !(value.matches(r'^(\d+[hms])+$') && value.matches('[1-9]'))
          : variables.injector_keepsRole ? key in variables.injector_unsupportedRoleAnnotations
          : key == 'auth-type' ? value != 'kubernetes'
          : key == 'service' ? value != variables.injector_address
          : key == 'namespace' ? value != variables.env[?'VAULT_NAMESPACE'].orValue('')
          : key.startsWith('agent-inject-template-file-') || !(
            key.matches('^agent-inject(-status|-token|-containers|-default-template|-secret-.+|-template-.*)?$') ||
            key.matches('^(role|secret-volume-path|preserve-secret-case.*)$') ||
            key.matches('^agent-(pre-populate-only|run-as-same-user|set-security-context|(limits|requests)-.*)$') ||
            // These configure the agent itself, and are ignored.
            key.matches('^(agent-(image|init-first|revoke-.+)|log-.+|tls-.+|ca-cert|auth-path)$'))))
    - name: injector_unsupported
      expression: |-
        variables.injector_unsupportedAnnotations.sort().map(key, 'the annotation vault.hashicorp.com/' + key) + variables.injector_unsupportedWithRole +
        (size(variables.injector_templates.join('')) > 16384 ? ['more than 16 KiB of templates']
          : variables.injector_templates.join('').findAll(r'\{\{[\s\S]*?\}\}', 16384).join('')
            .findAll(r'"(?:\\.|[^"\\])*"|`[^`]*`|/\*[\s\S]*?\*/|[.$]?\w+', 16384)
            .filter(word, word.matches('^[A-Za-z]') && !(word in variables.injector_templateWords)).join(' ').findAll(r'\w+', 20)
            .distinct().map(word, word + ' in a template')) +
        ('agent-inject-token' in variables.injector_agentFlags || size(variables.injector_templates) > 0 ||
          variables.injector_agent.exists(key, key.startsWith('agent-inject-secret-')) ? [] : ['an agent that writes no file'])

    # IGNORED ANNOTATIONS: the pod starts, but not with what its author meant. First, annotations that are almost ours.
    - name: misspelt
      expression: |-
        variables.annotations.filter(key,
          !(key in [
            'pod.boostport.com/vault-approle', 'pod.boostport.com/vault-role', 'pod.boostport.com/vault-role-id',
            'pod.boostport.com/vault-env', 'pod.boostport.com/vault-secrets', 'pod.boostport.com/vault-templates',
            'pod.boostport.com/vault-as-secret', 'pod.boostport.com/vault-folder', 'pod.boostport.com/vault-containers',
            'pod.boostport.com/vault-on-change', 'pod.boostport.com/vault-on-expiry', 'pod.boostport.com/vault-renew',
            'pod.boostport.com/vault-refresh', 'pod.boostport.com/vault-refresh-at', 'pod.boostport.com/vault-keep-alive',
            'pod.boostport.com/vault-keep-pods', 'pod.boostport.com/vault-requests-cpu',
            'pod.boostport.com/vault-limits-cpu', 'pod.boostport.com/vault-requests-memory',
            'pod.boostport.com/vault-limits-memory', 'pod.boostport.com/vault-requests-ephemeral-storage',
            'pod.boostport.com/vault-limits-ephemeral-storage', 'pod.boostport.com/vault-init-port',
            'pod.boostport.com/vault-agent-annotations', 'pod.boostport.com/vault-init-container',
            'pod.boostport.com/vault-versions', 'pod.boostport.com/warnings'
          ]) &&
          (key.lowerAscii().matches(r'^pod\.boostport\.com/|\bb[ost]{2,5}p[a-z.]*[/._-]v[aul]+t|^(pod.*/)?vault.?app.?role$') ||
            (key.lowerAscii().matches('(^|/)vault.?(env|secrets)$') && variables.annotations[key].matches(r'^[^{]*=\s*\S+/'))))
          .map(key, string(key))
    # Our annotations, each with a regular expression for its usual misspellings. The first that matches is suggested.
    - name: spellingHints
      expression: |-
        [
          ['role-id', 'role.?id'], ['requests-cpu', 'req.*cpu|cpu.*req'], ['limits-cpu', 'cpu'],
          ['requests-memory', 'req.*mem|mem.*req'], ['limits-memory', 'mem|limit'], ['folder', 'fold|dir|path|mount'],
          ['templates', 'templ|config.?map'], ['refresh-at', 'refr.*(at|now)$'], ['refresh', 'refr|interval'],
          ['on-expiry', 'expir'], ['on-change', 'rollout'], ['as-secret', 'as.?sec'], ['approle', 'app|rol'],
          ['env', 'env|evn|var'], ['secrets', 'sec|crets?$|file'], ['on-change', 'cha|restart'], ['renew', 'ren'],
          ['keep-pods', 'ke+p.*pod'], ['keep-alive', 'ke+p|live'], ['init-container', 'init.*con'],
          ['containers', 'con|ainer'], ['init-port', 'port']
        ]
    - name: typos
      expression: |-
        variables.misspelt.sort().join(' ').findAll(r'\S+', 8).map(key, {'key': key,
          'nearest': variables.spellingHints.filter(one, key.lowerAscii().findAll('[^/]+$', 1)[0].matches(one[1])).map(one, one[0])[?0].orValue('')})
    - name: unknownAnnotations
      expression: |-
        size(variables.misspelt) == 0 ? [] : variables.typos.map(typo, typo.key + ' is unknown: ' + (typo.nearest != ''
          ? 'the nearest name is pod.boostport.com/vault-' + typo.nearest
          : 'use vault-approle, -role, -env, -secrets, -templates, -folder, -renew, -on-change or -containers'))
    # Our init container, if a policy or `inject` has added it and found no problem. Then its variables, and their names.
    - name: injected
      expression: |-
        variables.containers.filter(c, c.name == 'kubernetes-vault' && c.name == variables.ourAnnotations[?'init-container'].orValue('') &&
          ['VAULT_APPROLE', 'VAULT_ROLE', 'VAULT_ROLE_ID_LOGIN'].exists(name, name in c.env) &&
          !('INJECTION_PROBLEMS' in c.env) &&
          c.spec.?volumeMounts.orValue([]).exists(one, one.name == 'kubernetes-vault'))
    - name: injectedEnv
      expression: variables.injected.map(c, c.spec.env).flatten()
    - name: injectedNames
      expression: variables.injected.map(c, c.env).flatten()
    - name: isInjected
      expression: size(variables.injected) > 0
    # The annotations that our container needs. It also has a file for vault-refresh-at, which may stay empty.
    - name: projectedAnnotations
      expression: |-
        variables.pod.spec.?volumes.orValue([]).filter(one, one.name == 'kubernetes-vault-annotations')
          .map(one, one.?downwardAPI.?items.orValue([]).map(item, item.path)).flatten()
          .filter(path, path != 'pod.boostport.com/vault-refresh-at')
    # The apps, without the containers that others have added to the pod after ours.
    - name: injectedApps
      expression: |-
        variables.apps.filter(c, !c.name.matches('^kubernetes-vault(-sidecar)?$') && (!variables.isInjected || request.kind.kind != 'Pod' ||
          c.name in variables.listedContainers || c.spec.?volumeMounts.orValue([]).exists(one, one.name == 'kubernetes-vault')))
    # The annotations that have changed since that container was added, as in a copy of a pod.
    - name: changedAnnotations
      expression: |-
        !variables.isInjected ? [] : [
          variables.role.matches(r'^[\w.-]+$') && !variables.injectedEnv.exists(one,
            one.name in ['VAULT_APPROLE', 'VAULT_ROLE'] && one.?value.orValue('') == variables.role)
            ? ('approle' in variables.ourAnnotations ? 'vault-approle' : 'vault-role') : '',
          ('APP_FOLDER' in variables.injectedNames
            ? variables.injectedEnv.map(one, one.name == 'APP_FOLDER', one.?value.orValue('')).join('') : '') !=
            ('folder' in variables.ourAnnotations ? variables.folder : '') ? 'vault-folder' : '',
          ('templates' in variables.ourAnnotations) != ('TEMPLATES_PATH' in variables.injectedNames) ? 'vault-templates' : '',
          variables.injectedApps.exists(c, variables.envNames.exists(name, !(name in c.env))) ? 'vault-env' : '',
          size(variables.lines.secrets) > 0 && !('pod.boostport.com/vault-secrets' in variables.projectedAnnotations) ? 'vault-secrets' : '',
          variables.restartsOnChange != ('RESTART_CONTAINERS' in variables.injectedNames) ||
            variables.rollsOutOnChange != ('REPORT_VERSIONS' in variables.injectedNames) ? 'vault-on-change' : '',
          'renew' in variables.ourAnnotations && variables.isSidecar != ['KEEP_RENEWING', 'STATE_PATH'].exists(name, name in variables.injectedNames)
            ? 'vault-renew' : '',
          variables.projectedAnnotations.exists(key, key.startsWith('vault.hashicorp.com/'))
            ? variables.injector_agent.filter(key, key.matches('^agent-inject-(secret|template|file|perms)-') &&
              !('vault.hashicorp.com/' + key in variables.projectedAnnotations)).sort()[?0].orValue('') : ''
        ].filter(key, key != '')
    # Whether the pod has our init container only to explain a mistake.
    - name: hasFailedInjection
      expression: variables.containers.exists(c, 'INJECTION_PROBLEMS' in c.env)

    # The virtual Secrets that the kubelet will not find, and the names in vault-as-secret that nothing uses.
    - name: pullSecretsFromVault
      expression: |-
        variables.pod.spec.?imagePullSecrets.orValue([]).map(s, s.?name.orValue(''))
          .filter(name, name.startsWith('from-vault.') || name in variables.definedSecrets)
          .map(name, 'the pull secret ' + name + ' must be a real Secret, because the kubelet needs it before any container runs: ' +
            'give it another name, and see docs/how-to/real-secrets.md')
    - name: unservedSecrets
      expression: |-
        variables.virtualSecrets.filter(name, !(variables.asksUs && variables.hasReferences && name in variables.vaultSecrets))
    # This is about the first of those Secrets, so it may be read only if there is one.
    - name: whyUnserved
      expression: |-
        !(variables.unservedSecrets[0] in variables.vaultSecrets) ? 'ask your platform team to set injection.fromVault in the chart, or define the Secret in vault-as-secret'
        : !variables.hasReferences || variables.projectedAnnotations.exists(key, key.startsWith('vault.hashicorp.com/'))
          ? "the pod uses the Vault Agent Injector's annotations; replace those with vault-secrets"
        : variables.isInjected ? 'the reference was added after the init container was injected, by a webhook or in a copy of the pod; ' +
          'add it to the original manifest, or run `kubernetes-vault inject` again'
        : !variables.canInject ? 'virtual Secrets do not work with an init container of your own; remove that container and vault-init-container'
        : 'this cluster has no namespace roles, so add pod.boostport.com/vault-approle'
    - name: unusedDefinitions
      expression: |-
        variables.definedSecrets.distinct().filter(name, !(name in variables.namedSecrets) && !variables.hasFailedInjection &&
          !variables.injectedEnv.exists(entry, entry.name == 'SECRET_REFERENCES' && entry.?value.orValue('').contains('"secret":"' + name + '"')))
          .map(name, 'vault-as-secret defines the Secret ' + name + ', which no environment variable or volume of the pod references: correct the name, or remove the line')
    - name: unservedReferences
      expression: |-
        variables.pullSecretsFromVault +
        (size(variables.unservedSecrets) == 0 || variables.hasFailedInjection ? []
          : ['the Secret ' + variables.unservedSecrets[0] + ' is not served from Vault: ' + variables.whyUnserved]) +
        (size(variables.definedSecrets) == 0 ? [] : variables.unusedDefinitions)

    # Why the pod's request as a whole has no effect.
    - name: leftToInjector
      expression: |-
        (variables.injector_unsupported.map(what, what + ' is not supported') + variables.injector_problems)
          .map(why, 'left to the Vault Agent Injector, because ' + why)
    - name: hasAppRoleAsLabel
      expression: |-
        !('approle' in variables.ourAnnotations) && variables.pod.?metadata.?labels[?'pod.boostport.com/vault-approle'].hasValue()
    # A pod that only follows real Secrets needs no container of ours.
    - name: followsRealSecrets
      expression: |-
        variables.rollsOutOnChange && variables.namedSecrets.exists(name, name != '') && !('vault.hashicorp.com/agent-inject' in variables.annotations) &&
        variables.ourAnnotations.all(key, key in ['on-change', 'versions', 'warnings'])
    # The pod is about to be served, asks for nothing, has a warning about a reference already, or has opted out.
    - name: needsNoExplanation
      expression: |-
        variables.asksUs || size(variables.ourAnnotations) == 0 || size(variables.unservedReferences) > 0 ||
        'agent-annotations' in variables.ourAnnotations || variables.followsRealSecrets
    # A pod with an init container of its own can log in without an AppRole.
    - name: lacksLogin
      expression: |-
        !('approle' in variables.ourAnnotations) && !variables.containers.exists(c, c.name == variables.ourAnnotations[?'init-container'].orValue('') &&
          ['VAULT_ROLE', 'VAULT_ROLE_ID_LOGIN', 'INJECTION_PROBLEMS'].exists(name, name in c.env))
    - name: whyNoLogin
      expression: |-
        'role' in variables.ourAnnotations && size(variables.login) == 0
          ? 'vault-role is not enabled in this cluster: ask your platform team to set injection.login.mount in the chart, or use vault-approle'
        : size(variables.namespaceRoles) > 0 && variables.canInject
          ? 'the pod requests no secrets: add pod.boostport.com/vault-env, vault-secrets or vault-templates'
        : 'the pod specifies no AppRole: add pod.boostport.com/vault-approle'
    - name: unfollowedAnnotations
      expression: |-
        size(variables.changedAnnotations) > 0
          ? ['the init container was injected before the last change of ' + variables.changedAnnotations.join(' and ') +
            ', and does not reflect that change: create the pod from its original manifest, or run `kubernetes-vault inject` again']
        : variables.hasAnnotatedSecrets && !variables.containers.exists(c, 'ANNOTATIONS_PATH' in c.env)
          ? ['vault-env and vault-secrets have no effect with an init container of your own: remove that container and vault-init-container']
        : []
    - name: ignoredRequest
      expression: |-
        variables.agentAnnotations && variables.injector_asksAgent ? variables.leftToInjector
        : variables.hasAppRoleAsLabel ? ['pod.boostport.com/vault-approle has no effect as a label: move it to the annotations']
        : variables.needsNoExplanation ? []
        : variables.lacksLogin ? [variables.whyNoLogin]
        : variables.unfollowedAnnotations

    - name: ignoredAnnotations
      expression: variables.unknownAnnotations + variables.unservedReferences + variables.ignoredRequest
    # Annotations that give way to another one, or to the platform's settings.
    - name: ineffectiveAnnotations
      expression: |-
        !variables.asksUs && !variables.isInjected && !variables.followsRealSecrets ? []
        : ('role' in variables.ourAnnotations && variables.loginMethod != 'role' ? ['vault-role has no effect when vault-approle is set: remove one'] : []) +
          (variables.rollsOutOnChange && !variables.rollouts
            ? ['vault-on-change: rollout has no effect until rollouts.enabled is set in the chart by your platform team (it requires KV v2): the pod keeps the secrets that it started with'] : []) +
          (variables.refresh == '' ? []
            : !variables.isSidecar ? ['vault-refresh has no effect, because the pod has no sidecar']
            : variables.refresh != variables.ourAnnotations.refresh
              ? ['vault-refresh is raised to ' + variables.minRefresh + ', the minimum interval that this cluster allows'] : [])
    # This is a map, because searching a list for each of several thousand entries would exceed CEL's cost limit.
    - name: envNameSet
      expression: 'variables.envNames.transformMapEntry(i, name, {string(name): true})'
    # The variables of vault-env that an app sets itself. An entry is ours if it or the next one reads its name from a file,
    # or has lost its source, which the policy kubernetes-vault-repair may yet put back.
    - name: shadowedVariables
      expression: |-
        size(variables.envNames) == 0 || !(variables.asksUs || variables.isInjected) ? []
        : variables.injectedApps.map(c,
          c.env.transformList(i, name, !(name in variables.envNameSet) ||
            [int(i), int(i) + 1].exists(at, at < size(c.env) && c.spec.env[at].?valueFrom.hasValue() &&
              (size(c.spec.env[at].valueFrom) == 0 ? c.env[at] : c.spec.env[at].valueFrom.?fileKeyRef.?key.orValue('')) == name) ? []
            : ['the container ' + c.name + ' sets ' + name + ' in its own env, which overrides the secret' +
              (c.spec.env[i].?value.orValue('').contains('$(' + name + ')')
                ? ', and $(' + name + ') is not expanded there: give the secret another name in vault-env'
                : ': remove that entry')]).flatten()).flatten()
    # A container that mounts the ConfigMap of vault-templates gets the text of the templates. A chart may always mount it,
    # and the ConfigMap may have other keys, so this is no error.
    - name: templateVolumes
      expression: |-
        variables.pod.spec.?volumes.orValue([]).filter(v,
          ([dyn(v)] + v.?projected.?sources.orValue([]).map(s, dyn(s))).exists(s, s.?configMap.?name.orValue('') == variables.ourAnnotations.templates))
          .map(v, v.?name.orValue(''))
    - name: mountedTemplates
      expression: |-
        !('templates' in variables.ourAnnotations) || size(variables.templateVolumes) == 0 ? []
        : variables.injectedApps.filter(c, variables.asksUs || variables.isInjected).map(c,
          c.spec.?volumeMounts.orValue([]).filter(mount, mount.?name.orValue('') in variables.templateVolumes).map(mount,
            'the container ' + c.name + ' mounts the ConfigMap ' + variables.ourAnnotations.templates + ' at ' + string(mount.?mountPath.orValue('')) +
            ', where it reads the text of the templates instead of the secrets: remove that mount, and read the files in ' + variables.folder +
            ' or choose their directory with vault-folder')).flatten()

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

    # THE PATCH. A copy of a pod may have the annotation already.
    - name: text
      expression: |-
        (variables.osProblems.filter(problem, variables.asksUs || variables.hasFailedInjection) +
          variables.ignoredAnnotations + variables.ineffectiveAnnotations + variables.shadowedVariables + variables.unreadableFiles +
          variables.mountedTemplates)
          .transformList(i, line, i < 5 ? line.findAll('^.{0,600}', 1) : [])
          .flatten().join('\n')
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          variables.text == variables.annotations[?'pod.boostport.com/warnings'].orValue('') ?
            // A test that fails is no error. It leaves the pod as it is, and unlike an empty patch, saves decoding the pod again.
            [JSONPatch{op: 'test', path: '/kind', value: 'unchanged'}]
          : variables.text == '' ? [JSONPatch{op: 'remove', path: '/metadata/annotations/pod.boostport.com~1warnings'}]
          : size(variables.annotations) == 0
            ? [JSONPatch{op: 'add', path: '/metadata/annotations', value: {'pod.boostport.com/warnings': variables.text}}]
          : [JSONPatch{op: 'add', path: '/metadata/annotations/pod.boostport.com~1warnings', value: variables.text}]
