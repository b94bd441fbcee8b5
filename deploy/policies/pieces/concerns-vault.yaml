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
