# The containers that a pod declares only to tune its mesh. One that the pod lists is an app, and so is a gateway, which
# is the pod's only container.
- name: meshContainers
  expression: |-
    variables.containers.map(c, c.name.matches('^(istio|linkerd)-(proxy|init|validation|network-validator)$') &&
      !(c.name in variables.listedContainers) && (c.isInit || size(variables.pod.spec.containers) > 1), c.name)
