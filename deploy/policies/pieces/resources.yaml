# The init container's resources follow the shape of the pod, so that a quota still accepts the pod, and the pod keeps
# its QoS class. docs/reference/annotations.md#resources has the rules as a table. For a security review, only the result
# matters: `initResources` holds nothing but the requests and limits of our own container.
- name: podLevel
  expression: "['requests', 'limits'].transformMapEntry(i, kind, {kind: variables.pod.spec.?resources[?kind].orValue({})})"
# The resources for which the pod as a whole has a budget. The init container must not change that budget.
- name: podBudgeted
  expression: "size(variables.podLevel.requests) + size(variables.podLevel.limits) > 0 ? ['cpu', 'memory'] : []"
- name: limitedEverywhere
  expression: |-
    variables.matchingLimits.filter(name, variables.containers.all(c, c.spec.?resources.?limits[?name].hasValue()))
# With a budget, this only says that the pod may be Guaranteed, because Kubernetes 1.37 completes the budget after admission.
- name: isGuaranteed
  expression: |-
    ['cpu', 'memory'].all(name, name in variables.podBudgeted
      ? name in variables.podLevel.limits || name in variables.limitedEverywhere
      : name in variables.limitedEverywhere && variables.containers.map(c, c.spec.resources).all(own,
        quantity(string(own.?requests[?name].orValue(own.limits[name]))) == quantity(string(own.limits[name]))))
# The request and the limit that each resource gets if no annotation sets them. An empty text means none.
- name: defaultSizes
  expression: |-
    (['cpu', 'memory', 'ephemeral-storage'] + dyn(variables.resources).map(kind, variables.resources[kind].map(name, name)).flatten())
      .distinct().map(name, [{
        'name': string(name),
        'request': string(dyn(variables.resources).?requests[?name].orValue('')),
        'limit': string(dyn(variables.resources).?limits[?name]
          .orValue(name in variables.limitedEverywhere ? variables.matchingLimits[name] : ''))
      }].map(setting,
        !(name in variables.podBudgeted) ? setting
        // Kubernetes sets the pod's request to its limit, but only as long as no container mentions the resource.
        : name in variables.podLevel.limits && !(name in variables.podLevel.requests) &&
          !variables.containers.exists(c, ['requests', 'limits'].exists(kind, c.spec.?resources[?kind][?name].hasValue()))
          ? {'name': setting.name, 'request': '', 'limit': ''}
        // Kubernetes sets the pod's limit to the sum of its containers' limits. With 0, ours shares the pod's limit.
        : {'name': setting.name, 'request': '0',
          'limit': variables.isGuaranteed && !(name in variables.podLevel.limits) ? '0' : setting.limit})[0])
# An annotation wins over the default, and a limit of 0 removes the limit. A request above its limit raises the limit,
# unless an annotation has set the limit.
- name: finalSizes
  expression: |-
    variables.defaultSizes.map(base, [{
      'request': variables.sizes[?('requests-' + base.name)].orValue(base.request),
      'limit': ('limits-' + base.name) in variables.sizes
        ? variables.sizes['limits-' + base.name].findAll('^.*[1-9].*$', 1).join('') : base.limit
    }].map(asked, [asked.request != '' && asked.limit != '' && quantity(asked.request).isGreaterThan(quantity(asked.limit))].map(exceeds,
      exceeds && !(('limits-' + base.name) in variables.sizes) ? {'name': base.name, 'requests': asked.request, 'limits': asked.request}
      : exceeds || (variables.isGuaranteed && size(variables.podBudgeted) == 0 && base.name in ['cpu', 'memory'] && asked.limit != '')
        ? {'name': base.name, 'requests': asked.limit, 'limits': asked.limit}
      : {'name': base.name, 'requests': asked.request, 'limits': asked.limit})[0])[0])
# A request without dryRun comes from the `inject` of 1.0.0-alpha.4, which can't compare quantities.
- name: initResources
  expression: |-
    !has(request.dryRun) ? dyn(variables.resources)
    : dyn(['requests', 'limits'].filter(kind, variables.finalSizes.exists(final, final[kind] != '')).transformMapEntry(i, kind, {kind:
      variables.finalSizes.filter(final, final[kind] != '').transformMapEntry(j, final, {final.name: final[kind]})}))
