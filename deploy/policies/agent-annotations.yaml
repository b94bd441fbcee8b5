# Adds the init container to pods with the annotations of the Vault Agent Injector, in the namespaces that have the
# label below: docs/how-to/from-agent-injector.md. A pod that asks for something unsupported is left to the injector.
#
# It adds the same container and volumes as the policy for our own annotations, but as the injector does: the pod
# chooses the folder and the user, who may be root, and the apps can write to the folder. No expression may fail.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  # The chart, and agent-annotations/kustomization.yaml, replace the name and remove the namespace.
  name: kubernetes-vault
  namespace: agent-annotations
  labels:
    app: kubernetes-vault
spec:
  # An app must not start without its secrets.
  failurePolicy: Fail
  reinvocationPolicy: Never
  matchConstraints:
    # include pieces/scope.yaml
      matchLabels:
        pod.boostport.com/vault-agent-annotations: enabled
    resourceRules:
      - { apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods], scope: '*' }
  matchConditions:
    - name: watched
      expression: 'true'
    - name: annotated
      expression: has(object.metadata.annotations) && 'vault.hashicorp.com/agent-inject' in object.metadata.annotations
  # `kubernetes-vault inject` reads these variables by name.
  # keep env pod agent asksAgent role problems unsupported sizes login keepsRole patch
  # keep agentFlags address isOtherVault tls account caConfigMap borrowed
  variables:
    # include pieces/settings.yaml whole

    # include pieces/pod.yaml

    # include pieces/agent-request.yaml

    # WHAT THE INIT CONTAINER IS TOLD. It reads these annotations, each from a file of its name.
    - name: projectedAnnotations
      expression: |-
        variables.agent.filter(key, key.matches('^(agent-inject-|preserve-secret-case)') ||
          (variables.keepsRole && key.startsWith('secret-volume-path'))).sort().map(key, 'vault.hashicorp.com/' + key)
    # The fields of the pod that templates can read with `env`.
    - name: podFields
      expression: |-
        {'POD_NAME': 'metadata.name', 'POD_NAMESPACE': 'metadata.namespace', 'POD_IP': 'status.podIP',
          'NAMESPACE': 'metadata.namespace', 'HOST_IP': 'status.hostIP'}
    - name: waits
      expression: variables.pod.spec.?restartPolicy.orValue('') in ['', 'Always']
    - name: timeoutSeconds
      expression: 5 * 60
    - name: liveness
      expression: "{'period': 60, 'threshold': 3}"
    - name: authMount
      expression: |-
        variables.options[?'auth-path'].orValue('auth/' + variables.login[?'mount'].orValue('')).findAll('[^/]+', 100)
    # Where it logs in with the pod's service account, and the audience of that token. A JWT mount also accepts the
    # Injector's default auth-type, so the chart's word on its own mount counts too.
    - name: account
      expression: |-
        !variables.keepsRole ? {} : {
          'mount': variables.authMount.join('/').substring(size('auth/')),
          'type': variables.login[?'type'].orValue('') == 'jwt' &&
              variables.authMount == ('auth/' + variables.login.mount).findAll('[^/]+', 100)
            ? 'jwt' : string(variables.options[?'auth-type'].orValue('kubernetes')),
          'audience': string(variables.audiences[?0].orValue(''))
        }
    # Its variables. Those that are empty are left out.
    - name: initEnv
      expression: |-
        {
          # include pieces/env.cel
          'ANNOTATIONS_PATH': size(variables.projectedAnnotations) == 0 ? '' : '/var/run/kubernetes-vault/annotations',
          'TOKEN_FILE': 'agent-inject-token' in variables.agentFlags ? '/var/run/secrets/boostport.com/token' : '',
          'CREDENTIALS_MODE': '0640',
          // These apps mount the volume's root, and a file that they delete must leave no copy behind.
          'SUBPATH_COPY': 'SUBPATH_COPY' in variables.env ? 'false' : '',
          'SECRETS_REFRESH': string(variables.agent[?'template-static-secret-render-interval'].orValue(''))
        }
    # The variables that an app with its own role gets in place of the chart's. '' removes one. A file that is in no
    # volume of the agent is in the service account's folder, which Kubernetes mounts into our containers, too.
    - name: roleEnv
      expression: |-
        (
          (variables.isOtherVault ? [{'VAULT_ADDR': string(variables.address)}] : []) +
          ('namespace' in variables.agent ? [{'VAULT_NAMESPACE': string(variables.options[?'namespace'].orValue(''))}] : []) +
          ('tls-server-name' in variables.tls ? [{'VAULT_TLS_SERVER_NAME': string(variables.options['tls-server-name'])}]
            : variables.isOtherVault ? [{'VAULT_TLS_SERVER_NAME': ''}] : []) +
          ('ca-cert' in variables.tls ? [{'VAULT_CACERT_BYTES': ''}] : []) +
          [['VAULT_CACERT', 'ca-cert'], ['VAULT_CLIENT_CERT', 'client-cert'], ['VAULT_CLIENT_KEY', 'client-key']]
            .filter(one, one[1] in variables.tls).map(one, {one[0]: one[1] in variables.fileKeys
              ? '/var/run/kubernetes-vault/agent' + string(variables.options[one[1]])
              : '/var/run/secrets/kubernetes.io/serviceaccount/' + variables.options[one[1]].findAll('[^/]+$', 1).join('')}) +
          [{'REVOKE_ON_EXIT': 'agent-revoke-on-shutdown' in variables.agent
            ? string('agent-revoke-on-shutdown' in variables.agentFlags) : string(variables.env[?'REVOKE_ON_EXIT'].orValue('false'))}]
        ).transformMapEntry(i, entry, entry)
    # The annotations that set its resources, by our names: {'limits-cpu': '1'}. An empty value removes the chart's.
    - name: sizes
      expression: |-
        variables.agent.filter(key, key.matches('^agent-(requests|limits)-(cpu|mem|ephemeral)$') &&
          variables.agent[key].matches(r'^(\d{0,12}\.?\d{1,3}(m|[kMGT]|[KMGT]i)?)?$'))
          .transformMapEntry(i, key, {
            key.substring(size('agent-')) + (key.endsWith('mem') ? 'ory' : key.endsWith('cpu') ? '' : '-storage'): variables.agent[key]})

    # include pieces/resources.yaml

    # include pieces/init-container.yaml

    # THE PATCH
    # include pieces/pod-patch.yaml
    # The injector lets a pod run the agent as root, which the security context of the settings would forbid.
    - name: rootPatch
      expression: |-
        variables.runAsUser != 0 ? [] : variables.ourContainers.transformList(i, container,
          {'/spec/initContainers/' + string(i) + '/securityContext/runAsNonRoot': dyn(false)})
    # Each folder of single secrets is a volume.
    - name: folders
      expression: |-
        variables.otherFolders.transformList(i, path, {'name': 'kubernetes-vault-folder-' + string(i), 'folder': string(path)})
    - name: appPatch
      expression: |-
        variables.injectorVolumeMounts.map(one, {one.path + '/name': dyn('kubernetes-vault')}) +
        variables.apps.map(c,
          (has(c.spec.volumeMounts) ? [] : [{c.path + '/volumeMounts': dyn([])}]) +
          ([{'name': 'kubernetes-vault', 'folder': string(variables.folder)}] + variables.folders).map(one,
            {c.path + '/volumeMounts/-': dyn({'name': dyn(one.name), 'mountPath': dyn(one.folder), 'readOnly': dyn(false)})})
        ).flatten()
    - name: gatedApps
      expression: variables.apps
    # include pieces/app-gate.yaml
    # For an app with its own role, our containers also get the agent's volumes, at its paths below a folder of ours.
    - name: rolePatch
      expression: |-
        !variables.keepsRole ? []
        : variables.folders.map(one, {'/spec/volumes/-': dyn({'name': dyn(one.name), 'emptyDir': dyn({'medium': 'Memory'})})}) +
          variables.borrowed.filter(one, 'secret' in one)
            .map(one, {'/spec/volumes/-': dyn({'name': dyn(one.name), 'secret': dyn({'secretName': one.secret})})}) +
          variables.initContainers.transformList(i, c,
            [{'/spec/initContainers/' + string(i) + '/env': dyn(c.env.filter(one, !(one.name in variables.roleEnv)) +
              variables.roleEnv.filter(name, variables.roleEnv[name] != '').sort()
                .map(name, dyn({'name': dyn(name), 'value': dyn(variables.roleEnv[name].split('$').join('$$'))})))}] +
            (variables.folders + variables.borrowed).map(one, {'/spec/initContainers/' + string(i) + '/volumeMounts/-': dyn({
              'name': dyn(one.name),
              'mountPath': dyn('/var/run/kubernetes-vault/agent/' + one.folder.findAll('[^/]+', 100).join('/')),
              'subPath': dyn(one[?'subPath'].orValue('')),
              'readOnly': dyn('subPath' in one)
            })})
          ).flatten()
    # The volumes to which our containers write secrets or a token.
    - name: writtenVolumes
      expression: |-
        variables.volumes.filter(volume, 'emptyDir' in volume).map(volume, string(volume.name)) +
        variables.folders.map(one, string(one.name))
    # include pieces/backups.yaml
    - name: vaultAddress
      expression: "string(variables.keepsRole ? variables.address : variables.env[?'VAULT_ADDR'].orValue(''))"
    # include pieces/mesh.yaml
    # podPatch comes after appPatch, because it shifts the positions of the pod's own init containers.
    - name: patch
      expression: |-
        !variables.asksAgent || size(variables.unsupported + variables.problems) > 0 ? []
        : variables.appPatch + variables.gatePatch + variables.podPatch + variables.rootPatch + variables.rolePatch +
          variables.backupPatch + variables.meshPatch + [{
            '/metadata/annotations/pod.boostport.com~1vault-' + variables.loginMethod: dyn(variables.role),
            // The injector leaves a pod with this status alone.
            '/metadata/annotations/vault.hashicorp.com~1agent-inject-status': dyn('injected')
          }]
  # include pieces/mutation.yaml
