# LINES with which no pod starts, or with which the app gets the wrong text. The grammar is the init container's
# (src/pod/secrets/plan). The rules below know its common errors, and admit a line in doubt.
# test/unit/cli/check/line-verdicts.slow.test.ts compares the two.
# Each regular expression is a literal, because the API server would compile any other again for each line.

# Nearly all lines are a plain variable, directory or file, which one regular expression accepts.
# Only the init container knows what an installation's own $(NAME) stands for, and which characters outside ASCII are
# only spacing. It also removes quotes around a line or a file.
- name: linesToJudge
  expression: |-
    ['env', 'secrets', 'as-secret'].map(key, variables.lines[key]
      .filter(line, size(line) > 200 || line.startsWith('vault-token') || !(
        key == 'env' ? line.matches(r'^[A-Za-z_]\w* *(\[optional\] *)?= *(\.|[\w-]{3,})(/\w[\w.-]*)+#[\w-]+$')
        : line.contains('/ =') ? line.matches(r'^[a-z0-9][a-z0-9.-]*/ = *(\.|[\w-]{3,})(/\w[\w.-]*)+$')
        : key == 'secrets' && line.matches(r'^\w[\w.-]* *(\[0[46][04][04]\] *)?= *(\.|[\w-]{3,})(/\w[\w.-]*)+(#[\w-]+)?$')))
      .filter(line, (key == 'env' || !line.matches(r'^["\x27]')) &&
        !line.findAll(r'^.*?(\s#|\{\{|$)', 1)[0].matches(r'[^\t -~]') &&
        line.findAll(r'\$\(\w*.?', 100).all(name,
          name in ['$(POD_NAME)', '$(POD_NAMESPACE)', '$(POD_SERVICE_ACCOUNT)', '$(POD_IP)', '$(HOST_IP)']))
      .map(line, {'key': key, 'line': string(line)})).flatten()
# The parts of NAME [OPTIONS] = SOURCE. Without the =, the name is empty. `subject` begins each message about the line.
# `start` is the source with a space after its last word, cut off so that 100 long lines fit into the budget for CEL.
- name: lineParts
  expression: |-
    variables.linesToJudge.map(one, [one.line.findAll(r'^[^=\[]*(\[[^\]]*\]\s*)?=', 1).join('')].map(head,
      [one.line.substring(size(head)).trim()].map(source, {
        'key': string(one.key),
        'line': string(one.line),
        'subject': 'vault-' + one.key + ' has the line ' + strings.quote(one.line.findAll('^.{0,120}', 1)[0]) + ': ',
        'name': head.findAll(r'^[^=\[]*', 1).join('').trim(),
        'options': head.findAll(r'\[.*\]', 1).join(''),
        'source': string(source),
        'start': size(source) < 400 ? source + ' ' : source.substring(0, 400)
      })[0])[0])
- name: hasValidName
  expression: |-
    variables.lineParts.map(one, one.key == 'env' ? one.name.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[A-Za-z_][\w.-]*)*$')
      : one.key == 'secrets' || one.name.contains('$(') ? one.name.matches(r'^\S+$') : one.name.matches(r'^[a-z0-9][a-z0-9.-]*/[\w.-]*$'))
- name: namedLines
  expression: variables.lineParts.transformList(i, one, [one].filter(same, variables.hasValidName[i])).flatten()
# A path for examples, in the folder that the pod may read.
- name: examplePath
  expression: |-
    'folder' in dyn(variables.assignedRole) ? string(dyn(variables.assignedRole).folder) + '/db'
    : [string(variables.namespaceRoles[?'folder'].orValue('secret/apps'))]
      .map(layout, layout + (layout.contains('{namespace}') ? '/db' : '/{namespace}/db'))[0].split('{namespace}').join(request.namespace)
# The advice that several rules share. That on an annotation's syntax has the annotation's name.
- name: lineAdvice
  expression: |-
    {'env': 'write NAME = PATH#FIELD, such as DB_PASSWORD = ' + variables.examplePath + '#password',
      'secrets': 'write FILE = PATH, such as db.json = ' + variables.examplePath,
      'as-secret': 'write SECRET/ = PATH, or SECRET/KEY = PATH#FIELD, such as payments-db/ = ' + variables.examplePath,
      'wildcard': 'each environment variable must be listed by name, so write NAME = PATH#FIELD, or A, B = PATH for the fields A and B; ' +
        'for all fields, request a .env file in vault-secrets',
      'list': 'write A, B = PATH, without #FIELD, for the fields A and B',
      'folded': 'this looks like several lines in one, so give each its own line, and in YAML write | instead of >',
      'multiline': 'write the whole template on one line, up to its last {{ end }}, or move it to a ConfigMap that vault-templates names',
      'parent': "a path can't have .., so write the full path, such as " + variables.examplePath +
        ". Outside the namespace's folder, it requires a grant"}

# In each of the next rules, the first condition that holds gives the advice for a line.
- name: malformedNames
  expression: |-
    variables.lineParts.transformList(i, one, (
      !variables.hasValidName[i] ? [variables.lineAdvice[one.line.startsWith('{{') ? 'multiline'
        : one.key == 'env' && one.line.matches(r'^[^=]*\*|^[^\s=#]*/[^\s=#]*$') ? 'wildcard' : one.key]]
      : one.key != 'secrets' ? []
      : one.name.matches(r'^/|//|(^|/)\.(\.|/|$)')
        ? ['name the file relative to the directory of the secrets, without . or .., and choose that directory with vault-folder']
      : one.name.matches(r'^(vault-token|\.vault-env)(/|$)') ? ['kubernetes-vault reserves that name, so give the file another']
      : []).map(advice, one.subject + advice)).flatten()
# An option with a character such as $ or < may be a placeholder, which another tool fills in after `kubernetes-vault inject`.
- name: malformedOptions
  expression: |-
    variables.namedLines.filter(one, one.options != '').map(one, [one.options.findAll(r'[^\s\[\]]+', 10)].map(words,
      words.exists(word, word.matches(r'^[^$<{%@_#][^$<{]*$') && !word.matches(r'^(optional|base64|only=.*[^,].*|0?[0-7]{3})$'))
        ? ['the options are optional, base64, only=A,B and a mode such as 0440, with spaces between them']
      : one.key == 'as-secret' && variables.hasReferences && words.exists(word, word.matches(r'^\d+$'))
        ? ["remove the mode, and set defaultMode or mode in the pod's volume"]
      : words.exists(word, word.matches(r'^\d+$') && !word.matches('^0?[46][0246][04]$'))
        ? ["the mode must be within 0664 and readable by the file's owner, such as 0400, 0440 or 0444"]
      : one.source.contains('{{') && words.exists(word, word.matches('^(optional$|base64$|only=)'))
        ? ['remove the option, because a template accepts only a mode']
      : one.key == 'env' && words.exists(word, word.startsWith('only=')) ? ['remove only=, and ' + variables.lineAdvice.list]
      : [])[0].map(advice, one.subject + advice)).flatten()
# The init container removes quotes around a path, so little is certain about a path that has one.
- name: malformedPaths
  expression: |-
    variables.namedLines.filter(one, !one.source.contains('{{')).map(one, [one.start.findAll(r'^[^\s?#]*', 1).join('')].map(path,
      [one.start.matches(r'^[^\s#]*#\S')].map(hasField,
        one.start.matches(r'^([^"\x27]|"[^"\s]*")*\s#[^\s=]*\s') ? ['give a comment its own line, and write #FIELD without a space before it']
        : one.source.matches(r'^["\x27][^"\x27]*$') ? ['remove the quote before the path']
        : path.matches(r'["\x27]') ? (one.source.contains('/') && (one.key != 'env' || one.name.contains(',') || one.source.contains('#'))
          ? [] : [variables.lineAdvice[one.key]])
        : !(size(path) < 400 ? path.matches('[^/]/+[^/]') : one.source.contains('/')) || one.start.matches(r'^[^\s#]*#\s')
          ? [variables.lineAdvice[one.key]]
        : one.start.matches(r'^[^"\x27]*\s=\s|^[^\s#]*#[^\s#]*[,;] ?[\w.-]+ ?= ?[^\s#]+/[^\s#]+#|^\./\S*\s+[\w./-]+=\S*/')
          ? [variables.lineAdvice.folded]
        : path.matches(r'^[\w+]+:|^/?(v1/[^/]+|ui/vault)/+[^/]')
          ? ['write only the path, without a URL, v1/ or a prefix such as vault:, as in ' + variables.examplePath]
        : path.matches(r'(^|/)\.\.(/|$)') ? [variables.lineAdvice.parent]
        : path.matches(r'[^/]/\.?/+[^/]') ? ['remove the empty part or the . from the middle of the path']
        : one.start.matches(r'^[^"\x27]*\s[A-Za-z][^\s="\x27]*\s')
          ? ['only arguments of the form NAME=VALUE can follow the path; for a space in the name of a field, use a template with index']
        : one.start.matches(r'^(\.|secret|kv)/\S*\s+[\w-]+=') && !path.matches('^[^.].*/(creds|sts|token|issue|sign|encrypt|decrypt)/')
          ? ['remove the arguments, which would overwrite this KV secret, and write PATH?version=3#FIELD to read an older version']
        : one.key == 'env' ? (one.name.contains(',') ? (hasField ? [variables.lineAdvice.list] : [])
          : !one.source.contains('#') || one.start.matches(r'^[^\s#]*(#\*)?\s') ? [variables.lineAdvice.wildcard] : [])
        : hasField && (one.name.endsWith('/') || one.options.contains('only='))
          ? ['remove #FIELD, because a directory or only= takes several fields']
        : !one.source.contains('#') && one.options.matches(r'[\[\s]base64[\s\]]') ? ['add #FIELD, because base64 decodes a single field']
        : [])[0])[0].map(advice, one.subject + advice)).flatten()
# Only a template's first action is sure to run, and to be no part of a string.
- name: malformedTemplates
  expression: |-
    variables.namedLines.filter(one, one.source.contains('{{')).map(one, (
      one.start.matches(r'^([\w-]+/|\./[^\s{]+#)[^\s"\x27{]+ ([^\s"\x27{]+ )+= ') ||
        one.start.matches(r'\}\}[^{}]*\s[\w./-]+ *(\[[^\]]*\] *)?(= *[\w-]+/[^\s#{]+#\w|= +\./[^\s#{]+#\w|= +[\w-]+/[\w-]+/)') ||
        one.start.matches(r'\}\}[^{}]*\s([A-Z][A-Z\d_]*|[\w/-]+\.[\w.-]+) +(\[[^\]]*\] *)?= +[^\s{]*\{\{[^}]*(secret|pkiCert) ')
        ? [variables.lineAdvice.folded]
      : one.key == 'env' && one.name.contains(',') ? [variables.lineAdvice.list]
      : one.name.endsWith('/') ? ['a template gives a single value, so write the name of a file or key after the slash']
      : !one.source.contains('}}') || (!one.source.contains('end') && one.start.matches(r'^[^{]*\{\{-?\s*(with|if|range)\s'))
        ? [variables.lineAdvice.multiline]
      : one.start.matches(r'^[^{]*\{\{-?\s*\.(Release|Values|Chart|Data)\b')
        ? ["if that expression is Helm's, write its value instead, or ./ for the namespace's folder; " +
          'a field requires {{ with secret "PATH" }} before it, and {{ end }} after it']
      : one.start.matches(r'^[^{]*\{\{-?\s*(with +)?secret +"\.\./') ? [variables.lineAdvice.parent]
      : one.start.matches(r'^[^{]*\{\{-?\s*(with +)?secret +(\x27|[\w.]+/)') ? ['put the path in double quotes']
      : []).map(advice, one.subject + advice)).flatten()
# A template that reads from Vault, and is quoted to get it past Helm, in a chart that doesn't evaluate it. The init
# container accepts such a line. src/pod/secrets/template/helm-escape.ts finds the same in ConfigMaps and real Secrets.
- name: helmEscapes
  expression: |-
    variables.namedLines.filter(one, one.source.contains('{{') && one.start.matches(
        r'\{\{-?\s*(printf +)?(`[^`]*|"[^"]*)\{\{(["`] *\}\})?([^`{}]*[ (=])?((secret|pkiCert) +[\\"($]|env +\\?"VAULT_|\.Data\.)'))
      .map(one, one.subject + "it is still escaped for Helm, so the app would get the template's text: remove the escape, such as " +
        '{{` and `}}. If you do want that text, make print the only word before its opening quote')
- name: duplicateNames
  expression: |-
    ['env', 'secrets', 'as-secret'].filter(key, size(variables.lines[key]) > 0).map(key, [key == 'env' ? variables.writtenEnvNames
      : variables.lines[key].map(line, line.findAll(r'^[\w./-]+\s*[=\[]', 1)).flatten().join('').findAll(r'[\w./-]+', 100)].map(names,
        size(names.distinct()) == size(names) ? [] : names.distinct().filter(name, size(names.filter(other, other == name)) > 1))[0]
      .map(name, 'vault-' + key + ' defines ' + name + ' more than once: remove or rename all but one')).flatten()
# pieces/env.cel gives the init container its folder.
- name: pathsWithoutFolder
  expression: |-
    !variables.asksUs || 'VAULT_KV_FOLDER' in variables.env ||
      (variables.loginMethod != 'approle' && variables.namespaceRoles[?'folder'].orValue('') != '') ? []
    : ['env', 'secrets', 'as-secret']
      .filter(key, variables.lines[key].exists(line, line.matches(r'^[^=]*=\s*\./[^{$]*$|^[^{]*\{\{-?\s*(with +)?secret +"\./')))
      .map(key, 'vault-' + key + " has a path with ./, which means the namespace's folder in Vault, and this pod has none: write the full path")
- name: malformedLines
  expression: |-
    (size(variables.linesToJudge) == 0 ? [] : variables.malformedNames + variables.malformedOptions + variables.malformedPaths +
      variables.malformedTemplates + variables.helmEscapes) + variables.duplicateNames + variables.pathsWithoutFolder
