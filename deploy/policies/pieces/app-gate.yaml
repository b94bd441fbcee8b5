# This is a map, because searching a list once for each of several hundred apps would exceed CEL's cost limit.
- name: pathsWithFolder
  expression: 'variables.appsWithFolder.transformMapEntry(i, c, {string(c.path): true})'
# The kubelet restarts an app without asking the sidecar, but it can't mount a subPath that is a dangling link. So each app
# mounts an empty folder through a link, which the sidecar breaks while the app's token or a secret is revoked or expired.
# A pod that was copied from an admitted one may have the mount already.
- name: gatePatch
  expression: |-
    variables.initEnv.STATE_PATH == '' ? [] : variables.gatedApps.map(c, !(c.name in variables.meshContainers) &&
      size(c.spec.?volumeMounts.orValue([]).filter(mount, has(mount.mountPath) && mount.mountPath == '/.kubernetes-vault')) == 0,
        (has(c.spec.volumeMounts) || c.path in variables.pathsWithFolder ? [] : [{c.path + '/volumeMounts': dyn([])}]) +
        [{c.path + '/volumeMounts/-': dyn({'name': dyn('kubernetes-vault-state'), 'mountPath': dyn('/.kubernetes-vault'),
          'subPath': dyn('gate/token'), 'readOnly': dyn(true)})}]
    ).flatten()
