# Written by `make generate` from deploy/policies/repair.yaml and its pieces. Change those.
#
# Gives a pod's variables from Vault their fileKeyRef back. A program that was built for Kubernetes before 1.34, such as
# Velero 1.18, doesn't know that field, and leaves `valueFrom: {}` when it restores, copies, updates or mutates a pod.
#
# It fills only such gaps, for which the API server would refuse the pod. In doubt, it leaves them, because a wrong
# reference would start the app with an empty or wrong value. It refuses nothing, not even if one of its expressions fails.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  # The chart, and repair/kustomization.yaml, replace the name and remove the namespace.
  name: kubernetes-vault
  namespace: repair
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
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods], scope: '*' }
  matchConditions:
    - name: watched
      expression: 'true'
    # Only a policy that matched the first time gets a second look. So this also matches a pod that has no gaps yet, or
    # that the main policy has yet to change.
    - name: annotated
      expression: |-
        ['env', 'as-secret'].exists(key, object.metadata.?annotations[?('pod.boostport.com/vault-' + key)].hasValue()) ||
        object.spec.?volumes.orValue([]).exists(v, v.?name.orValue('') == 'kubernetes-vault-env') ||
        request.operation == 'CREATE' &&
        // The pod names a Secret from-vault.NAME. This runs for every new pod, so it must never exceed the cost limit of a
        // condition. That is why a pod with more than 1000 containers or volumes, or 20000 entries in them, is not searched.
        (request.kind.kind == 'Pod' && [object.spec.?initContainers.orValue([]) + object.spec.?containers.orValue([])].exists(containers,
          [object.spec.?volumes.orValue([])].exists(volumes, size(containers) <= 1000 && size(volumes) <= 1000 &&
            (containers.map(c, (has(c.env) ? size(c.env) : 0) + (has(c.envFrom) ? size(c.envFrom) : 0)) +
              volumes.map(v, has(v.projected) && has(v.projected.sources) ? size(v.projected.sources) : 0)).sum() <= 20000 &&
            (containers.exists(c,
              (has(c.env) && c.env.exists(e, has(e.valueFrom) && e.valueFrom.?secretKeyRef.?name.orValue('').startsWith('from-vault.'))) ||
              (has(c.envFrom) && c.envFrom.exists(e, e.?secretRef.?name.orValue('').startsWith('from-vault.')))) ||
            volumes.exists(v, (has(v.secret) && v.secret.?secretName.orValue('').startsWith('from-vault.')) ||
              (has(v.projected) && v.projected.?sources.orValue([]).exists(s, s.?secret.?name.orValue('').startsWith('from-vault.'))))))))
  # keep fromVault rollouts
  variables:
    # ---- 1. SETTINGS. It uses none, but overlays patch them in all policies at once.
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
    # A reference is a place where the pod names a Secret that we serve from Vault: docs/how-to/charts.md. Each reference
    # is pointed at a volume in memory, and the init container gets a description of what to write there.
    #
    # A setting: the folder in Vault that holds the secrets for the names from-vault.NAME, such as 'secret/apps/{namespace}'.
    # If it is empty, those names are left alone.
    - name: fromVault
      expression: "''"

    # Whether the controllers roll out workloads.
    - name: rollouts
      expression: 'true'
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
    # What the main policy has noted in the init container's variables.
    - name: noted
      expression: |-
        ['APP_VARIABLES', 'SECRET_REFERENCES', 'KEEPS_EMPTY_VALUES'].transformMapEntry(i, name, {name:
          variables.containers.filter(c, c.name == 'kubernetes-vault').map(c, c.spec.?env.orValue([])).flatten()
            .filter(e, e.name == name).map(e, string(e.?value.orValue('')).split('$$').join('$'))[?0].orValue('')})
    # The variables of virtual Secrets. CEL can't parse JSON, but the main policy writes the keys in a fixed order.
    - name: notedReferences
      expression: |-
        variables.noted.SECRET_REFERENCES.findAll(r'"container":"[^"]*","secret":[^}]*').map(text, text.split('"')).map(parts,
          {'container': dyn(parts[3]), 'key': dyn(parts[7] + '#' + parts[11]), 'isOptional': dyn(parts[14] == ':true')})

    # ---- 3. THE GAPS
    # Few pods have any, and this question costs much less than the search below.
    - name: hasGaps
      expression: |-
        (object.spec.?initContainers.orValue([]) + object.spec.?containers.orValue([])).exists(c,
          has(c.env) && size(c.env.filter(e, has(e.valueFrom) && size(e.valueFrom) == 0)) > 0)
    - name: damagedContainers
      expression: |-
        variables.containers.map(c, {
          'name': c.name,
          'gaps': dyn(c.spec.?env.orValue([]).transformList(i, e, has(e.valueFrom) && size(e.valueFrom) == 0, {
            'name': dyn(e.name),
            'path': dyn(c.path + '/env/' + string(i) + '/valueFrom'),
            'hasDefault': dyn(int(i) > 0 && c.env[int(i) - 1] == e.name && size(c.spec.env[int(i) - 1]) == 1)}))
        }).filter(c, size(c.gaps) > 0)
    # In each container, the variables of vault-env come first, and those of virtual Secrets follow in the noted order.
    - name: candidates
      expression: |-
        variables.damagedContainers.map(c, [variables.notedReferences.filter(r, r.container == c.name)].map(references, {
          'name': c.name, 'gaps': c.gaps, 'references': dyn(references), 'firstVirtual': dyn(size(c.gaps) - size(references))
        })[0]).filter(c, c.firstVirtual >= 0)
    # A pod has no APP_VARIABLES if its list is too long, or if it comes from a backup that predates the variable. Only its
    # shape can then tell our variables from the app's own.
    #
    # Whether one of the pod's own init containers could write a file of variables. Velero adds restore-wait.
    - name: mayWriteVariables
      expression: |-
        variables.pod.spec.volumes.exists(v, has(v.emptyDir) && variables.containers.exists(c,
          c.isInit && !(c.name in ['kubernetes-vault', 'kubernetes-vault-sidecar', 'restore-wait']) &&
          c.spec.?volumeMounts.orValue([]).exists(mount, mount.name == v.name && !mount.?readOnly.orValue(false))))
    # Only their order tells the variables of virtual Secrets apart. Velero keeps it, and an update can't change it.
    - name: keepsOrder
      expression: request.operation == 'UPDATE' || 'velero.io/restore-name' in variables.pod.metadata.?labels.orValue({})
    # Each gap must look as the main policy left it: in its place, and after an empty default if it is required. Without
    # that default, a variable of vault-env looks like an app's own of the same name.
    - name: repairableWithoutList
      expression: |-
        !variables.pod.spec.volumes.exists(v, v.name == 'kubernetes-vault-annotations' || v.name == 'kubernetes-vault-env') ? []
        : variables.candidates.filter(c, [variables.apps.exists(app, app.name == c.name) ? variables.envNames : []].all(names,
          (size(c.references) <= 1 || variables.keepsOrder) &&
          c.gaps.all(i, gap, [int(i) >= c.firstVirtual].all(isVirtual,
            isVirtual != (gap.name in names) &&
            gap.hasDefault == (variables.noted.KEEPS_EMPTY_VALUES == 'true' &&
              !(isVirtual ? c.references[int(i) - c.firstVirtual].isOptional : gap.name in variables.optionalEnvNames)) &&
            (isVirtual || gap.hasDefault || !variables.mayWriteVariables)))))
    # A container is repaired if its gaps are exactly the listed variables. So none is the app's own, and none has moved.
    - name: repairable
      expression: |-
        size(variables.candidates) == 0 ? []
        : variables.noted.APP_VARIABLES == '' ? variables.repairableWithoutList
        : [variables.noted.APP_VARIABLES.split('\n')].map(lines,
          variables.candidates.filter(c, c.name + '=' + c.gaps.map(gap, string(gap.name)).join(',') in lines))[0]
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          !variables.hasGaps ?
            // A test that fails is no error. It leaves the pod as it is, and unlike an empty patch, saves decoding the pod again.
            [JSONPatch{op: 'test', path: '/kind', value: 'unchanged'}]
          : variables.repairable.map(c, c.gaps.transformList(i, gap, JSONPatch{op: 'add', path: gap.path + '/fileKeyRef', value:
            int(i) < c.firstVirtual
              ? {'volumeName': dyn('kubernetes-vault'), 'path': dyn('.vault-env'), 'key': dyn(gap.name), 'optional': dyn(true)}
              : {'volumeName': dyn('kubernetes-vault-env'), 'path': dyn('env'), 'key': dyn(c.references[int(i) - c.firstVirtual].key), 'optional': dyn(true)}
          })).flatten()
