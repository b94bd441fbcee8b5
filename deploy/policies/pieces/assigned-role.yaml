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
