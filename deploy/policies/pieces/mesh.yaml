# The annotations that keep a service mesh out of our container's way: docs/how-to/network-policies.md#run-in-a-service-mesh. The mesh's injector is a
# webhook, so it runs after this policy and sees them. Without the setting `mesh`, only `meshPatch` is evaluated.
- name: meshKeys
  expression: |-
    variables.mesh == 'istio'
      ? {'inbound': 'traffic.sidecar.istio.io/excludeInboundPorts', 'outbound': 'traffic.sidecar.istio.io/excludeOutboundPorts'}
      : {'inbound': 'config.linkerd.io/skip-inbound-ports', 'outbound': 'config.linkerd.io/skip-outbound-ports'}
# A pod's annotation replaces the ports that it would inherit, so a new annotation has to repeat them. In Linkerd, they
# come from the namespace, or else from the installation, whose default is 4567,4568. Istio has only the installation's.
- name: inheritedPorts
  expression: |-
    [['inbound', 'defaultInboundPorts'], ['outbound', 'defaultOutboundPorts']].transformMapEntry(i, pair, {pair[0]:
      (variables.mesh == 'linkerd' && variables.meshKeys[pair[0]] in dyn(namespaceObject).metadata.?annotations.orValue({})
        ? string(dyn(namespaceObject).metadata.annotations[variables.meshKeys[pair[0]]])
        : pair[1] in variables.meshOptions ? string(variables.meshOptions[pair[1]])
        : variables.mesh == 'linkerd' ? '4567,4568' : ''
      ).findAll(r'[\w-]+', 1000).join(',')})
# Where our container connects: to Vault, or to a forward proxy for it. If only the push names Vault, the usual port is assumed.
- name: destinations
  expression: |-
    [variables.vaultAddress == '' ? 'https://vault:8200' : string(variables.vaultAddress)] +
    (['VAULT_PROXY_ADDR'] + (variables.vaultAddress.startsWith('http:') ? ['HTTP_PROXY', 'http_proxy'] : ['HTTPS_PROXY', 'https_proxy']))
      .map(name, string(variables.env[?name].orValue(''))).filter(address, address != '')
# The port of each, unless its traffic stays in the mesh. The ports 80 and 443 always stay, because an exclusion would
# take all of the app's HTTP or HTTPS out of the mesh.
- name: outboundPorts
  expression: |-
    'excludeVault' in variables.meshOptions && string(variables.meshOptions['excludeVault']) == 'false' ? []
    : variables.destinations.map(address, address.findAll(r'^(\w+://)?[^/?#]*', 1).join('').findAll(r':\d{1,5}$', 1)).flatten()
      .map(text, int(text.substring(1))).filter(port, port <= 65535 && !(port in [0, 80, 443]))
# The controllers connect to our container to push a credential, and to ask a sidecar about its secrets. A reverse
# connection must bypass the proxy too, which would wait for the pod to speak first, and could hide its address.
- name: excludedPorts
  expression: |-
    {'inbound': variables.loginMethod != 'role' || variables.isSidecar ? [variables.port] : [],
      'outbound': (variables.outboundPorts +
        variables.initEnv.CONTROLLERS_ADDRESS.findAll(r'\d{1,5}$', 1).map(text, int(text))).distinct()}
# The lists as the mesh would see them without us.
- name: presentPorts
  expression: |-
    ['inbound', 'outbound'].transformMapEntry(i, direction, {direction:
      string(variables.annotations[?variables.meshKeys[direction]].orValue(variables.inheritedPorts[direction])).trim()})
# Our ports that are neither in such a list nor in one of its ranges, with commas between them.
- name: missingPorts
  expression: |-
    ['inbound', 'outbound'].transformMapEntry(i, direction, {direction: variables.excludedPorts[direction]
      .filter(port, !variables.presentPorts[direction].findAll(r'\d{1,5}(-\d{1,5})?', 1000).map(range, range.split('-'))
        .exists(ends, int(ends[0]) <= port && port <= int(ends[size(ends) - 1])))
      .map(port, string(port)).join(',')})
# Each addition has the annotation's key, the items that it gains, and its new value.
- name: portAdditions
  expression: |-
    ['inbound', 'outbound'].filter(direction, variables.missingPorts[direction] != '').map(direction, {
      'key': string(variables.meshKeys[direction]),
      'items': string(variables.missingPorts[direction]),
      'value': [string(variables.presentPorts[direction]), string(variables.missingPorts[direction])].filter(list, list != '').join(',')})
# Istio leads our sidecar's startup probe through its proxy, which as an ordinary container waits for that very probe.
# As a native sidecar, the proxy starts first. It must also do so to carry our container's requests to Vault.
- name: meshAdditions
  expression: |-
    variables.portAdditions +
    (variables.mesh == 'istio' && (variables.isSidecar || size(variables.outboundPorts) < size(variables.destinations)) &&
      !('sidecar.istio.io/nativeSidecar' in variables.annotations)
      ? [{'key': 'sidecar.istio.io/nativeSidecar', 'items': 'true', 'value': 'true'}] : [])
# MESH_ADDITIONS lets the next run of `inject` undo this. A line is `KEY ITEMS`, or `KEY ITEMS VALUE` for a new annotation.
- name: meshPatch
  expression: |-
    !(variables.mesh in ['istio', 'linkerd']) || size(variables.meshAdditions) == 0 ? []
    : variables.meshAdditions.map(one, {'/metadata/annotations/' + one.key.split('/').join('~1'): dyn(one.value)}) +
      [{'/spec/initContainers/0/env/-': dyn({'name': 'MESH_ADDITIONS', 'value': variables.meshAdditions
        .map(one, one.key + ' ' + one.items + (one.key in variables.annotations ? '' : ' ' + one.value)).join('\n')})}]
