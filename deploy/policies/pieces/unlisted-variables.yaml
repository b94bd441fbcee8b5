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
