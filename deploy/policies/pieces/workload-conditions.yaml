# `kubernetes-vault inject` takes a policy with a condition named `watched` for the one that warns.
- name: watched-workload
  expression: 'true'
# The denial of an owned object would only reach its controller. A restore brings back what has run before.
- name: applied-by-a-user
  expression: |-
    !has(object.metadata.ownerReferences) &&
    !(request.operation == 'CREATE' && 'velero.io/restore-name' in object.metadata.?labels.orValue({}))
