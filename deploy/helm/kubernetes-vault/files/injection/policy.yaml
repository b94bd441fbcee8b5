# Adds the init container to annotated pods: docs/guide/annotations.md. The chart, the manifests and
# `kubernetes-vault inject` all use this file. It reads from top to bottom: the settings, what the pod asks for, what is
# wrong with that, and what is added.
#
# No expression may fail, because the API server would refuse the pod with the expression's source. Lists and maps
# must have values of one type, which is what dyn() is for.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: kubernetes-vault
  labels:
    app: kubernetes-vault
spec:
  # An app must not start without its secrets.
  failurePolicy: Fail
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector:
      matchExpressions:
        - { key: kubernetes.io/metadata.name, operator: NotIn, values: [kube-system, kubernetes-vault] }
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods] }
  matchConditions:
    - name: watched
      expression: 'true'
    - name: annotated
      expression: |-
        has(object.metadata.annotations) &&
        ('pod.boostport.com/vault-approle' in object.metadata.annotations ||
          'vault.hashicorp.com/agent-inject' in object.metadata.annotations)
  variables:
    # SETTINGS. The chart and the component replace them. They are not parameters in a ConfigMap, because every pod of
    # the cluster would be refused while it is missing.
    - name: image
      expression: "'kubernetes-vault-init:1.0.0-alpha.5'"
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

    # THE POD, or the template of a workload for warnings.yaml.
    - name: pod
      expression: |-
        request.kind.kind == 'Pod' ? dyn(object)
        : request.kind.kind == 'CronJob' ? dyn(object).spec.jobTemplate.spec.template
        : dyn(object).spec.template
    - name: annotations
      expression: variables.pod.?metadata.?annotations.orValue({})
    - name: keys
      expression: variables.annotations.map(key, string(key)).filter(key, key.contains('.com/')).sort()
    # Our annotations, and those of the Vault Agent Injector, without their prefixes.
    - name: ours
      expression: |-
        variables.keys.filter(key, key.startsWith('pod.boostport.com/vault-'))
          .transformMapEntry(i, key, {key.substring(24): string(variables.annotations[key]).trim()})
    - name: agent
      expression: |-
        variables.keys.filter(key, key.startsWith('vault.hashicorp.com/'))
          .transformMapEntry(i, key, {key.substring(20): string(variables.annotations[key])})
    - name: containers
      expression: |-
        ['initContainers', 'containers'].map(kind, variables.pod.spec[?kind].orValue([]).transformList(i, c, {
          'name': dyn(c.?name.orValue('')),
          'path': dyn('/spec/' + kind + '/' + string(i)),
          'isInit': dyn(kind == 'initContainers'),
          'env': dyn(c.?env.orValue([]).map(one, one.?name.orValue(''))),
          'spec': dyn(c)
        })).flatten()

    # WHAT IT ASKS FOR.
    - name: isUntouched
      expression: "!('init-container' in variables.ours || 'kubernetes.io/config.mirror' in variables.annotations)"
    - name: asksUs
      expression: variables.isUntouched && 'approle' in variables.ours
    - name: agentFlags
      expression: variables.agent.filter(key, variables.agent[key] in ['true', 'True', 'TRUE', 't', 'T', '1'])
    - name: asksAgent
      expression: |-
        variables.isUntouched && variables.ours.all(key, key == 'keep-alive') && 'agent-inject' in variables.agentFlags &&
        variables.agent[?'agent-inject-status'].orValue('') != 'injected' &&
        dyn(namespaceObject).metadata.?labels[?'pod.boostport.com/vault-agent-annotations'].orValue('') == 'enabled'
    - name: role
      expression: "(variables.asksAgent ? variables.agent[?'role'] : variables.ours[?'approle']).orValue('').lowerAscii()"
    # Only namespaces that may have a role learn its role_id.
    - name: roleId
      expression: |-
        variables.ours[?'role-id'].orValue(
          variables.roleIds.filter(one, one.approle == variables.role && request.namespace.matches(one.namespaces))
            .map(one, string(one.roleId))[?0].orValue(''))
    # Without comments. The init container refuses more than 100.
    - name: lines
      expression: |-
        ['env', 'secrets'].transformMapEntry(i, key, {key:
          ('\n' + variables.ours[?key].orValue('')).findAll(r'\n[ \t]*[^#\s][^\n]*', 100).map(line, line.trim())})
    - name: names
      expression: variables.lines.env.map(line, line.findAll(r'^[A-Za-z_][\w.-]*', 1)).flatten().distinct()
    - name: hasSecrets
      expression: size(variables.lines.env) + size(variables.lines.secrets) > 0
    - name: restarts
      expression: variables.ours[?'on-change'].orValue('') == 'restart'
    - name: isSidecar
      expression: |-
        variables.asksAgent ? !('agent-pre-populate-only' in variables.agentFlags)
        : 'renew' in variables.ours ? variables.ours.renew == 'true'
        : variables.restarts || (variables.hasSecrets && variables.renew)
    - name: port
      expression: |-
        variables.ours[?'init-port'].orValue('').findAll(r'^\d{4,5}$', 1).map(text, int(text))
          .filter(port, port >= 1024 && port <= 65535)[?0].orValue(50000)
    - name: folder
      expression: |-
        variables.asksAgent ? variables.agent[?'secret-volume-path'].orValue('/vault/secrets')
        : '/var/run/secrets/boostport.com'
    - name: chosen
      expression: |-
        (variables.asksAgent ? variables.agent[?'agent-inject-containers'] : variables.ours[?'containers'])
          .orValue('').findAll(r'[^,\s]+', 100)
    - name: apps
      expression: |-
        variables.containers.filter(c,
          size(variables.chosen) == 0 || c.name in variables.chosen || (variables.asksAgent && c.isInit))
    # The containers that restart after a change, by a liveness probe that asks the sidecar. Its failures must span 15
    # seconds, so that a restart of the sidecar does not restart the app.
    - name: restarted
      expression: |-
        variables.apps.filter(c, variables.restarts && (!c.isInit || c.spec.?restartPolicy.orValue('') == 'Always'))
          .map(c, [c.spec.?livenessProbe.orValue({'periodSeconds': 5})].map(probe, {
            'app': dyn(c),
            'probe': dyn(probe),
            'action': dyn(probe.?httpGet.orValue(probe.?tcpSocket.orValue({}))),
            'threshold': dyn([3, int(probe.?failureThreshold.orValue(3)),
              2 + 14 / [1, int(probe.?periodSeconds.orValue(10))].max()].max())
          })[0])

    # WHAT IS WRONG. With a problem, the init container fails with its text, which becomes an Event of the pod.
    - name: problems
      expression: |-
        (variables.roleId != '' ? [] : ['the AppRole ' + strings.quote(variables.role) + ' has no role_id in the namespace ' +
          request.namespace + ': add it to roleIds in the authorization rule that allows the role' +
          (variables.asksAgent ? '' : ', or set the annotation pod.boostport.com/vault-role-id')]) +
        variables.chosen.filter(name, !variables.containers.exists(c, c.name == name))
          .map(name, 'the pod has no container ' + strings.quote(name) + ': correct the annotation that lists it') +
        variables.apps.filter(c, c.spec.?volumeMounts.orValue([]).exists(one, one.mountPath == variables.folder))
          .map(c, 'the container ' + c.name + ' already has a volume at ' + variables.folder + ': remove that mount') +
        variables.containers
          .filter(c, variables.isSidecar && c.spec.?ports.orValue([]).exists(one, one.containerPort == variables.port))
          .map(c, 'the container ' + c.name + ' uses the port of the sidecar, ' + string(variables.port) +
            ': choose another one with pod.boostport.com/vault-init-port') +
        (size(variables.apps) * size(variables.names) <= 2000 ? []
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
    # The functions and keywords of src/secrets/template.
    - name: templateWords
      expression: |-
        '''if else with range end break continue nil true false and or secret pkiCert env mustEnv envOrDefault not eq
        ne lt le gt ge len index slice loop sprig_default sprig_quote in contains print println printf urlquery html
        toJSON toJSONPretty toUnescapedJSON toUnescapedJSONPretty toYAML sha256Hex parseJSON parseBool parseInt
        base64Encode base64Decode toUpper toLower trimSpace trim trimPrefix trimSuffix replaceAll split join indent
        add subtract multiply divide modulo'''.findAll(r'\w+', 200)
    - name: templates
      expression: variables.agent.filter(key, key.startsWith('agent-inject-template-')).sort().map(key, variables.agent[key])
    # Why a pod is left to the Vault Agent Injector.
    - name: unsupported
      expression: |-
        variables.agent.filter(key, !(
          key.matches(r'^agent-inject(-status|-token|-containers|-default-template|-secret-.+)?$') ||
          key.matches(r'^(role|secret-volume-path|agent-pre-populate-only|preserve-secret-case.*|agent-run-as-same-user)$') ||
          (key.startsWith('agent-inject-template-') && !key.startsWith('agent-inject-template-file-')) ||
          (key.startsWith('agent-inject-file-') && !variables.agent[key].contains('..')) ||
          (key.startsWith('agent-inject-perms-') && variables.agent[key].matches(r'^0?[4-7][0-7]{2}$')) ||
          (key.matches(r'^agent-run-as-(user|group)$') && variables.agent[key].matches(r'^\d{1,9}$')) ||
          (key == 'template-static-secret-render-interval' && variables.agent[key].matches(r'^(\d+[hms])+$')) ||
          (key == 'agent-pre-populate' && key in variables.agentFlags) ||
          (key == 'auth-type' && variables.agent[key] == 'kubernetes') ||
          (key == 'service' && variables.agent[key] == variables.env.VAULT_ADDR) ||
          (key == 'namespace' && variables.agent[key] == variables.env[?'VAULT_NAMESPACE'].orValue('')) ||
          // These configure the agent itself, and the settings above replace them.
          key.matches(r'^(agent-(image|init-first|limits-.+|requests-.+|revoke-.+)|log-.+|tls-.+|ca-cert|auth-path)$')
        )).sort().map(key, 'the annotation vault.hashicorp.com/' + key) +
        (size(variables.templates.join('')) > 16384 ? ['more than 16 KiB of templates']
          : variables.templates.join('').findAll(r'\{\{[\s\S]*?\}\}', 16384).join('')
            .findAll(r'"(?:\\.|[^"\\])*"|`[^`]*`|/\*[\s\S]*?\*/|[.$]?\w+', 16384)
            .filter(word, word.matches('^[A-Za-z]') && !(word in variables.templateWords)).join(' ').findAll(r'\w+', 20)
            .distinct().map(word, word + ' in a template')) +
        ('agent-inject-token' in variables.agentFlags || size(variables.templates) > 0 ||
          variables.agent.exists(key, key.startsWith('agent-inject-secret-')) ? [] : ['an agent that writes no file'])
    - name: isServed
      expression: variables.asksUs || (variables.asksAgent && size(variables.unsupported + variables.problems) == 0)
    # For `kubectl apply`. A pod arrives here after its mutation, with its problems in the init container.
    - name: warnings
      expression: |-
        (request.kind.kind != 'Pod' && !('approle' in variables.ours) &&
          dyn(object).metadata.?annotations[?'pod.boostport.com/vault-approle'].hasValue()
          ? ['the annotations have no effect on the ' + request.kind.kind + ' itself: move them to its pod template'] : []) +
        (variables.asksAgent ? (variables.unsupported.map(what, what + ' is not supported') + variables.problems)
            .map(why, 'left to the Vault Agent Injector, because ' + why)
          : variables.asksUs ? variables.problems
          : size(variables.ours) == 0 ? []
          : !('approle' in variables.ours) ? ['the pod names no AppRole: add pod.boostport.com/vault-approle']
          : variables.hasSecrets && !variables.containers.exists(c, 'ANNOTATIONS_PATH' in c.env)
            ? ['vault-env and vault-secrets have no effect with an init container of your own: remove it, and vault-init-container']
          : variables.containers[0].spec.?env.orValue([]).filter(one, one.name == 'INJECTION_PROBLEMS')
            .map(one, string(one.value))) +
        variables.ours
          .filter(key, !key.matches('^(approle|env|secrets|renew|keep-alive|role-id|containers|on-change|init-port|init-container)$'))
          .sort().map(key, 'pod.boostport.com/vault-' + key +
            ' is unknown: use vault-approle, -env, -secrets, -renew, -on-change, -role-id or -containers') +
        variables.lines.env.filter(line, !line.matches(r'^[A-Za-z_][\w.-]*\s*(\[.*\])?\s*=\s*([^\s/]*/\S+#\S|.*\{\{)'))
          .map(line, 'vault-env has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) +
            ': write NAME = PATH#FIELD, such as DB_PASSWORD = secret/shop/db#password') +
        variables.lines.secrets.filter(line, !line.matches(r'^[^\s=]+\s*(\[.*\])?\s*=\s*([^\s/]*/\S|.*\{\{)'))
          .map(line, 'vault-secrets has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) +
            ': write FILE = PATH, such as db.json = database/creds/shop')

    # WHAT IS ADDED.
    # The annotations that the init container reads, each from a file of its name.
    - name: projected
      expression: |-
        variables.asksAgent
          ? variables.keys.filter(key, key.matches(r'^vault\.hashicorp\.com/(agent-inject-|preserve-secret-case)'))
          : ['env', 'secrets'].filter(key, size(variables.lines[key]) > 0).map(key, 'pod.boostport.com/vault-' + key)
    # While a sidecar waits for the kubelet to restart it, the probes of restarted apps fail. So it keeps waiting instead.
    - name: timeout
      expression: 'variables.restarts ? 86400 : 300'
    # Empty values are left out.
    - name: ownEnv
      expression: |-
        {
          'VAULT_APPROLE': string(variables.role),
          'VAULT_ROLE_ID': string(variables.roleId),
          'VAULT_CACERT': variables.caConfigMap == '' ? '' : '/var/run/kubernetes-vault/ca/' + variables.caKey,
          'VAULT_CLIENT_CERT': variables.clientCertificateSecret == '' ? '' : '/var/run/kubernetes-vault/client/tls.crt',
          'VAULT_CLIENT_KEY': variables.clientCertificateSecret == '' ? '' : '/var/run/kubernetes-vault/client/tls.key',
          'ANNOTATIONS_PATH': size(variables.projected) == 0 ? '' : '/var/run/kubernetes-vault/annotations',
          'KEEP_RENEWING': variables.isSidecar ? 'true' : '',
          'LISTEN_PORT': variables.port == 50000 ? '' : string(variables.port),
          'TIMEOUT': variables.restarts ? string(variables.timeout) + 's' : '',
          'INJECTION_PROBLEMS': variables.problems.join('; '),
          'TOKEN_FILE': variables.asksAgent && 'agent-inject-token' in variables.agentFlags
            ? '/var/run/secrets/boostport.com/token' : '',
          'CREDENTIALS_MODE': variables.asksAgent ? '0640' : '',
          'SECRETS_REFRESH': variables.asksAgent
            ? string(variables.agent[?'template-static-secret-render-interval'].orValue('')) : '',
          'RESTART_CONTAINERS': variables.restarted.map(one,
            string(one.app.name) + ' ' + string(one.threshold) + (!has(one.action.port) ? '' : ' ' +
              (has(one.probe.httpGet) ? one.action.?scheme.orValue('HTTP') : 'TCP') + ' ' +
              string(one.app.spec.?ports.orValue([]).filter(port, port.?name.orValue('') == string(one.action.port))
                .map(port, port.containerPort)[?0].orValue(one.action.port)) +
              (has(one.probe.httpGet) ? ' ' + one.action.?path.orValue('/') : ''))).join('\n')
        }
    - name: podEnv
      expression: |-
        {'POD_NAME': 'metadata.name', 'POD_NAMESPACE': 'metadata.namespace', 'POD_IP': 'status.podIP',
          (variables.asksAgent ? 'NAMESPACE' : 'POD_SERVICE_ACCOUNT'):
            variables.asksAgent ? 'metadata.namespace' : 'spec.serviceAccountName', 'HOST_IP': 'status.hostIP'}
    # What the init container reads, below /var/run/kubernetes-vault.
    - name: inputs
      expression: |-
        (size(variables.projected) == 0 ? [] : [{'name': dyn('kubernetes-vault-annotations'), 'downwardAPI': dyn({'items':
          variables.projected.map(key, {'path': dyn(key), 'fieldRef': dyn({'fieldPath': "metadata.annotations['" + key + "']"})})
        })}]) +
        (variables.caConfigMap == '' ? []
          : [{'name': dyn('kubernetes-vault-ca'), 'configMap': dyn({'name': variables.caConfigMap})}]) +
        (variables.clientCertificateSecret == '' ? []
          : [{'name': dyn('kubernetes-vault-client'), 'secret': dyn({'secretName': variables.clientCertificateSecret})}])
    - name: initContainer
      expression: |-
        {
          'name': dyn('kubernetes-vault'),
          'image': dyn(variables.image),
          'env': dyn(
            variables.podEnv.filter(name, size(variables.projected) > 0).sort()
              .map(name, dyn({'name': dyn(name), 'valueFrom': dyn({'fieldRef': {'fieldPath': variables.podEnv[name]}})})) +
            variables.env.filter(name, variables.ownEnv[?name].orValue('') == '').sort()
              .map(name, dyn({'name': dyn(name), 'value': dyn(variables.env[name])})) +
            // The kubelet would expand $(NAME) in text from the pod.
            variables.ownEnv.filter(name, variables.ownEnv[name] != '').sort()
              .map(name, dyn({'name': dyn(name), 'value': dyn(variables.ownEnv[name].split('$').join('$$'))}))),
          'ports': dyn([{'containerPort': variables.port}]),
          'resources': dyn(variables.resources),
          'securityContext': dyn(variables.securityContext),
          'volumeMounts': dyn([{'name': 'kubernetes-vault', 'mountPath': '/var/run/secrets/boostport.com'}] + variables.inputs
            .map(one, {'name': string(one.name), 'mountPath': '/var/run/kubernetes-vault/' + one.name.substring(17)}))
        }
    # The agent's files belong to its user. Otherwise ours belong to the pod's user, unless that is root.
    - name: user
      expression: |-
        variables.asksAgent ? {
          'runAsUser': int('agent-run-as-same-user' in variables.agentFlags
            ? variables.pod.spec.containers[?0].?securityContext.?runAsUser.orValue(100)
            : dyn(variables.agent[?'agent-run-as-user'].orValue('100'))),
          'runAsGroup': int(variables.agent[?'agent-run-as-group'].orValue('1000'))}
        : variables.pod.spec.?securityContext.?runAsUser.orValue(1) == 0 && !('runAsUser' in variables.securityContext)
          ? {'runAsUser': 65532} : {}
    - name: readyz
      expression: "{'path': dyn('/readyz'), 'port': dyn(variables.port), 'scheme': dyn('HTTPS')}"
    # The three lists below are steps of a JSON patch: each adds its values at their paths, and null removes one.
    # Our variables come first, so that the app's own can refer to them. They are optional, because the kubelet takes an
    # empty value for a missing one.
    - name: toApps
      expression: |-
        variables.apps.map(c,
          (has(c.spec.volumeMounts) ? [] : [{c.path + '/volumeMounts': dyn([])}]) +
          [{c.path + '/volumeMounts/-': dyn({
            'name': dyn('kubernetes-vault'), 'mountPath': dyn(variables.folder), 'readOnly': dyn(variables.asksUs)})}] +
          (has(c.spec.env) || size(variables.names) == 0 ? [] : [{c.path + '/env': dyn([])}]) +
          variables.names.filter(name, !(name in c.env)).transformList(i, name, {c.path + '/env/' + string(i): dyn({
            'name': dyn(name),
            'valueFrom': dyn({'fileKeyRef': {
              'volumeName': dyn('kubernetes-vault'), 'path': dyn('.vault-env'), 'key': dyn(name), 'optional': dyn(true)}})
          })})
        ).flatten()
    - name: toProbes
      expression: |-
        variables.restarted.map(one,
          (has(one.app.spec.livenessProbe) ? []
            : [{one.app.path + '/livenessProbe': dyn({'periodSeconds': 5, 'timeoutSeconds': 3})}]) +
          [{
            one.app.path + '/livenessProbe/failureThreshold': dyn(one.threshold),
            one.app.path + '/livenessProbe/tcpSocket': dyn(null),
            one.app.path + '/livenessProbe/httpGet': dyn({
              'path': dyn('/livez/' + one.app.name), 'port': dyn(variables.port), 'scheme': dyn('HTTPS'),
              'httpHeaders': dyn(one.action.?httpHeaders.orValue([]).map(h, {'name': h.name, 'value': h.value}))})
          }]
        ).flatten()
    - name: toPod
      expression: |-
        ['volumes', 'initContainers'].filter(list, !variables.pod.spec[?list].hasValue()).map(list, {'/spec/' + list: dyn([])}) +
        [{
          '/metadata/annotations/pod.boostport.com~1vault-init-container': dyn('kubernetes-vault'),
          '/spec/initContainers/0': dyn(variables.initContainer),
          '/spec/volumes/-': dyn({'name': dyn('kubernetes-vault'), 'emptyDir': dyn({'medium': 'Memory'})})
        }] +
        variables.inputs.map(volume, {'/spec/volumes/-': dyn(volume)}) +
        variables.user.map(key, {'/spec/initContainers/0/securityContext/' + key: dyn(variables.user[key])}) +
        (variables.user[?'runAsUser'].orValue(1) != 0 ? []
          : [{'/spec/initContainers/0/securityContext/runAsNonRoot': dyn(false)}]) +
        (!variables.isSidecar ? [] : [{
          '/spec/initContainers/0/restartPolicy': dyn('Always'),
          '/spec/initContainers/0/readinessProbe': dyn({'httpGet': variables.readyz}),
          // Longer than TIMEOUT, so that the sidecar says why it gives up before the kubelet kills it.
          '/spec/initContainers/0/startupProbe': dyn({
            'httpGet': dyn(variables.readyz), 'periodSeconds': dyn(1), 'failureThreshold': dyn(variables.timeout + 30)})
        }]) +
        // The injector leaves a pod with this status alone.
        (!variables.asksAgent ? [] : [{
          '/metadata/annotations/pod.boostport.com~1vault-approle': dyn(variables.role),
          '/metadata/annotations/vault.hashicorp.com~1agent-inject-status': dyn('injected')
        }])
    # toPod comes last, because it shifts the app's init containers.
    - name: patch
      expression: |-
        !variables.isServed ? []
        : size(variables.problems) > 0 ? variables.toPod
        : variables.toApps + variables.toProbes + variables.toPod
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: |-
          variables.patch.map(step, step.transformList(path, value, JSONPatch{op: 'add', path: path, value: value})).flatten()
