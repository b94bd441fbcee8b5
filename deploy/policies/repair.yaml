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
    # include pieces/scope.yaml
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
        # include pieces/names-from-vault.cel
  # keep fromVault rollouts
  variables:
    # ---- 1. SETTINGS. It uses none, but overlays patch them in all policies at once.
    # include pieces/settings.yaml whole

    # ---- 2. THE POD
    # include pieces/pod.yaml
    # include pieces/assigned-role.yaml
    # include pieces/secret-references.yaml
    # include pieces/rollouts-setting.yaml
    # include pieces/own-request.yaml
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
    # include pieces/unlisted-variables.yaml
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
            # include pieces/no-change.cel
          : variables.repairable.map(c, c.gaps.transformList(i, gap, JSONPatch{op: 'add', path: gap.path + '/fileKeyRef', value:
            int(i) < c.firstVirtual
              ? {'volumeName': dyn('kubernetes-vault'), 'path': dyn('.vault-env'), 'key': dyn(gap.name), 'optional': dyn(true)}
              : {'volumeName': dyn('kubernetes-vault-env'), 'path': dyn('env'), 'key': dyn(c.references[int(i) - c.firstVirtual].key), 'optional': dyn(true)}
          })).flatten()
