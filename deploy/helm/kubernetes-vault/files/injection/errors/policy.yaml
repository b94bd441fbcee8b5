# Written by `make generate` from deploy/policies/errors.yaml and its pieces. Change those.
#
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
    # Unlike the mutating policies, this one also sees the namespaces whose pods get no secrets, in order to say so.
    matchPolicy: Equivalent
    objectSelector: {}
    namespaceSelector: {}
    # Pods are never denied, so that an evicted one always returns.
    resourceRules:
      - { apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets, daemonsets], scope: '*' }
      - { apiGroups: [argoproj.io], apiVersions: [v1alpha1], operations: [CREATE, UPDATE], resources: [rollouts], scope: '*' }
      - { apiGroups: [batch], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [jobs, cronjobs], scope: '*' }
  matchConditions:
    # `kubernetes-vault inject` takes a policy with a condition named `watched` for the one that warns.
    - name: watched-workload
      expression: 'true'
    # The denial of an owned object would only reach its controller. A restore brings back what has run before, and its label
    # stays on the object. Helm takes the hooks of a deletion or rollback from the stored release, which nobody can correct.
    - name: applied-by-a-user
      expression: |-
        !has(object.metadata.ownerReferences) &&
        object.metadata.?labels[?'velero.io/restore-name'].orValue('') in
          ['', request.operation == 'CREATE' ? '' : oldObject.metadata.?labels[?'velero.io/restore-name'].orValue('')] &&
        !object.metadata.?annotations[?'helm.sh/hook'].orValue('').matches('delete|rollback')
    # If `kubectl apply --force` has deleted a workload and can't create the new one, it puts the old one back. Only such an
    # object arrives with a manager of its status, because `kubectl get` omits the managers.
    - name: not-put-back
      expression: |-
        request.operation != 'CREATE' || !dyn(object).metadata.?managedFields.orValue([]).exists(entry, entry.?subresource.orValue('') == 'status')
    # Most objects have nothing to do with Vault, and the checks would take several milliseconds for each.
    - name: concerns-vault
      expression: |-
        [dyn(object).spec.?jobTemplate.orValue(dyn(object))].exists(outer, [request.kind.kind == 'Pod' ? outer : outer.spec.template].exists(pod,
          [dyn(object), outer, pod].exists(one, one.?metadata.?annotations.orValue({}).exists(key, key.matches('(?i)vault|b[ost]{2,5}p'))) ||
          pod.?metadata.?labels[?'pod.boostport.com/vault-approle'].hasValue() ||
          pod.spec.?imagePullSecrets.orValue([]).exists(s, s.?name.orValue('').startsWith('from-vault.')) ||
          [pod.spec.?initContainers.orValue([]), pod.spec.containers].exists(containers, containers.exists(c, c.name == 'kubernetes-vault' ||
            c.?env.orValue([]).exists(e, has(e.valueFrom) && e.valueFrom.?secretKeyRef.?name.orValue('').startsWith('from-vault.')) ||
            c.?envFrom.orValue([]).exists(e, e.?secretRef.?name.orValue('').startsWith('from-vault.')))) ||
          pod.spec.?volumes.orValue([]).exists(v, v.?secret.?secretName.orValue('').startsWith('from-vault.') ||
            v.?projected.?sources.orValue([]).exists(s, s.?secret.?name.orValue('').startsWith('from-vault.')))))
  # The components of kustomize set these in every validating policy.
  # keep agentAnnotations fromVault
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
    # A setting, with one entry for each name or pattern of the access file's groups:
    # [{'namespace': 'pr-*', 'name': 'previews', 'folder': 'secret/previews/web'}]
    - name: groups
      expression: '[]'
    # A setting: the roles of the service accounts that have grants, such as ['sa_pay_ledger'].
    - name: serviceAccounts
      expression: '[]'
    # The role that a pod gets instead of its namespace's: {'name': 'sa_pay_ledger'}, a group's with its 'folder', or {}.
    # The names are those of src/shared/wire/role-name.ts. A pod could name any other, but Vault gives it only its own role_id.
    - name: assignedRole
      expression: |-
        'approle' in variables.ourAnnotations || 'role' in variables.ourAnnotations ? {}
        : (dyn(variables.groups).filter(one, one.namespace == request.namespace ||
              (one.namespace.endsWith('*') && request.namespace.startsWith(one.namespace.substring(0, size(one.namespace) - 1))))
            .map(one, {'name': 'group_' + string(one.name), 'folder': string(one.folder)}) +
          (size(variables.serviceAccounts) == 0 ? []
            : [[string(variables.pod.?spec.?serviceAccountName.orValue('')), string(variables.pod.?spec.?serviceAccount.orValue('')),
                'default'].filter(name, name != '')[0]]
              .map(name, 'sa_' + request.namespace + '_' + string(name))
              .filter(role, role in dyn(variables.serviceAccounts)).map(role, {'name': role})) +
          [{}])[0]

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

    # The references in `env`, with their positions, and the volumes that have a reference.
    - name: envReferences
      expression: |-
        !variables.hasReferences ? [] : variables.containers.map(c, c.spec.?env.orValue([]).transformList(i, e,
          !(has(e.valueFrom) && e.valueFrom.?secretKeyRef.?name.orValue('') in variables.vaultSecrets) ? [] : [{
            'container': dyn(c.name), 'path': dyn(c.path + '/env/'), 'index': dyn(i), 'variable': dyn(e.?name.orValue('')),
            'secret': dyn(e.valueFrom.secretKeyRef.name), 'key': dyn(e.valueFrom.secretKeyRef.?key.orValue('')),
            'optional': dyn(e.valueFrom.secretKeyRef.?optional.orValue(false))
          }]).flatten()).flatten()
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

    # The description, as JSON: the init container's variable SECRET_REFERENCES. Nothing has validated the pod yet, so every
    # text is quoted, and src/pod/secrets/plan/references.ts checks it.
    - name: referencesJson
      expression: |-
        '{"folder":' + strings.quote(variables.fromVault == '' ? '' : string(dyn(variables.assignedRole)[?'folder'].orValue(variables.fromVault))) +
        ',"fsGroup":' + string(variables.podSecurityContext.?fsGroup.orValue(-1)) +
        ',"env":[' + variables.envReferences.map(r,
          '{"container":' + strings.quote(r.container) + ',"secret":' + strings.quote(r.secret) + ',"key":' + strings.quote(r.key) +
          ',"optional":' + string(r.optional) + '}').join(',') +
        '],"volumes":[' + variables.volumeReferences.map(v,
          '{"name":' + strings.quote(v.name) + ',"kind":"' + string(v.kind) + '","defaultMode":' + string(v.defaultMode) +
          (v.owner == -1 ? '' : ',"owner":' + string(v.owner)) + ',"sources":[' + v.sources.map(s,
            '{"secret":' + strings.quote(s.name) + ',"optional":' + string(s.optional) + ',"items":[' + s.items.map(item,
              '{"key":' + strings.quote(item.?key.orValue('')) + ',"path":' + strings.quote(item.?path.orValue('')) +
              (has(item.user) ? ',"owner":' + string(item.user) : '') +
              (has(item.mode) ? ',"mode":' + string(item.mode) : '') + '}').join(',') + ']}').join(',') + ']}').join(',') +
        '],"readers":[' + variables.volumeReaders.map(c,
          '{"container":' + strings.quote(c.name) + ',"user":' + string(c.user) + ',"groups":[' + c.groups.map(id, string(id)).join(',') +
          '],"runAsNonRoot":' + string(c.spec.?securityContext.?runAsNonRoot.orValue(variables.podSecurityContext.?runAsNonRoot.orValue(false))) +
          ',"rootReadsAll":' + string(c.rootReadsAll) +
          ',"mounts":[' + c.spec.volumeMounts.map(mount,
            '[' + strings.quote(mount.?name.orValue('')) + ',' + strings.quote(mount.?mountPath.orValue('')) + ']').join(',') + ']}').join(',') +
        ']}'

    # What can't be served. A variable of a process holds at most 128 KiB, which limits the description.
    - name: referenceProblems
      expression: |-
        !variables.hasReferences ? []
        : variables.containers.map(c, c.spec.?envFrom.orValue([]).map(e, e.?secretRef.?name.orValue(''))
            .filter(name, name in variables.vaultSecrets).map(name, 'the container ' + c.name + ' has envFrom with ' + name +
              ', but environment variables from Vault must be listed individually: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)')).flatten() +
          variables.volumeReferences.filter(v, v.sources.exists(s, !(s.name in variables.vaultSecrets)))
            .map(v, 'the projected volume ' + v.name + ' mixes a virtual Secret with other sources: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)') +
          variables.pod.spec.?volumes.orValue([]).filter(v, v.?name.orValue('') == 'kubernetes-vault-env')
            .map(v, 'the pod already has a volume kubernetes-vault-env, and kubernetes-vault reserves that name: rename yours') +
          (size(variables.envReferences) <= 500 && size(variables.referencesJson) <= 100 * 1024 ? []
            : ['the pod has more than 500 variables from Vault, or its references take more than 100 KiB to describe: use fewer, or mount whole Secrets'])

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
    # Whether the pod reads the versions of secrets that the leader has recorded for its revision.
    - name: keepsVersions
      expression: variables.rollsOutOnChange && variables.rollouts
    - name: isSidecar
      expression: |-
        'renew' in variables.ourAnnotations ? variables.ourAnnotations.renew == 'true'
        : variables.restartsOnChange || (variables.hasSecrets && variables.renew && !variables.rollsOutOnChange)
    # An ordinary init container has ended before the apps start, so only a sidecar has to avoid their ports.
    - name: takenPorts
      expression: |-
        !variables.isSidecar ? [] : variables.containers.map(c, has(c.spec.ports), c.spec.ports.map(port, port.?containerPort.orValue(0))).flatten()
    # The port on which the init container waits for the controller, and a sidecar answers probes. If an app has the default,
    # it is the first free one above Linux's ephemeral ports.
    # A vault-init-port that is not an unprivileged port is ignored here, and reported by the controllers.
    - name: port
      expression: |-
        ('init-port' in variables.ourAnnotations
          ? variables.ourAnnotations['init-port'].findAll(r'^\d{4,5}$', 1).map(text, int(text)).filter(port, port >= 1024 && port <= 65535)
          : !(variables.defaultPort in variables.takenPorts) ? [] : [61000, 61001, 61002].filter(port, !(port in variables.takenPorts))
        )[?0].orValue(variables.defaultPort)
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

    # This part only produces text. The init container fails with that text, and `kubectl apply` prints it as a warning,
    # which is why these checks are not left to the init container. First, the format that each annotation must have.
    - name: formats
      expression: |-
        [
          {'names': 'renew', 'text': '"true" or "false"'}, {'names': 'on-change', 'text': '"restart" or "rollout"'},
          {'names': 'folder', 'text': 'the absolute path of a folder, such as /etc/shop/secrets'},
          {'names': 'templates', 'text': 'the name of one ConfigMap, such as shop-templates'},
          {'names': 'refresh', 'text': 'a time with a unit, such as 30s or 1h'},
          {'names': 'requests-cpu limits-cpu', 'text': 'an amount of CPU, such as 100m'},
          {'names': 'requests-memory limits-memory requests-ephemeral-storage limits-ephemeral-storage', 'text': 'a size, such as 128Mi'}
        ]
    # The regular expressions are written out, because the API server compiles any other again each time that it is used.
    - name: malformedAnnotations
      expression: |-
        variables.ourAnnotations.filter(key,
          (key in ['renew'] && !variables.ourAnnotations[key].matches('^(true|false)$')) ||
          (key in ['on-change'] && !variables.ourAnnotations[key].matches('^(restart|rollout)$')) ||
          (key in ['folder'] && !variables.ourAnnotations[key].matches(r'^(/\.?[\w@+-][\w.@+-]*)+/?$')) ||
          (key in ['templates'] && !variables.ourAnnotations[key].matches('^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$')) ||
          (key in ['refresh'] && !variables.ourAnnotations[key].matches(r'^(\d{1,5}[hms]){1,3}$')) ||
          (key in ['requests-cpu', 'limits-cpu'] && !variables.ourAnnotations[key].matches(r'^(\d{1,6}m|\d{0,3}\.?\d{1,3})$')) ||
          (key in ['requests-memory', 'limits-memory', 'requests-ephemeral-storage', 'limits-ephemeral-storage'] && !variables.ourAnnotations[key].matches(r'^(0|\d{1,9}(\.\d{1,3})?([kMG]|[KMG]i))$')))
    - name: formatProblems
      expression: |-
        size(variables.malformedAnnotations) == 0 ? [] : variables.formats.map(format,
          variables.malformedAnnotations.filter(key, key in format.names.split(' ')).sort()
            .map(key, 'vault-' + key + ' must be ' + format.text)).flatten()
    - name: roleIdAdvice
      expression: |-
        ', or set the annotation pod.boostport.com/vault-role-id' +
        (size(variables.namespaceRoles) == 0 ? '' : ", or remove vault-approle to use the namespace's own role")
    # The names that we need and the pod has taken. A pod may declare our volume in memory, to mount single files from it.
    - name: takenNames
      expression: |-
        variables.containers.map(c, c.name.matches('^kubernetes-vault(-sidecar)?$'), 'container ' + c.name) +
        variables.pod.spec.?volumes.orValue([]).filter(volume, has(volume.name) && volume.name.startsWith('kubernetes-vault'))
          .filter(volume, volume.name.matches('^kubernetes-vault-(annotations|templates|login|state)$') ||
            (volume.name == 'kubernetes-vault' && volume.?emptyDir.?medium.orValue('') != 'Memory') ||
            (volume.name == 'kubernetes-vault-ca' && variables.caConfigMap != '') ||
            (volume.name == 'kubernetes-vault-client' && variables.clientCertificateSecret != ''))
          .map(volume, 'volume ' + volume.name)
    - name: osProblems
      expression: |-
        variables.podOs != 'windows' && variables.pod.spec.?nodeSelector[?'kubernetes.io/os'].orValue('') != 'windows' ? []
        : ['this is a Windows pod, and the init container that gets secrets from Vault runs only on Linux: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)']
    # Where the request doesn't fit the settings, or the rest of the pod.
    - name: conflicts
      expression: |-
        variables.osProblems +
        (variables.loginMethod != 'approle' || variables.roleId != '' ? []
          : ['the AppRole ' + strings.quote(variables.role) + ' has no role_id in the namespace ' + request.namespace +
            ': ask your platform team to add it to roleIds in the authorization rule that allows the role' + variables.roleIdAdvice]) +
        variables.takenNames.map(taken, 'the pod already has a ' + taken + ', and kubernetes-vault reserves that name: rename yours') +
        variables.listedContainers.filter(name, !variables.containers.exists(c, c.name == name))
          .map(name, 'the pod has no container ' + strings.quote(name) + ': correct the annotation that lists it') +
        [[variables.folder, variables.folder + '/']].map(paths,
          variables.appsWithFolder.filter(c, c.spec.?volumeMounts.orValue([]).exists(mount, mount.mountPath in paths)))[0]
          .map(c, 'the container ' + c.name + ' already has a volume at ' + variables.folder + ': remove that mount, or choose another directory') +
        (variables.port in variables.takenPorts ? variables.containers : [])
          .filter(c, c.spec.?ports.orValue([]).exists(port, port.containerPort == variables.port))
          .map(c, 'the container ' + c.name + ' uses the port of the sidecar, ' + string(variables.port) +
            ': choose another one with pod.boostport.com/vault-init-port')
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

    # WHAT THE POD ASKS FOR with the annotations of the Vault Agent Injector, here without their prefix.
    - name: injector_agent
      expression: |-
        variables.annotations.map(key, string(key)).filter(key, key.startsWith('vault.hashicorp.com/')).sort()
          .transformMapEntry(i, key, {key.substring(size('vault.hashicorp.com/')): string(variables.annotations[key])})
    - name: injector_agentFlags
      expression: variables.injector_agent.filter(key, variables.injector_agent[key] in ['true', 'True', 'TRUE', 't', 'T', '1'])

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

    - name: whyNoLogin
      expression: |-
        'role' in variables.ourAnnotations && size(variables.login) == 0
          ? 'vault-role is not enabled in this cluster: ask your platform team to set injection.login.mount in the chart, or use vault-approle'
        : size(variables.namespaceRoles) > 0 && variables.canInject
          ? 'the pod requests no secrets: add pod.boostport.com/vault-env, vault-secrets or vault-templates'
        : 'the pod specifies no AppRole: add pod.boostport.com/vault-approle'

    # ANNOTATIONS IN THE WRONG PLACE: on a workload or its job template, and not on its pods.
    - name: misplacedAnnotations
      expression: |-
        (request.kind.kind == 'Pod' ? [] : [dyn(object), dyn(object).spec.?jobTemplate.orValue({})])
          .transformList(i, outer, outer.?metadata.?annotations.orValue({}).exists(key, !(key in variables.annotations) && (
            key in [
              'pod.boostport.com/vault-approle', 'pod.boostport.com/vault-role', 'pod.boostport.com/vault-env',
              'pod.boostport.com/vault-secrets', 'pod.boostport.com/vault-templates', 'pod.boostport.com/vault-as-secret',
              'pod.boostport.com/vault-folder', 'pod.boostport.com/vault-containers', 'pod.boostport.com/vault-on-change',
              'pod.boostport.com/vault-on-expiry', 'pod.boostport.com/vault-renew', 'pod.boostport.com/vault-refresh-at'
            ] ||
            (key.matches(r'^vault\.hashicorp\.com/agent-inject(-secret-.+)?$') && variables.agentAnnotations &&
              dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled')))
            ? ['the annotations have no effect on the ' + request.kind.kind + (i == 0 ? ' itself' : "'s jobTemplate") +
              ': move them to its pod template'] : []).flatten()

    # LINES with which no pod starts, or with which the app gets the wrong text. The grammar is the init container's
    # (src/pod/secrets/plan). The rules below know its common errors, and admit a line in doubt.
    # test/unit/cli/check/line-verdicts.slow.test.ts compares the two.
    # Each regular expression is a literal, because the API server would compile any other again for each line.

    # Nearly all lines are a plain variable, directory or file, which one regular expression accepts.
    # Only the init container knows what an installation's own $(NAME) stands for, and which characters outside ASCII are
    # only spacing. It also removes quotes around a line or a file.
    - name: linesToJudge
      expression: |-
        ['env', 'secrets', 'as-secret'].map(key, variables.lines[key]
          .filter(line, size(line) > 200 || line.startsWith('vault-token') || !(
            key == 'env' ? line.matches(r'^[A-Za-z_]\w* *(\[optional\] *)?= *(\.|[\w-]{3,})(/\w[\w.-]*)+#[\w-]+$')
            : line.contains('/ =') ? line.matches(r'^[a-z0-9][a-z0-9.-]*/ = *(\.|[\w-]{3,})(/\w[\w.-]*)+$')
            : key == 'secrets' && line.matches(r'^\w[\w.-]* *(\[0[46][04][04]\] *)?= *(\.|[\w-]{3,})(/\w[\w.-]*)+(#[\w-]+)?$')))
          .filter(line, (key == 'env' || !line.matches(r'^["\x27]')) &&
            !line.findAll(r'^.*?(\s#|\{\{|$)', 1)[0].matches(r'[^\t -~]') &&
            line.findAll(r'\$\(\w*.?', 100).all(name,
              name in ['$(POD_NAME)', '$(POD_NAMESPACE)', '$(POD_SERVICE_ACCOUNT)', '$(POD_IP)', '$(HOST_IP)']))
          .map(line, {'key': key, 'line': string(line)})).flatten()
    # The parts of NAME [OPTIONS] = SOURCE. Without the =, the name is empty. `subject` begins each message about the line.
    # `start` is the source with a space after its last word, cut off so that 100 long lines fit into the budget for CEL.
    - name: lineParts
      expression: |-
        variables.linesToJudge.map(one, [one.line.findAll(r'^[^=\[]*(\[[^\]]*\]\s*)?=', 1).join('')].map(head,
          [one.line.substring(size(head)).trim()].map(source, {
            'key': string(one.key),
            'line': string(one.line),
            'subject': 'vault-' + one.key + ' has the line ' + strings.quote(one.line.findAll('^.{0,120}', 1)[0]) + ': ',
            'name': head.findAll(r'^[^=\[]*', 1).join('').trim(),
            'options': head.findAll(r'\[.*\]', 1).join(''),
            'source': string(source),
            'start': size(source) < 400 ? source + ' ' : source.substring(0, 400)
          })[0])[0])
    - name: hasValidName
      expression: |-
        variables.lineParts.map(one, one.key == 'env' ? one.name.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[A-Za-z_][\w.-]*)*$')
          : one.key == 'secrets' || one.name.contains('$(') ? one.name.matches(r'^\S+$') : one.name.matches(r'^[a-z0-9][a-z0-9.-]*/[\w.-]*$'))
    - name: namedLines
      expression: variables.lineParts.transformList(i, one, [one].filter(same, variables.hasValidName[i])).flatten()
    # A path for examples, in the folder that the pod may read.
    - name: examplePath
      expression: |-
        'folder' in dyn(variables.assignedRole) ? string(dyn(variables.assignedRole).folder) + '/db'
        : [string(variables.namespaceRoles[?'folder'].orValue('secret/apps'))]
          .map(layout, layout + (layout.contains('{namespace}') ? '/db' : '/{namespace}/db'))[0].split('{namespace}').join(request.namespace)
    # The advice that several rules share. That on an annotation's syntax has the annotation's name.
    - name: lineAdvice
      expression: |-
        {'env': 'write NAME = PATH#FIELD, such as DB_PASSWORD = ' + variables.examplePath + '#password',
          'secrets': 'write FILE = PATH, such as db.json = ' + variables.examplePath,
          'as-secret': 'write SECRET/ = PATH, or SECRET/KEY = PATH#FIELD, such as payments-db/ = ' + variables.examplePath,
          'wildcard': 'each environment variable must be listed by name, so write NAME = PATH#FIELD, or A, B = PATH for the fields A and B; ' +
            'for all fields, request a .env file in vault-secrets',
          'list': 'write A, B = PATH, without #FIELD, for the fields A and B',
          'folded': 'this looks like several lines in one, so give each its own line, and in YAML write | instead of >',
          'multiline': 'write the whole template on one line, up to its last {{ end }}, or move it to a ConfigMap that vault-templates names',
          'parent': "a path can't have .., so write the full path, such as " + variables.examplePath +
            ". Outside the namespace's folder, it requires a grant"}

    # In each of the next rules, the first condition that holds gives the advice for a line.
    - name: malformedNames
      expression: |-
        variables.lineParts.transformList(i, one, (
          !variables.hasValidName[i] ? [variables.lineAdvice[one.line.startsWith('{{') ? 'multiline'
            : one.key == 'env' && one.line.matches(r'^[^=]*\*|^[^\s=#]*/[^\s=#]*$') ? 'wildcard' : one.key]]
          : one.key != 'secrets' ? []
          : one.name.matches(r'^/|//|(^|/)\.(\.|/|$)')
            ? ['name the file relative to the directory of the secrets, without . or .., and choose that directory with vault-folder']
          : one.name.matches(r'^(vault-token|\.vault-env)(/|$)') ? ['kubernetes-vault reserves that name, so give the file another']
          : []).map(advice, one.subject + advice)).flatten()
    # An option with a character such as $ or < may be a placeholder, which another tool fills in after `kubernetes-vault inject`.
    - name: malformedOptions
      expression: |-
        variables.namedLines.filter(one, one.options != '').map(one, [one.options.findAll(r'[^\s\[\]]+', 10)].map(words,
          words.exists(word, word.matches(r'^[^$<{%@_#][^$<{]*$') && !word.matches(r'^(optional|base64|only=.*[^,].*|0?[0-7]{3})$'))
            ? ['the options are optional, base64, only=A,B and a mode such as 0440, with spaces between them']
          : one.key == 'as-secret' && variables.hasReferences && words.exists(word, word.matches(r'^\d+$'))
            ? ["remove the mode, and set defaultMode or mode in the pod's volume"]
          : words.exists(word, word.matches(r'^\d+$') && !word.matches('^0?[46][0246][04]$'))
            ? ["the mode must be within 0664 and readable by the file's owner, such as 0400, 0440 or 0444"]
          : one.source.contains('{{') && words.exists(word, word.matches('^(optional$|base64$|only=)'))
            ? ['remove the option, because a template accepts only a mode']
          : one.key == 'env' && words.exists(word, word.startsWith('only=')) ? ['remove only=, and ' + variables.lineAdvice.list]
          : [])[0].map(advice, one.subject + advice)).flatten()
    # The init container removes quotes around a path, so little is certain about a path that has one.
    - name: malformedPaths
      expression: |-
        variables.namedLines.filter(one, !one.source.contains('{{')).map(one, [one.start.findAll(r'^[^\s?#]*', 1).join('')].map(path,
          [one.start.matches(r'^[^\s#]*#\S')].map(hasField,
            one.start.matches(r'^([^"\x27]|"[^"\s]*")*\s#[^\s=]*\s') ? ['give a comment its own line, and write #FIELD without a space before it']
            : one.source.matches(r'^["\x27][^"\x27]*$') ? ['remove the quote before the path']
            : path.matches(r'["\x27]') ? (one.source.contains('/') && (one.key != 'env' || one.name.contains(',') || one.source.contains('#'))
              ? [] : [variables.lineAdvice[one.key]])
            : !(size(path) < 400 ? path.matches('[^/]/+[^/]') : one.source.contains('/')) || one.start.matches(r'^[^\s#]*#\s')
              ? [variables.lineAdvice[one.key]]
            : one.start.matches(r'^[^"\x27]*\s=\s|^[^\s#]*#[^\s#]*[,;] ?[\w.-]+ ?= ?[^\s#]+/[^\s#]+#|^\./\S*\s+[\w./-]+=\S*/')
              ? [variables.lineAdvice.folded]
            : path.matches(r'^[\w+]+:|^/?(v1/[^/]+|ui/vault)/+[^/]')
              ? ['write only the path, without a URL, v1/ or a prefix such as vault:, as in ' + variables.examplePath]
            : path.matches(r'(^|/)\.\.(/|$)') ? [variables.lineAdvice.parent]
            : path.matches(r'[^/]/\.?/+[^/]') ? ['remove the empty part or the . from the middle of the path']
            : one.start.matches(r'^[^"\x27]*\s[A-Za-z][^\s="\x27]*\s')
              ? ['only arguments of the form NAME=VALUE can follow the path; for a space in the name of a field, use a template with index']
            : one.start.matches(r'^(\.|secret|kv)/\S*\s+[\w-]+=') && !path.matches('^[^.].*/(creds|sts|token|issue|sign|encrypt|decrypt)/')
              ? ['remove the arguments, which would overwrite this KV secret, and write PATH?version=3#FIELD to read an older version']
            : one.key == 'env' ? (one.name.contains(',') ? (hasField ? [variables.lineAdvice.list] : [])
              : !one.source.contains('#') || one.start.matches(r'^[^\s#]*(#\*)?\s') ? [variables.lineAdvice.wildcard] : [])
            : hasField && (one.name.endsWith('/') || one.options.contains('only='))
              ? ['remove #FIELD, because a directory or only= takes several fields']
            : !one.source.contains('#') && one.options.matches(r'[\[\s]base64[\s\]]') ? ['add #FIELD, because base64 decodes a single field']
            : [])[0])[0].map(advice, one.subject + advice)).flatten()
    # Only a template's first action is sure to run, and to be no part of a string.
    - name: malformedTemplates
      expression: |-
        variables.namedLines.filter(one, one.source.contains('{{')).map(one, (
          one.start.matches(r'^([\w-]+/|\./[^\s{]+#)[^\s"\x27{]+ ([^\s"\x27{]+ )+= ') ||
            one.start.matches(r'\}\}[^{}]*\s[\w./-]+ *(\[[^\]]*\] *)?(= *[\w-]+/[^\s#{]+#\w|= +\./[^\s#{]+#\w|= +[\w-]+/[\w-]+/)') ||
            one.start.matches(r'\}\}[^{}]*\s([A-Z][A-Z\d_]*|[\w/-]+\.[\w.-]+) +(\[[^\]]*\] *)?= +[^\s{]*\{\{[^}]*(secret|pkiCert) ')
            ? [variables.lineAdvice.folded]
          : one.key == 'env' && one.name.contains(',') ? [variables.lineAdvice.list]
          : one.name.endsWith('/') ? ['a template gives a single value, so write the name of a file or key after the slash']
          : !one.source.contains('}}') || (!one.source.contains('end') && one.start.matches(r'^[^{]*\{\{-?\s*(with|if|range)\s'))
            ? [variables.lineAdvice.multiline]
          : one.start.matches(r'^[^{]*\{\{-?\s*\.(Release|Values|Chart|Data)\b')
            ? ["if that expression is Helm's, write its value instead, or ./ for the namespace's folder; " +
              'a field requires {{ with secret "PATH" }} before it, and {{ end }} after it']
          : one.start.matches(r'^[^{]*\{\{-?\s*(with +)?secret +"\.\./') ? [variables.lineAdvice.parent]
          : one.start.matches(r'^[^{]*\{\{-?\s*(with +)?secret +(\x27|[\w.]+/)') ? ['put the path in double quotes']
          : []).map(advice, one.subject + advice)).flatten()
    # A template that reads from Vault, and is quoted to get it past Helm, in a chart that doesn't evaluate it. The init
    # container accepts such a line. src/pod/secrets/template/helm-escape.ts finds the same in ConfigMaps and real Secrets.
    - name: helmEscapes
      expression: |-
        variables.namedLines.filter(one, one.source.contains('{{') && one.start.matches(
            r'\{\{-?\s*(printf +)?(`[^`]*|"[^"]*)\{\{(["`] *\}\})?([^`{}]*[ (=])?((secret|pkiCert) +[\\"($]|env +\\?"VAULT_|\.Data\.)'))
          .map(one, one.subject + "it is still escaped for Helm, so the app would get the template's text: remove the escape, such as " +
            '{{` and `}}. If you do want that text, make print the only word before its opening quote')
    - name: duplicateNames
      expression: |-
        ['env', 'secrets', 'as-secret'].filter(key, size(variables.lines[key]) > 0).map(key, [key == 'env' ? variables.writtenEnvNames
          : variables.lines[key].map(line, line.findAll(r'^[\w./-]+\s*[=\[]', 1)).flatten().join('').findAll(r'[\w./-]+', 100)].map(names,
            size(names.distinct()) == size(names) ? [] : names.distinct().filter(name, size(names.filter(other, other == name)) > 1))[0]
          .map(name, 'vault-' + key + ' defines ' + name + ' more than once: remove or rename all but one')).flatten()
    # pieces/env.cel gives the init container its folder.
    - name: pathsWithoutFolder
      expression: |-
        !variables.asksUs || 'VAULT_KV_FOLDER' in variables.env ||
          (variables.loginMethod != 'approle' && variables.namespaceRoles[?'folder'].orValue('') != '') ? []
        : ['env', 'secrets', 'as-secret']
          .filter(key, variables.lines[key].exists(line, line.matches(r'^[^=]*=\s*\./[^{$]*$|^[^{]*\{\{-?\s*(with +)?secret +"\./')))
          .map(key, 'vault-' + key + " has a path with ./, which means the namespace's folder in Vault, and this pod has none: write the full path")
    - name: malformedLines
      expression: |-
        (size(variables.linesToJudge) == 0 ? [] : variables.malformedNames + variables.malformedOptions + variables.malformedPaths +
          variables.malformedTemplates + variables.helmEscapes) + variables.duplicateNames + variables.pathsWithoutFolder

    # REQUESTS THAT ARE LOST. A misplaced or misspelt annotation is an error only if the app loses secrets by it. Otherwise
    # the revision works, and `kubectl rollout undo` must be able to return to it.
    - name: getsNoSecrets
      expression: variables.canInject && !variables.asksUs && !('vault.hashicorp.com/agent-inject' in variables.annotations)
    - name: misplacedRequests
      expression: |-
        variables.canInject && request.kind.kind != 'Pod' && [dyn(object), dyn(object).spec.?jobTemplate.orValue({})].exists(outer,
          (variables.getsNoSecrets ? ['approle', 'role', 'env', 'secrets', 'templates', 'as-secret'] : variables.asksUs ? ['env', 'secrets', 'templates'] : []).exists(key,
            !(key in variables.ourAnnotations) && 'pod.boostport.com/vault-' + key in outer.?metadata.?annotations.orValue({})))
          ? variables.misplacedAnnotations : []
    # A key without our prefix may be another tool's.
    - name: misspeltRequests
      expression: |-
        size(variables.misspelt) == 0 ? [] : variables.typos.transformList(i, typo,
          variables.canInject && typo.key.lowerAscii().matches('b[ost]{2,5}p.*/') && (string(variables.annotations[typo.key]).matches('=.*[/{]') ||
            (variables.getsNoSecrets && typo.key.lowerAscii().matches('/(v[aul]+t|(env|secrets?|templates?|(app)?role)$)') &&
              typo.nearest in ['approle', 'role', 'env', 'secrets', 'templates', 'as-secret'])) ? [variables.unknownAnnotations[i]] : []).flatten()
    - name: requestWithoutLogin
      expression: |-
        variables.getsNoSecrets && (['env', 'secrets', 'templates'] + ['role']).exists(key, key in variables.ourAnnotations) ? [variables.whyNoLogin] : []
    # The Injector reads its annotations from the pod too.
    - name: misplacesInjectorRequest
      expression: |-
        request.kind.kind != 'Pod' && variables.canInject && !variables.asksUs && !('agent-annotations' in variables.ourAnnotations) &&
        [dyn(object), dyn(object).spec.?jobTemplate.orValue({})].map(outer, outer.?metadata.?annotations.orValue({})).exists(outer,
          'vault.hashicorp.com/agent-inject' in variables.annotations
            ? 'agent-inject' in variables.injector_agentFlags &&
              outer.exists(key, key.startsWith('vault.hashicorp.com/agent-inject-secret-') && !(key in variables.annotations))
            : string(outer[?'vault.hashicorp.com/agent-inject'].orValue('')).matches('^(?i)(1|t|true)$'))
    # That is our error only where we stand in for the Injector.
    - name: misplacedInjectorRequests
      expression: |-
        dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled' &&
        variables.agentAnnotations && variables.misplacesInjectorRequest ? variables.misplacedAnnotations : []
    # A setting: the controllers' namespace, which the mutating policies skip like kube-system.
    - name: controllersNamespace
      expression: "'kubernetes-vault'"
    # `kubernetes-vault inject`, whose request has no operation, can serve these namespaces.
    - name: requestInSkippedNamespace
      expression: |-
        has(request.operation) && request.namespace in ['kube-system', variables.controllersNamespace] && variables.asksUs
          ? ['pods in ' + request.namespace + ' get no secrets from Vault: move the workload to another namespace, or use a real Secret (docs/how-to/real-secrets.md)']
          : []
    # A variable of vault-env that no container gets. One that reads its name from a file is the app's own copy of our entry.
    - name: overriddenVariables
      expression: |-
        !variables.asksUs || size(variables.apps) == 0 ? [] : variables.envNames.filter(name, variables.apps.all(c, name in c.env &&
          !c.spec.env.exists(entry, entry.?valueFrom.?fileKeyRef.?key.orValue('') == name)))
          .map(name, 'every container that would get ' + name + ' sets it in its own env, which overrides the secret' +
            (variables.apps.exists(c, c.spec.env.exists(entry, entry.?name.orValue('') == name && entry.?value.orValue('').contains('$(' + name + ')')))
              ? ', and $(' + name + ') is not expanded there: give the secret another name in vault-env'
              : ': remove that entry, or remove ' + name + ' from vault-env'))

    # The init container requires about 16Mi, even for a token alone. A limit of 0 means none.
    - name: tooLittleMemory
      expression: |-
        [variables.ourAnnotations[?'limits-memory'].orValue('0')].filter(limit, size(variables.formatProblems) == 0 &&
          quantity(limit).isGreaterThan(quantity('0')) && !quantity(limit).isGreaterThan(quantity('10Mi')))
          .map(limit, "the init container can't start with vault-limits-memory: " + limit + '; set at least 64Mi, or remove the annotation')

    # SECRETS THAT EXPIRE while the app can't get a new value.
    # A setting: the mounts of KV engines, in addition to the one that has the namespaces' folders.
    - name: kvEngines
      expression: '[]'
    # A setting: whether the controllers delete an expiring pod that no rollout replaces.
    - name: healing
      expression: 'true'
    - name: kvPrefixes
      expression: |-
        (dyn(variables.kvEngines) + [string(variables.namespaceRoles[?'folder'].orValue('secret')), variables.fromVault].map(folder, folder.split('/')[0]))
          .map(mount, string(mount) + '/')
    # A policy can't ask Vault for an engine's type, so it goes by the shape of the path: MOUNT/creds/ROLE, for example.
    # The user name of a static role and a certificate's CA outlast the secret, and the text around a template's actions is the app's own.
    # A request's name is ANNOTATION/NAME, such as secrets/db.json or as-secret/db/.
    - name: expiringRequests
      expression: |-
        ['env', 'secrets', 'as-secret'].filter(key, variables.ourAnnotations[?key].orValue('').matches('/(creds|static-creds?|sts|issue)/')).map(key,
          variables.lines[key].filter(line, !line.matches(r'^[^{]*/static-creds?/[^\s#]+#username$|^[^{]*/issue/[^\s#]+#(issuing_ca|ca_chain)(\s|$)')).map(line,
            (line.contains('{{') ? line.findAll(r'\{\{.*?\}\}', 100).join(' ') : line)
              .findAll(r'[=\s"`\x27][\w./$()-]{1,200}/(creds|static-creds?|sts|issue)/[\w.@$()%-]{1,200}(/[\w.@$(%-])?', 3)
              .map(found, found.findAll(r'[\w.$].*', 1)[0])
              .filter(path, !path.matches(r'^\.|^kv[\w-]*/|/data/|/(creds?|static-creds?|sts|issue)/[^/]+/.$') &&
                !variables.kvPrefixes.exists(prefix, path.startsWith(prefix)))
              .map(path, {'path': string(path), 'name': key + '/' + line.findAll(r'^[^\s=\[]*', 1)[0],
                'whyNoRollout': path.contains('/static-cred') ? "a rollout can't replace a static role's password in time"
                  : !variables.rollouts ? 'rollouts are disabled in this cluster'
                  : variables.healing ? ''
                  : dyn(object).spec.?updateStrategy.?type.orValue('') == 'OnDelete' ? 'the strategy OnDelete prevents rollouts'
                  : line.matches(r'[\s"]ttl="?(\d{1,3}s?|([1-4]?\d|5[0-8])m)("|\s|$)') ? 'a ttl of less than an hour is too short for rollouts'
                  : ''})).flatten()).flatten()
    - name: longRunningContainers
      expression: |-
        variables.containers.filter(c, variables.pod.spec.?restartPolicy.orValue('') in ['', 'Always'] &&
          (!c.isInit || c.spec.?restartPolicy.orValue('') == 'Always')).map(c, c.name)
    # What each container gets, named as the requests are. A name that ends with a slash stands for all names that begin with it.
    - name: annotatedUses
      expression: |-
        variables.apps.map(c, [{'container': string(c.name), 'name': 'env/', 'form': 'variable'}, {'container': string(c.name), 'name': 'secrets/', 'form': 'file'}]).flatten() +
        variables.containers.map(c, c.spec.?volumeMounts.orValue([]).filter(mount, mount.?name.orValue('') == 'kubernetes-vault')
          .map(mount, string(mount.?subPath.orValue(mount.?subPathExpr.orValue(''))).split('/').filter(step, !(step in ['', '.'])).join('/')).map(part,
            {'container': string(c.name), 'name': 'secrets/' + part, 'form': part == '' ? 'file' : 'subPath'})).flatten()
    - name: referenceUses
      expression: |-
        variables.envReferences.map(r, {'container': string(r.container), 'name': 'as-secret/' + r.secret + '/' + r.key, 'form': 'variable'}) +
        variables.volumeReaders.map(c, c.spec.volumeMounts.map(mount, [string(mount.?subPath.orValue(mount.?subPathExpr.orValue('')))].map(part,
          variables.volumeReferences.filter(v, v.name == mount.?name.orValue('')).map(v, v.sources).flatten().map(s,
            (size(s.items) == 0 ? [part] : s.items.filter(item, part == '' || part == item.?path.orValue('')).map(item, string(item.?key.orValue(''))))
              .map(key, {'container': string(c.name), 'name': 'as-secret/' + s.name + '/' + key,
                'form': part == '' ? 'file' : 'subPath', 'inVolume': '/' + mount.name + '/' + part})
          ).flatten())[0]).flatten()).flatten()
    # A running container keeps the first value of a variable, of a file with subPath, and of any file in a pod without a sidecar.
    # A directory with subPath is updated, and matches no request, because its name has no final slash.
    - name: fixedUses
      expression: |-
        (variables.annotatedUses + variables.referenceUses)
          .filter(use, use.container in variables.longRunningContainers && (use.form != 'file' || !variables.isSidecar))
    # Each request that such a container gets. The id tells whether an update has added it.
    - name: expiringSecrets
      expression: |-
        variables.expiringRequests.map(one, variables.fixedUses.filter(use, use.name == one.name ||
          (use.name.endsWith('/') && one.name.startsWith(use.name)) || (one.name.endsWith('/') && use.name.startsWith(one.name)))
          .map(use, {'id': use.form + ' ' + one.path, 'path': string(one.path), 'container': string(use.container), 'form': string(use.form),
            'whyNoRollout': string(one.whyNoRollout)})).flatten()
    - name: ignoresExpiry
      expression: variables.ourAnnotations[?'on-expiry'].orValue('') == 'ignore'
    # The containers that are restarted, or whose author accepts the expiry. An invalid vault-on-change is an error of its own.
    - name: coveredContainers
      expression: |-
        variables.ignoresExpiry || !(variables.ourAnnotations[?'on-change'].orValue('rollout') in ['rollout', 'restart'])
          ? variables.longRunningContainers : variables.apps.filter(c, variables.restartsOnChange).map(c, c.name)
    # This spares most workloads the search of their mounts: nothing expires, a sidecar updates it, or the app is replaced in time.
    - name: isPlainlyCovered
      expression: |-
        size(variables.expiringRequests) == 0 || (
          variables.rollsOutOnChange ? variables.expiringRequests.all(one, one.whyNoRollout == '')
          : variables.restartsOnChange ? size(variables.listedContainers) == 0
          : variables.isSidecar && variables.expiringRequests.all(one, one.name.startsWith('secrets/')) &&
            !variables.pod.spec.?volumes.orValue([]).exists(volume, volume.?name.orValue('') == 'kubernetes-vault'))
    # A rollout counts only where it replaces the secret in time.
    - name: unreplacedSecrets
      expression: |-
        variables.isPlainlyCovered ? []
        : variables.expiringSecrets.filter(one, !(one.container in variables.coveredContainers) && (!variables.rollsOutOnChange || one.whyNoRollout != ''))
    # A rollout needs the controllers to keep the lease alive.
    - name: advisesRollout
      expression: |-
        variables.loginMethod == 'namespace' && variables.ourAnnotations[?'renew'].orValue('') != 'true' && request.kind.kind != 'Pod' &&
        variables.expiringSecrets.all(one, one.whyNoRollout == '') &&
        !['strategy', 'updateStrategy'].exists(key, dyn(object).spec[?key].?type.orValue('') in ['Recreate', 'OnDelete'])
    - name: restartAdvice
      expression: |-
        (variables.isSidecar || !('renew' in variables.ourAnnotations) ? '' : 'remove vault-renew, and ') +
        (variables.rollsOutOnChange ? 'change vault-on-change to restart' : 'add pod.boostport.com/vault-on-change: restart to the pod template')
    # A message for each of unreplacedSecrets.
    - name: expiryMessages
      expression: |-
        variables.unreplacedSecrets.map(one,
          (one.form == 'variable' ? 'the environment variable from ' + one.path
            : 'the file from ' + one.path + (one.form == 'subPath' ? ' is never updated through subPath, and' : ' is never updated without a sidecar, and')) +
          ' will stop working while the app is running: ' +
          (variables.restartsOnChange ? 'add ' + one.container + ' to vault-containers, so that it is restarted'
            : variables.rollsOutOnChange ? one.whyNoRollout + ', so ' + variables.restartAdvice
            : !variables.advisesRollout ? variables.restartAdvice
            : 'add pod.boostport.com/vault-on-change: rollout to the pod template' +
              ('renew' in variables.ourAnnotations ? '' : ' (or restart, if the secret lasts less than an hour)')) +
          ". If the app handles that, or the secret doesn't expire, add pod.boostport.com/vault-on-expiry: ignore")

    # THE ERRORS: the pods can't start, or would start without their secrets. Unlike `problems`, this list stops no pod.
    - name: errors
      expression: |-
        variables.misplacedRequests + variables.misspeltRequests + variables.requestWithoutLogin +
        variables.misplacedInjectorRequests + variables.requestInSkippedNamespace + variables.overriddenVariables +
        (!variables.asksUs ? [] : variables.problems + variables.malformedLines + variables.tooLittleMemory)

    # THE SAME FOR THE WORKLOAD BEFORE AN UPDATE. These are evaluated only if it has an error after the update.
    - name: old_pod
      expression: |-
        request.kind.kind in ['Pod', 'Event'] ? dyn(oldObject)
        : request.kind.kind == 'CronJob' ? dyn(oldObject).spec.jobTemplate.spec.template
        : dyn(oldObject).spec.template
    - name: old_annotations
      expression: variables.old_pod.?metadata.?annotations.orValue({})
    - name: old_ourAnnotations
      expression: |-
        variables.old_annotations.filter(key, key.startsWith('pod.boostport.com/vault-') && key != 'pod.boostport.com/vault-refresh-at')
          .transformMapEntry(i, key, {key.substring(size('pod.boostport.com/vault-')): string(variables.old_annotations[key]).trim()})
    - name: old_podOs
      expression: variables.old_pod.spec.?os.?name.orValue('')
    - name: old_podSecurityContext
      expression: variables.old_pod.spec.?securityContext.orValue({})
    - name: old_containers
      expression: |-
        ['initContainers', 'containers'].map(kind, variables.old_pod.spec[?kind].orValue([]).transformList(i, c, {
          'name': dyn(c.?name.orValue('')),
          'path': dyn('/spec/' + kind + '/' + string(i)),
          'isInit': dyn(kind == 'initContainers'),
          'env': dyn(c.?env.orValue([]).map(entry, entry.?name.orValue(''))),
          'spec': dyn(c)
        })).flatten()
    - name: old_identities
      expression: |-
        variables.old_containers.transformMapEntry(i, c, {string(c.path): [c.spec.?securityContext.orValue({})].map(own, {
          'name': dyn(c.name), 'path': dyn(c.path), 'spec': dyn(c.spec),
          'user': dyn(own.?runAsUser.orValue(variables.old_podSecurityContext.?runAsUser.orValue(-1))),
          'groups': dyn([own.?runAsGroup.orValue(variables.old_podSecurityContext.?runAsGroup.orValue(-1))].filter(id, id >= 0) +
            variables.old_podSecurityContext.?supplementalGroups.orValue([])),
          'rootReadsAll': dyn(own.?privileged.orValue(false) ||
            own.?capabilities.?add.orValue([]).exists(name, name in ['ALL', 'DAC_OVERRIDE', 'DAC_READ_SEARCH']) ||
            !own.?capabilities.?drop.orValue([]).exists(name, name.lowerAscii() in ['all', 'dac_override']))
        })[0]})
    - name: old_canInject
      expression: "!('init-container' in variables.old_ourAnnotations || 'kubernetes.io/config.mirror' in variables.old_annotations)"
    - name: old_assignedRole
      expression: |-
        'approle' in variables.old_ourAnnotations || 'role' in variables.old_ourAnnotations ? {}
        : (dyn(variables.groups).filter(one, one.namespace == request.namespace ||
              (one.namespace.endsWith('*') && request.namespace.startsWith(one.namespace.substring(0, size(one.namespace) - 1))))
            .map(one, {'name': 'group_' + string(one.name), 'folder': string(one.folder)}) +
          (size(variables.serviceAccounts) == 0 ? []
            : [[string(variables.old_pod.?spec.?serviceAccountName.orValue('')), string(variables.old_pod.?spec.?serviceAccount.orValue('')),
                'default'].filter(name, name != '')[0]]
              .map(name, 'sa_' + request.namespace + '_' + string(name))
              .filter(role, role in dyn(variables.serviceAccounts)).map(role, {'name': role})) +
          [{}])[0]
    - name: old_definedSecrets
      expression: |-
        !('as-secret' in variables.old_ourAnnotations) ? []
        : ('\n' + variables.old_ourAnnotations['as-secret']).findAll(r'\n[ \t]*[a-z0-9][a-z0-9.-]*/', 100)
          .map(start, start.findAll('[a-z0-9.-]+', 1)[0])
    - name: old_secretVolumes
      expression: |-
        variables.old_pod.spec.?volumes.orValue([]).transformList(i, v, !has(v.secret) && !has(v.projected) ? [] : [{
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
    - name: old_namedSecrets
      expression: |-
        variables.old_containers.map(c,
          c.spec.?env.orValue([]).map(e, has(e.valueFrom) && has(e.valueFrom.secretKeyRef), e.valueFrom.secretKeyRef.?name.orValue('')) +
          c.spec.?envFrom.orValue([]).map(e, e.?secretRef.?name.orValue(''))).flatten() +
        variables.old_pod.spec.?volumes.orValue([]).map(v, has(v.secret) || has(v.projected), has(v.secret) ? [v.secret.?secretName.orValue('')]
          : v.projected.?sources.orValue([]).map(s, s.?secret.?name.orValue(''))).flatten()
    - name: old_virtualSecrets
      expression: |-
        [variables.old_definedSecrets].map(defined, variables.old_namedSecrets.filter(name, name in defined || name.startsWith('from-vault.')))[0]
    - name: old_vaultSecrets
      expression: |-
        variables.fromVault != '' ? variables.old_virtualSecrets : variables.old_virtualSecrets.filter(name, name in variables.old_definedSecrets)
    - name: old_hasReferences
      expression: |-
        request.kind.kind == 'Event'
          ? 'as-secret' in variables.old_ourAnnotations && (variables.old_ourAnnotations['as-secret'] == '' || variables.fromVault != '')
        : size(variables.old_vaultSecrets) > 0 && !('vault.hashicorp.com/agent-inject' in variables.old_annotations &&
          variables.old_ourAnnotations.all(key, key in ['refresh-at', 'keep-alive', 'keep-pods', 'init-port']) &&
          dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled')
    - name: old_envReferences
      expression: |-
        !variables.old_hasReferences ? [] : variables.old_containers.map(c, c.spec.?env.orValue([]).transformList(i, e,
          !(has(e.valueFrom) && e.valueFrom.?secretKeyRef.?name.orValue('') in variables.old_vaultSecrets) ? [] : [{
            'container': dyn(c.name), 'path': dyn(c.path + '/env/'), 'index': dyn(i), 'variable': dyn(e.?name.orValue('')),
            'secret': dyn(e.valueFrom.secretKeyRef.name), 'key': dyn(e.valueFrom.secretKeyRef.?key.orValue('')),
            'optional': dyn(e.valueFrom.secretKeyRef.?optional.orValue(false))
          }]).flatten()).flatten()
    - name: old_volumeReferences
      expression: |-
        !variables.old_hasReferences ? [] : variables.old_secretVolumes.filter(v, v.sources.exists(s, s.name in variables.old_vaultSecrets))
    - name: old_volumeReaders
      expression: |-
        size(variables.old_volumeReferences) == 0 ? []
        : (variables.old_containers.filter(c, !c.isInit) + variables.old_containers.filter(c, c.isInit)).filter(c,
          variables.old_volumeReferences.exists(v, c.spec.?volumeMounts.orValue([]).exists(mount, mount.?name.orValue('') == v.name)))
          .map(c, variables.old_identities[c.path])
    - name: old_referencesJson
      expression: |-
        '{"folder":' + strings.quote(variables.fromVault == '' ? '' : string(dyn(variables.old_assignedRole)[?'folder'].orValue(variables.fromVault))) +
        ',"fsGroup":' + string(variables.old_podSecurityContext.?fsGroup.orValue(-1)) +
        ',"env":[' + variables.old_envReferences.map(r,
          '{"container":' + strings.quote(r.container) + ',"secret":' + strings.quote(r.secret) + ',"key":' + strings.quote(r.key) +
          ',"optional":' + string(r.optional) + '}').join(',') +
        '],"volumes":[' + variables.old_volumeReferences.map(v,
          '{"name":' + strings.quote(v.name) + ',"kind":"' + string(v.kind) + '","defaultMode":' + string(v.defaultMode) +
          (v.owner == -1 ? '' : ',"owner":' + string(v.owner)) + ',"sources":[' + v.sources.map(s,
            '{"secret":' + strings.quote(s.name) + ',"optional":' + string(s.optional) + ',"items":[' + s.items.map(item,
              '{"key":' + strings.quote(item.?key.orValue('')) + ',"path":' + strings.quote(item.?path.orValue('')) +
              (has(item.user) ? ',"owner":' + string(item.user) : '') +
              (has(item.mode) ? ',"mode":' + string(item.mode) : '') + '}').join(',') + ']}').join(',') + ']}').join(',') +
        '],"readers":[' + variables.old_volumeReaders.map(c,
          '{"container":' + strings.quote(c.name) + ',"user":' + string(c.user) + ',"groups":[' + c.groups.map(id, string(id)).join(',') +
          '],"runAsNonRoot":' + string(c.spec.?securityContext.?runAsNonRoot.orValue(variables.old_podSecurityContext.?runAsNonRoot.orValue(false))) +
          ',"rootReadsAll":' + string(c.rootReadsAll) +
          ',"mounts":[' + c.spec.volumeMounts.map(mount,
            '[' + strings.quote(mount.?name.orValue('')) + ',' + strings.quote(mount.?mountPath.orValue('')) + ']').join(',') + ']}').join(',') +
        ']}'
    - name: old_referenceProblems
      expression: |-
        !variables.old_hasReferences ? []
        : variables.old_containers.map(c, c.spec.?envFrom.orValue([]).map(e, e.?secretRef.?name.orValue(''))
            .filter(name, name in variables.old_vaultSecrets).map(name, 'the container ' + c.name + ' has envFrom with ' + name +
              ', but environment variables from Vault must be listed individually: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)')).flatten() +
          variables.old_volumeReferences.filter(v, v.sources.exists(s, !(s.name in variables.old_vaultSecrets)))
            .map(v, 'the projected volume ' + v.name + ' mixes a virtual Secret with other sources: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)') +
          variables.old_pod.spec.?volumes.orValue([]).filter(v, v.?name.orValue('') == 'kubernetes-vault-env')
            .map(v, 'the pod already has a volume kubernetes-vault-env, and kubernetes-vault reserves that name: rename yours') +
          (size(variables.old_envReferences) <= 500 && size(variables.old_referencesJson) <= 100 * 1024 ? []
            : ['the pod has more than 500 variables from Vault, or its references take more than 100 KiB to describe: use fewer, or mount whole Secrets'])
    - name: old_asksUs
      expression: |-
        variables.old_canInject && ('approle' in variables.old_ourAnnotations || ('role' in variables.old_ourAnnotations && size(variables.login) > 0) ||
          (size(variables.namespaceRoles) > 0 &&
            (['env', 'secrets', 'templates'].exists(key, key in variables.old_ourAnnotations) || variables.old_hasReferences)))
    - name: old_role
      expression: |-
        'approle' in variables.old_ourAnnotations ? variables.old_ourAnnotations.approle.lowerAscii() : variables.old_ourAnnotations[?'role'].orValue('')
    - name: old_roleId
      expression: |-
        variables.old_ourAnnotations[?'role-id'].orValue(
          variables.roleIds.filter(entry, entry.approle == variables.old_role && request.namespace.matches(entry.namespaces))
            .map(entry, string(entry.roleId))[?0].orValue(''))
    - name: old_loginMethod
      expression: |-
        !('approle' in variables.old_ourAnnotations) ? ('role' in variables.old_ourAnnotations ? 'role' : 'namespace')
        : variables.old_roleId == '' && size(variables.namespaceRoles) > 0 && (variables.old_role + '.').startsWith(request.namespace + '.')
          ? 'namespace' : 'approle'
    - name: old_lines
      expression: |-
        ['env', 'secrets', 'as-secret'].transformMapEntry(i, key, {key: !(key in variables.old_ourAnnotations) ? []
          : ('\n' + variables.old_ourAnnotations[key]).findAll(r'\n[ \t]*[^#\s][^\n]*', 100).map(line, line.trim())})
    - name: old_writtenEnvNames
      expression: |-
        variables.old_lines.env.map(line, line.findAll(r'^[A-Za-z_][\w.-]*(\s*,\s*[A-Za-z_][\w.-]*)*', 1)).flatten()
          .join(',').findAll(r'[\w.-]+', 101)
    - name: old_envNames
      expression: variables.old_writtenEnvNames.distinct()
    - name: old_hasAnnotatedSecrets
      expression: size(variables.old_lines.env) + size(variables.old_lines.secrets) > 0 || 'templates' in variables.old_ourAnnotations
    - name: old_hasSecrets
      expression: variables.old_hasAnnotatedSecrets || variables.old_hasReferences || variables.old_containers.exists(c, 'SECRET_REFERENCES' in c.env)
    - name: old_restartsOnChange
      expression: variables.old_ourAnnotations[?'on-change'].orValue('') == 'restart'
    - name: old_rollsOutOnChange
      expression: variables.old_ourAnnotations[?'on-change'].orValue('') == 'rollout'
    - name: old_keepsVersions
      expression: variables.old_rollsOutOnChange && variables.rollouts
    - name: old_isSidecar
      expression: |-
        'renew' in variables.old_ourAnnotations ? variables.old_ourAnnotations.renew == 'true'
        : variables.old_restartsOnChange || (variables.old_hasSecrets && variables.renew && !variables.old_rollsOutOnChange)
    - name: old_takenPorts
      expression: |-
        !variables.old_isSidecar ? [] : variables.old_containers.map(c, has(c.spec.ports), c.spec.ports.map(port, port.?containerPort.orValue(0))).flatten()
    - name: old_port
      expression: |-
        ('init-port' in variables.old_ourAnnotations
          ? variables.old_ourAnnotations['init-port'].findAll(r'^\d{4,5}$', 1).map(text, int(text)).filter(port, port >= 1024 && port <= 65535)
          : !(variables.defaultPort in variables.old_takenPorts) ? [] : [61000, 61001, 61002].filter(port, !(port in variables.old_takenPorts))
        )[?0].orValue(variables.defaultPort)
    - name: old_folder
      expression: variables.old_ourAnnotations[?'folder'].orValue('/var/run/secrets/boostport.com').findAll(r'^.*[^/]', 1).join('')
    - name: old_listedContainers
      expression: variables.old_ourAnnotations[?'containers'].orValue('').findAll(r'[^,\s]+', 100)
    - name: old_meshContainers
      expression: |-
        variables.old_containers.map(c, c.name.matches('^(istio|linkerd)-(proxy|init|validation|network-validator)$') &&
          !(c.name in variables.old_listedContainers) && (c.isInit || size(variables.old_pod.spec.containers) > 1), c.name)
    - name: old_chosenContainers
      expression: |-
        size(variables.old_listedContainers) == 0 ? variables.old_containers : variables.old_containers.filter(c, c.name in variables.old_listedContainers)
    - name: old_apps
      expression: |-
        size(variables.old_meshContainers) == 0 ? variables.old_chosenContainers : variables.old_chosenContainers.filter(c, !(c.name in variables.old_meshContainers))
    - name: old_appsWithFolder
      expression: |-
        !variables.old_hasReferences || variables.old_hasAnnotatedSecrets || 'approle' in variables.old_ourAnnotations || 'role' in variables.old_ourAnnotations
          ? variables.old_chosenContainers : []
    - name: old_restartedApps
      expression: |-
        variables.old_apps.filter(c, variables.old_restartsOnChange && (!c.isInit || c.spec.?restartPolicy.orValue('') == 'Always'))
          .map(c, [c.spec.?livenessProbe.orValue({'periodSeconds': 5, 'timeoutSeconds': 3})].map(probe, {
            'container': dyn(c),
            'probe': dyn(probe),
            'action': dyn(probe.?httpGet.orValue(probe.?tcpSocket.orValue({}))),
            'headers': dyn(probe.?httpGet.?httpHeaders.orValue([]).map(h, {'name': h.name, 'value': h.?value.orValue('')})),
            'timeout': dyn([1, int(probe.?timeoutSeconds.orValue(1))].max()),
            'threshold': dyn([[1, int(probe.?periodSeconds.orValue(10))].max()].map(period,
              [3, int(probe.?failureThreshold.orValue(3)), (15 + period - 1) / period + 1].max())[0])
          })[0])
    - name: old_malformedAnnotations
      expression: |-
        variables.old_ourAnnotations.filter(key,
          (key in ['renew'] && !variables.old_ourAnnotations[key].matches('^(true|false)$')) ||
          (key in ['on-change'] && !variables.old_ourAnnotations[key].matches('^(restart|rollout)$')) ||
          (key in ['folder'] && !variables.old_ourAnnotations[key].matches(r'^(/\.?[\w@+-][\w.@+-]*)+/?$')) ||
          (key in ['templates'] && !variables.old_ourAnnotations[key].matches('^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$')) ||
          (key in ['refresh'] && !variables.old_ourAnnotations[key].matches(r'^(\d{1,5}[hms]){1,3}$')) ||
          (key in ['requests-cpu', 'limits-cpu'] && !variables.old_ourAnnotations[key].matches(r'^(\d{1,6}m|\d{0,3}\.?\d{1,3})$')) ||
          (key in ['requests-memory', 'limits-memory', 'requests-ephemeral-storage', 'limits-ephemeral-storage'] && !variables.old_ourAnnotations[key].matches(r'^(0|\d{1,9}(\.\d{1,3})?([kMG]|[KMG]i))$')))
    - name: old_formatProblems
      expression: |-
        size(variables.old_malformedAnnotations) == 0 ? [] : variables.formats.map(format,
          variables.old_malformedAnnotations.filter(key, key in format.names.split(' ')).sort()
            .map(key, 'vault-' + key + ' must be ' + format.text)).flatten()
    - name: old_takenNames
      expression: |-
        variables.old_containers.map(c, c.name.matches('^kubernetes-vault(-sidecar)?$'), 'container ' + c.name) +
        variables.old_pod.spec.?volumes.orValue([]).filter(volume, has(volume.name) && volume.name.startsWith('kubernetes-vault'))
          .filter(volume, volume.name.matches('^kubernetes-vault-(annotations|templates|login|state)$') ||
            (volume.name == 'kubernetes-vault' && volume.?emptyDir.?medium.orValue('') != 'Memory') ||
            (volume.name == 'kubernetes-vault-ca' && variables.caConfigMap != '') ||
            (volume.name == 'kubernetes-vault-client' && variables.clientCertificateSecret != ''))
          .map(volume, 'volume ' + volume.name)
    - name: old_osProblems
      expression: |-
        variables.old_podOs != 'windows' && variables.old_pod.spec.?nodeSelector[?'kubernetes.io/os'].orValue('') != 'windows' ? []
        : ['this is a Windows pod, and the init container that gets secrets from Vault runs only on Linux: use a real Secret (create a VaultSecret: docs/how-to/real-secrets.md)']
    - name: old_conflicts
      expression: |-
        variables.old_osProblems +
        (variables.old_loginMethod != 'approle' || variables.old_roleId != '' ? []
          : ['the AppRole ' + strings.quote(variables.old_role) + ' has no role_id in the namespace ' + request.namespace +
            ': ask your platform team to add it to roleIds in the authorization rule that allows the role' + variables.roleIdAdvice]) +
        variables.old_takenNames.map(taken, 'the pod already has a ' + taken + ', and kubernetes-vault reserves that name: rename yours') +
        variables.old_listedContainers.filter(name, !variables.old_containers.exists(c, c.name == name))
          .map(name, 'the pod has no container ' + strings.quote(name) + ': correct the annotation that lists it') +
        [[variables.old_folder, variables.old_folder + '/']].map(paths,
          variables.old_appsWithFolder.filter(c, c.spec.?volumeMounts.orValue([]).exists(mount, mount.mountPath in paths)))[0]
          .map(c, 'the container ' + c.name + ' already has a volume at ' + variables.old_folder + ': remove that mount, or choose another directory') +
        (variables.old_port in variables.old_takenPorts ? variables.old_containers : [])
          .filter(c, c.spec.?ports.orValue([]).exists(port, port.containerPort == variables.old_port))
          .map(c, 'the container ' + c.name + ' uses the port of the sidecar, ' + string(variables.old_port) +
            ': choose another one with pod.boostport.com/vault-init-port')
    - name: old_loginProblems
      expression: |-
        variables.old_loginMethod == 'role' && size(variables.login) == 0
          ? ['vault-role is not enabled in this cluster: remove it, or ask your platform team to set injection.login.mount in the chart']
        : variables.old_loginMethod == 'role' && variables.old_role == '' ? ['vault-role is empty: specify the name of a role in Vault']
        : variables.old_loginMethod != 'approle' && 'role-id' in variables.old_ourAnnotations
          ? ['vault-role-id is only for a named AppRole: remove it, or add vault-approle'] : []
    - name: old_rolloutProblems
      expression: |-
        (variables.old_isSidecar ? ['vault-on-change: rollout has no sidecar: remove vault-renew'] : []) +
        variables.old_pod.spec.?volumes.orValue([]).filter(v, variables.old_keepsVersions && v.?name.orValue('') == 'kubernetes-vault-versions')
          .map(v, 'the pod already has a volume kubernetes-vault-versions, and kubernetes-vault reserves that name: rename yours')
    - name: old_restartedAppProblems
      expression: |-
        variables.old_restartedApps.filter(app, app.container.spec.?restartPolicy.orValue('') == 'Never')
          .map(app, 'vault-on-change would stop the container ' + app.container.name +
            ' permanently: remove its restartPolicy Never, or leave it out of vault-containers') +
        variables.old_restartedApps
          .filter(app, has(app.probe.exec) || has(app.probe.grpc) || has(app.action.host) ||
            app.action.?protocol.orValue('HTTP1') != 'HTTP1')
          .map(app, 'vault-on-change cannot forward the liveness probe of the container ' + app.container.name +
            ': use httpGet or tcpSocket instead of exec, grpc, host or HTTP2')
    - name: old_onChangeProblems
      expression: |-
        !variables.old_restartsOnChange && !variables.old_rollsOutOnChange ? []
        : !variables.old_hasSecrets ? ['vault-on-change has no secrets to watch: add vault-env or vault-secrets']
        : variables.old_rollsOutOnChange ? variables.old_rolloutProblems
        : !variables.old_isSidecar ? ['vault-on-change requires the sidecar: remove vault-renew']
        : variables.old_pod.spec.?restartPolicy.orValue('Always') != 'Always'
          ? ['vault-on-change requires a pod with restartPolicy Always: remove the annotation']
        : variables.old_restartedAppProblems
    - name: old_tooManyLines
      expression: |-
        ['env', 'secrets', 'as-secret'].filter(key, (key == 'env' && size(variables.old_envNames) > 100) ||
          (size(variables.old_lines[key]) == 100 && size(('\n' + variables.old_ourAnnotations[key]).findAll(r'\n[ \t]*[^#\s]', 101)) > 100))
          .map(key, 'vault-' + key + ' has more than 100 ' + (key == 'env' ? 'variables: use fewer, or request a .env file in vault-secrets'
            : 'lines: use fewer, such as NAME/ = PATH for all fields of a secret'))
    - name: old_problems
      expression: |-
        variables.old_conflicts + variables.old_tooManyLines +
        (size(variables.old_apps) * size(variables.old_envNames) <= 2000 ? []
          : ['vault-env would add more than 2000 variables to the pod: list fewer containers in vault-containers']) +
        variables.old_referenceProblems + variables.old_loginProblems + variables.old_formatProblems + variables.old_onChangeProblems
    - name: old_injector_agent
      expression: |-
        variables.old_annotations.map(key, string(key)).filter(key, key.startsWith('vault.hashicorp.com/')).sort()
          .transformMapEntry(i, key, {key.substring(size('vault.hashicorp.com/')): string(variables.old_annotations[key])})
    - name: old_injector_agentFlags
      expression: variables.old_injector_agent.filter(key, variables.old_injector_agent[key] in ['true', 'True', 'TRUE', 't', 'T', '1'])
    - name: old_misspelt
      expression: |-
        variables.old_annotations.filter(key,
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
            (key.lowerAscii().matches('(^|/)vault.?(env|secrets)$') && variables.old_annotations[key].matches(r'^[^{]*=\s*\S+/'))))
          .map(key, string(key))
    - name: old_typos
      expression: |-
        variables.old_misspelt.sort().join(' ').findAll(r'\S+', 8).map(key, {'key': key,
          'nearest': variables.spellingHints.filter(one, key.lowerAscii().findAll('[^/]+$', 1)[0].matches(one[1])).map(one, one[0])[?0].orValue('')})
    - name: old_unknownAnnotations
      expression: |-
        size(variables.old_misspelt) == 0 ? [] : variables.old_typos.map(typo, typo.key + ' is unknown: ' + (typo.nearest != ''
          ? 'the nearest name is pod.boostport.com/vault-' + typo.nearest
          : 'use vault-approle, -role, -env, -secrets, -templates, -folder, -renew, -on-change or -containers'))
    - name: old_whyNoLogin
      expression: |-
        'role' in variables.old_ourAnnotations && size(variables.login) == 0
          ? 'vault-role is not enabled in this cluster: ask your platform team to set injection.login.mount in the chart, or use vault-approle'
        : size(variables.namespaceRoles) > 0 && variables.old_canInject
          ? 'the pod requests no secrets: add pod.boostport.com/vault-env, vault-secrets or vault-templates'
        : 'the pod specifies no AppRole: add pod.boostport.com/vault-approle'
    - name: old_misplacedAnnotations
      expression: |-
        (request.kind.kind == 'Pod' ? [] : [dyn(oldObject), dyn(oldObject).spec.?jobTemplate.orValue({})])
          .transformList(i, outer, outer.?metadata.?annotations.orValue({}).exists(key, !(key in variables.old_annotations) && (
            key in [
              'pod.boostport.com/vault-approle', 'pod.boostport.com/vault-role', 'pod.boostport.com/vault-env',
              'pod.boostport.com/vault-secrets', 'pod.boostport.com/vault-templates', 'pod.boostport.com/vault-as-secret',
              'pod.boostport.com/vault-folder', 'pod.boostport.com/vault-containers', 'pod.boostport.com/vault-on-change',
              'pod.boostport.com/vault-on-expiry', 'pod.boostport.com/vault-renew', 'pod.boostport.com/vault-refresh-at'
            ] ||
            (key.matches(r'^vault\.hashicorp\.com/agent-inject(-secret-.+)?$') && variables.agentAnnotations &&
              dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled')))
            ? ['the annotations have no effect on the ' + request.kind.kind + (i == 0 ? ' itself' : "'s jobTemplate") +
              ': move them to its pod template'] : []).flatten()
    - name: old_linesToJudge
      expression: |-
        ['env', 'secrets', 'as-secret'].map(key, variables.old_lines[key]
          .filter(line, size(line) > 200 || line.startsWith('vault-token') || !(
            key == 'env' ? line.matches(r'^[A-Za-z_]\w* *(\[optional\] *)?= *(\.|[\w-]{3,})(/\w[\w.-]*)+#[\w-]+$')
            : line.contains('/ =') ? line.matches(r'^[a-z0-9][a-z0-9.-]*/ = *(\.|[\w-]{3,})(/\w[\w.-]*)+$')
            : key == 'secrets' && line.matches(r'^\w[\w.-]* *(\[0[46][04][04]\] *)?= *(\.|[\w-]{3,})(/\w[\w.-]*)+(#[\w-]+)?$')))
          .filter(line, (key == 'env' || !line.matches(r'^["\x27]')) &&
            !line.findAll(r'^.*?(\s#|\{\{|$)', 1)[0].matches(r'[^\t -~]') &&
            line.findAll(r'\$\(\w*.?', 100).all(name,
              name in ['$(POD_NAME)', '$(POD_NAMESPACE)', '$(POD_SERVICE_ACCOUNT)', '$(POD_IP)', '$(HOST_IP)']))
          .map(line, {'key': key, 'line': string(line)})).flatten()
    - name: old_lineParts
      expression: |-
        variables.old_linesToJudge.map(one, [one.line.findAll(r'^[^=\[]*(\[[^\]]*\]\s*)?=', 1).join('')].map(head,
          [one.line.substring(size(head)).trim()].map(source, {
            'key': string(one.key),
            'line': string(one.line),
            'subject': 'vault-' + one.key + ' has the line ' + strings.quote(one.line.findAll('^.{0,120}', 1)[0]) + ': ',
            'name': head.findAll(r'^[^=\[]*', 1).join('').trim(),
            'options': head.findAll(r'\[.*\]', 1).join(''),
            'source': string(source),
            'start': size(source) < 400 ? source + ' ' : source.substring(0, 400)
          })[0])[0])
    - name: old_hasValidName
      expression: |-
        variables.old_lineParts.map(one, one.key == 'env' ? one.name.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[A-Za-z_][\w.-]*)*$')
          : one.key == 'secrets' || one.name.contains('$(') ? one.name.matches(r'^\S+$') : one.name.matches(r'^[a-z0-9][a-z0-9.-]*/[\w.-]*$'))
    - name: old_namedLines
      expression: variables.old_lineParts.transformList(i, one, [one].filter(same, variables.old_hasValidName[i])).flatten()
    - name: old_examplePath
      expression: |-
        'folder' in dyn(variables.old_assignedRole) ? string(dyn(variables.old_assignedRole).folder) + '/db'
        : [string(variables.namespaceRoles[?'folder'].orValue('secret/apps'))]
          .map(layout, layout + (layout.contains('{namespace}') ? '/db' : '/{namespace}/db'))[0].split('{namespace}').join(request.namespace)
    - name: old_lineAdvice
      expression: |-
        {'env': 'write NAME = PATH#FIELD, such as DB_PASSWORD = ' + variables.old_examplePath + '#password',
          'secrets': 'write FILE = PATH, such as db.json = ' + variables.old_examplePath,
          'as-secret': 'write SECRET/ = PATH, or SECRET/KEY = PATH#FIELD, such as payments-db/ = ' + variables.old_examplePath,
          'wildcard': 'each environment variable must be listed by name, so write NAME = PATH#FIELD, or A, B = PATH for the fields A and B; ' +
            'for all fields, request a .env file in vault-secrets',
          'list': 'write A, B = PATH, without #FIELD, for the fields A and B',
          'folded': 'this looks like several lines in one, so give each its own line, and in YAML write | instead of >',
          'multiline': 'write the whole template on one line, up to its last {{ end }}, or move it to a ConfigMap that vault-templates names',
          'parent': "a path can't have .., so write the full path, such as " + variables.old_examplePath +
            ". Outside the namespace's folder, it requires a grant"}
    - name: old_malformedNames
      expression: |-
        variables.old_lineParts.transformList(i, one, (
          !variables.old_hasValidName[i] ? [variables.old_lineAdvice[one.line.startsWith('{{') ? 'multiline'
            : one.key == 'env' && one.line.matches(r'^[^=]*\*|^[^\s=#]*/[^\s=#]*$') ? 'wildcard' : one.key]]
          : one.key != 'secrets' ? []
          : one.name.matches(r'^/|//|(^|/)\.(\.|/|$)')
            ? ['name the file relative to the directory of the secrets, without . or .., and choose that directory with vault-folder']
          : one.name.matches(r'^(vault-token|\.vault-env)(/|$)') ? ['kubernetes-vault reserves that name, so give the file another']
          : []).map(advice, one.subject + advice)).flatten()
    - name: old_malformedOptions
      expression: |-
        variables.old_namedLines.filter(one, one.options != '').map(one, [one.options.findAll(r'[^\s\[\]]+', 10)].map(words,
          words.exists(word, word.matches(r'^[^$<{%@_#][^$<{]*$') && !word.matches(r'^(optional|base64|only=.*[^,].*|0?[0-7]{3})$'))
            ? ['the options are optional, base64, only=A,B and a mode such as 0440, with spaces between them']
          : one.key == 'as-secret' && variables.old_hasReferences && words.exists(word, word.matches(r'^\d+$'))
            ? ["remove the mode, and set defaultMode or mode in the pod's volume"]
          : words.exists(word, word.matches(r'^\d+$') && !word.matches('^0?[46][0246][04]$'))
            ? ["the mode must be within 0664 and readable by the file's owner, such as 0400, 0440 or 0444"]
          : one.source.contains('{{') && words.exists(word, word.matches('^(optional$|base64$|only=)'))
            ? ['remove the option, because a template accepts only a mode']
          : one.key == 'env' && words.exists(word, word.startsWith('only=')) ? ['remove only=, and ' + variables.old_lineAdvice.list]
          : [])[0].map(advice, one.subject + advice)).flatten()
    - name: old_malformedPaths
      expression: |-
        variables.old_namedLines.filter(one, !one.source.contains('{{')).map(one, [one.start.findAll(r'^[^\s?#]*', 1).join('')].map(path,
          [one.start.matches(r'^[^\s#]*#\S')].map(hasField,
            one.start.matches(r'^([^"\x27]|"[^"\s]*")*\s#[^\s=]*\s') ? ['give a comment its own line, and write #FIELD without a space before it']
            : one.source.matches(r'^["\x27][^"\x27]*$') ? ['remove the quote before the path']
            : path.matches(r'["\x27]') ? (one.source.contains('/') && (one.key != 'env' || one.name.contains(',') || one.source.contains('#'))
              ? [] : [variables.old_lineAdvice[one.key]])
            : !(size(path) < 400 ? path.matches('[^/]/+[^/]') : one.source.contains('/')) || one.start.matches(r'^[^\s#]*#\s')
              ? [variables.old_lineAdvice[one.key]]
            : one.start.matches(r'^[^"\x27]*\s=\s|^[^\s#]*#[^\s#]*[,;] ?[\w.-]+ ?= ?[^\s#]+/[^\s#]+#|^\./\S*\s+[\w./-]+=\S*/')
              ? [variables.old_lineAdvice.folded]
            : path.matches(r'^[\w+]+:|^/?(v1/[^/]+|ui/vault)/+[^/]')
              ? ['write only the path, without a URL, v1/ or a prefix such as vault:, as in ' + variables.old_examplePath]
            : path.matches(r'(^|/)\.\.(/|$)') ? [variables.old_lineAdvice.parent]
            : path.matches(r'[^/]/\.?/+[^/]') ? ['remove the empty part or the . from the middle of the path']
            : one.start.matches(r'^[^"\x27]*\s[A-Za-z][^\s="\x27]*\s')
              ? ['only arguments of the form NAME=VALUE can follow the path; for a space in the name of a field, use a template with index']
            : one.start.matches(r'^(\.|secret|kv)/\S*\s+[\w-]+=') && !path.matches('^[^.].*/(creds|sts|token|issue|sign|encrypt|decrypt)/')
              ? ['remove the arguments, which would overwrite this KV secret, and write PATH?version=3#FIELD to read an older version']
            : one.key == 'env' ? (one.name.contains(',') ? (hasField ? [variables.old_lineAdvice.list] : [])
              : !one.source.contains('#') || one.start.matches(r'^[^\s#]*(#\*)?\s') ? [variables.old_lineAdvice.wildcard] : [])
            : hasField && (one.name.endsWith('/') || one.options.contains('only='))
              ? ['remove #FIELD, because a directory or only= takes several fields']
            : !one.source.contains('#') && one.options.matches(r'[\[\s]base64[\s\]]') ? ['add #FIELD, because base64 decodes a single field']
            : [])[0])[0].map(advice, one.subject + advice)).flatten()
    - name: old_malformedTemplates
      expression: |-
        variables.old_namedLines.filter(one, one.source.contains('{{')).map(one, (
          one.start.matches(r'^([\w-]+/|\./[^\s{]+#)[^\s"\x27{]+ ([^\s"\x27{]+ )+= ') ||
            one.start.matches(r'\}\}[^{}]*\s[\w./-]+ *(\[[^\]]*\] *)?(= *[\w-]+/[^\s#{]+#\w|= +\./[^\s#{]+#\w|= +[\w-]+/[\w-]+/)') ||
            one.start.matches(r'\}\}[^{}]*\s([A-Z][A-Z\d_]*|[\w/-]+\.[\w.-]+) +(\[[^\]]*\] *)?= +[^\s{]*\{\{[^}]*(secret|pkiCert) ')
            ? [variables.old_lineAdvice.folded]
          : one.key == 'env' && one.name.contains(',') ? [variables.old_lineAdvice.list]
          : one.name.endsWith('/') ? ['a template gives a single value, so write the name of a file or key after the slash']
          : !one.source.contains('}}') || (!one.source.contains('end') && one.start.matches(r'^[^{]*\{\{-?\s*(with|if|range)\s'))
            ? [variables.old_lineAdvice.multiline]
          : one.start.matches(r'^[^{]*\{\{-?\s*\.(Release|Values|Chart|Data)\b')
            ? ["if that expression is Helm's, write its value instead, or ./ for the namespace's folder; " +
              'a field requires {{ with secret "PATH" }} before it, and {{ end }} after it']
          : one.start.matches(r'^[^{]*\{\{-?\s*(with +)?secret +"\.\./') ? [variables.old_lineAdvice.parent]
          : one.start.matches(r'^[^{]*\{\{-?\s*(with +)?secret +(\x27|[\w.]+/)') ? ['put the path in double quotes']
          : []).map(advice, one.subject + advice)).flatten()
    - name: old_helmEscapes
      expression: |-
        variables.old_namedLines.filter(one, one.source.contains('{{') && one.start.matches(
            r'\{\{-?\s*(printf +)?(`[^`]*|"[^"]*)\{\{(["`] *\}\})?([^`{}]*[ (=])?((secret|pkiCert) +[\\"($]|env +\\?"VAULT_|\.Data\.)'))
          .map(one, one.subject + "it is still escaped for Helm, so the app would get the template's text: remove the escape, such as " +
            '{{` and `}}. If you do want that text, make print the only word before its opening quote')
    - name: old_duplicateNames
      expression: |-
        ['env', 'secrets', 'as-secret'].filter(key, size(variables.old_lines[key]) > 0).map(key, [key == 'env' ? variables.old_writtenEnvNames
          : variables.old_lines[key].map(line, line.findAll(r'^[\w./-]+\s*[=\[]', 1)).flatten().join('').findAll(r'[\w./-]+', 100)].map(names,
            size(names.distinct()) == size(names) ? [] : names.distinct().filter(name, size(names.filter(other, other == name)) > 1))[0]
          .map(name, 'vault-' + key + ' defines ' + name + ' more than once: remove or rename all but one')).flatten()
    - name: old_pathsWithoutFolder
      expression: |-
        !variables.old_asksUs || 'VAULT_KV_FOLDER' in variables.env ||
          (variables.old_loginMethod != 'approle' && variables.namespaceRoles[?'folder'].orValue('') != '') ? []
        : ['env', 'secrets', 'as-secret']
          .filter(key, variables.old_lines[key].exists(line, line.matches(r'^[^=]*=\s*\./[^{$]*$|^[^{]*\{\{-?\s*(with +)?secret +"\./')))
          .map(key, 'vault-' + key + " has a path with ./, which means the namespace's folder in Vault, and this pod has none: write the full path")
    - name: old_malformedLines
      expression: |-
        (size(variables.old_linesToJudge) == 0 ? [] : variables.old_malformedNames + variables.old_malformedOptions + variables.old_malformedPaths +
          variables.old_malformedTemplates + variables.old_helmEscapes) + variables.old_duplicateNames + variables.old_pathsWithoutFolder
    - name: old_getsNoSecrets
      expression: variables.old_canInject && !variables.old_asksUs && !('vault.hashicorp.com/agent-inject' in variables.old_annotations)
    - name: old_misplacedRequests
      expression: |-
        variables.old_canInject && request.kind.kind != 'Pod' && [dyn(oldObject), dyn(oldObject).spec.?jobTemplate.orValue({})].exists(outer,
          (variables.old_getsNoSecrets ? ['approle', 'role', 'env', 'secrets', 'templates', 'as-secret'] : variables.old_asksUs ? ['env', 'secrets', 'templates'] : []).exists(key,
            !(key in variables.old_ourAnnotations) && 'pod.boostport.com/vault-' + key in outer.?metadata.?annotations.orValue({})))
          ? variables.old_misplacedAnnotations : []
    - name: old_misspeltRequests
      expression: |-
        size(variables.old_misspelt) == 0 ? [] : variables.old_typos.transformList(i, typo,
          variables.old_canInject && typo.key.lowerAscii().matches('b[ost]{2,5}p.*/') && (string(variables.old_annotations[typo.key]).matches('=.*[/{]') ||
            (variables.old_getsNoSecrets && typo.key.lowerAscii().matches('/(v[aul]+t|(env|secrets?|templates?|(app)?role)$)') &&
              typo.nearest in ['approle', 'role', 'env', 'secrets', 'templates', 'as-secret'])) ? [variables.old_unknownAnnotations[i]] : []).flatten()
    - name: old_requestWithoutLogin
      expression: |-
        variables.old_getsNoSecrets && (['env', 'secrets', 'templates'] + ['role']).exists(key, key in variables.old_ourAnnotations) ? [variables.old_whyNoLogin] : []
    - name: old_misplacesInjectorRequest
      expression: |-
        request.kind.kind != 'Pod' && variables.old_canInject && !variables.old_asksUs && !('agent-annotations' in variables.old_ourAnnotations) &&
        [dyn(oldObject), dyn(oldObject).spec.?jobTemplate.orValue({})].map(outer, outer.?metadata.?annotations.orValue({})).exists(outer,
          'vault.hashicorp.com/agent-inject' in variables.old_annotations
            ? 'agent-inject' in variables.old_injector_agentFlags &&
              outer.exists(key, key.startsWith('vault.hashicorp.com/agent-inject-secret-') && !(key in variables.old_annotations))
            : string(outer[?'vault.hashicorp.com/agent-inject'].orValue('')).matches('^(?i)(1|t|true)$'))
    - name: old_misplacedInjectorRequests
      expression: |-
        dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled' &&
        variables.agentAnnotations && variables.old_misplacesInjectorRequest ? variables.old_misplacedAnnotations : []
    - name: old_requestInSkippedNamespace
      expression: |-
        has(request.operation) && request.namespace in ['kube-system', variables.controllersNamespace] && variables.old_asksUs
          ? ['pods in ' + request.namespace + ' get no secrets from Vault: move the workload to another namespace, or use a real Secret (docs/how-to/real-secrets.md)']
          : []
    - name: old_overriddenVariables
      expression: |-
        !variables.old_asksUs || size(variables.old_apps) == 0 ? [] : variables.old_envNames.filter(name, variables.old_apps.all(c, name in c.env &&
          !c.spec.env.exists(entry, entry.?valueFrom.?fileKeyRef.?key.orValue('') == name)))
          .map(name, 'every container that would get ' + name + ' sets it in its own env, which overrides the secret' +
            (variables.old_apps.exists(c, c.spec.env.exists(entry, entry.?name.orValue('') == name && entry.?value.orValue('').contains('$(' + name + ')')))
              ? ', and $(' + name + ') is not expanded there: give the secret another name in vault-env'
              : ': remove that entry, or remove ' + name + ' from vault-env'))
    - name: old_tooLittleMemory
      expression: |-
        [variables.old_ourAnnotations[?'limits-memory'].orValue('0')].filter(limit, size(variables.old_formatProblems) == 0 &&
          quantity(limit).isGreaterThan(quantity('0')) && !quantity(limit).isGreaterThan(quantity('10Mi')))
          .map(limit, "the init container can't start with vault-limits-memory: " + limit + '; set at least 64Mi, or remove the annotation')
    - name: old_expiringRequests
      expression: |-
        ['env', 'secrets', 'as-secret'].filter(key, variables.old_ourAnnotations[?key].orValue('').matches('/(creds|static-creds?|sts|issue)/')).map(key,
          variables.old_lines[key].filter(line, !line.matches(r'^[^{]*/static-creds?/[^\s#]+#username$|^[^{]*/issue/[^\s#]+#(issuing_ca|ca_chain)(\s|$)')).map(line,
            (line.contains('{{') ? line.findAll(r'\{\{.*?\}\}', 100).join(' ') : line)
              .findAll(r'[=\s"`\x27][\w./$()-]{1,200}/(creds|static-creds?|sts|issue)/[\w.@$()%-]{1,200}(/[\w.@$(%-])?', 3)
              .map(found, found.findAll(r'[\w.$].*', 1)[0])
              .filter(path, !path.matches(r'^\.|^kv[\w-]*/|/data/|/(creds?|static-creds?|sts|issue)/[^/]+/.$') &&
                !variables.kvPrefixes.exists(prefix, path.startsWith(prefix)))
              .map(path, {'path': string(path), 'name': key + '/' + line.findAll(r'^[^\s=\[]*', 1)[0],
                'whyNoRollout': path.contains('/static-cred') ? "a rollout can't replace a static role's password in time"
                  : !variables.rollouts ? 'rollouts are disabled in this cluster'
                  : variables.healing ? ''
                  : dyn(oldObject).spec.?updateStrategy.?type.orValue('') == 'OnDelete' ? 'the strategy OnDelete prevents rollouts'
                  : line.matches(r'[\s"]ttl="?(\d{1,3}s?|([1-4]?\d|5[0-8])m)("|\s|$)') ? 'a ttl of less than an hour is too short for rollouts'
                  : ''})).flatten()).flatten()
    - name: old_longRunningContainers
      expression: |-
        variables.old_containers.filter(c, variables.old_pod.spec.?restartPolicy.orValue('') in ['', 'Always'] &&
          (!c.isInit || c.spec.?restartPolicy.orValue('') == 'Always')).map(c, c.name)
    - name: old_annotatedUses
      expression: |-
        variables.old_apps.map(c, [{'container': string(c.name), 'name': 'env/', 'form': 'variable'}, {'container': string(c.name), 'name': 'secrets/', 'form': 'file'}]).flatten() +
        variables.old_containers.map(c, c.spec.?volumeMounts.orValue([]).filter(mount, mount.?name.orValue('') == 'kubernetes-vault')
          .map(mount, string(mount.?subPath.orValue(mount.?subPathExpr.orValue(''))).split('/').filter(step, !(step in ['', '.'])).join('/')).map(part,
            {'container': string(c.name), 'name': 'secrets/' + part, 'form': part == '' ? 'file' : 'subPath'})).flatten()
    - name: old_referenceUses
      expression: |-
        variables.old_envReferences.map(r, {'container': string(r.container), 'name': 'as-secret/' + r.secret + '/' + r.key, 'form': 'variable'}) +
        variables.old_volumeReaders.map(c, c.spec.volumeMounts.map(mount, [string(mount.?subPath.orValue(mount.?subPathExpr.orValue('')))].map(part,
          variables.old_volumeReferences.filter(v, v.name == mount.?name.orValue('')).map(v, v.sources).flatten().map(s,
            (size(s.items) == 0 ? [part] : s.items.filter(item, part == '' || part == item.?path.orValue('')).map(item, string(item.?key.orValue(''))))
              .map(key, {'container': string(c.name), 'name': 'as-secret/' + s.name + '/' + key,
                'form': part == '' ? 'file' : 'subPath', 'inVolume': '/' + mount.name + '/' + part})
          ).flatten())[0]).flatten()).flatten()
    - name: old_fixedUses
      expression: |-
        (variables.old_annotatedUses + variables.old_referenceUses)
          .filter(use, use.container in variables.old_longRunningContainers && (use.form != 'file' || !variables.old_isSidecar))
    - name: old_expiringSecrets
      expression: |-
        variables.old_expiringRequests.map(one, variables.old_fixedUses.filter(use, use.name == one.name ||
          (use.name.endsWith('/') && one.name.startsWith(use.name)) || (one.name.endsWith('/') && use.name.startsWith(one.name)))
          .map(use, {'id': use.form + ' ' + one.path, 'path': string(one.path), 'container': string(use.container), 'form': string(use.form),
            'whyNoRollout': string(one.whyNoRollout)})).flatten()
    - name: old_ignoresExpiry
      expression: variables.old_ourAnnotations[?'on-expiry'].orValue('') == 'ignore'
    - name: old_coveredContainers
      expression: |-
        variables.old_ignoresExpiry || !(variables.old_ourAnnotations[?'on-change'].orValue('rollout') in ['rollout', 'restart'])
          ? variables.old_longRunningContainers : variables.old_apps.filter(c, variables.old_restartsOnChange).map(c, c.name)
    - name: old_isPlainlyCovered
      expression: |-
        size(variables.old_expiringRequests) == 0 || (
          variables.old_rollsOutOnChange ? variables.old_expiringRequests.all(one, one.whyNoRollout == '')
          : variables.old_restartsOnChange ? size(variables.old_listedContainers) == 0
          : variables.old_isSidecar && variables.old_expiringRequests.all(one, one.name.startsWith('secrets/')) &&
            !variables.old_pod.spec.?volumes.orValue([]).exists(volume, volume.?name.orValue('') == 'kubernetes-vault'))
    - name: old_unreplacedSecrets
      expression: |-
        variables.old_isPlainlyCovered ? []
        : variables.old_expiringSecrets.filter(one, !(one.container in variables.old_coveredContainers) && (!variables.old_rollsOutOnChange || one.whyNoRollout != ''))
    - name: old_errors
      expression: |-
        variables.old_misplacedRequests + variables.old_misspeltRequests + variables.old_requestWithoutLogin +
        variables.old_misplacedInjectorRequests + variables.old_requestInSkippedNamespace + variables.old_overriddenVariables +
        (!variables.old_asksUs ? [] : variables.old_problems + variables.old_malformedLines + variables.old_tooLittleMemory)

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
