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
