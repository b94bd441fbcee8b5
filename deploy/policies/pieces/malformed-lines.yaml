# LINES that the init container rejects. A folded line has swallowed the next one: after a path, after a comma, or after a template.
- name: foldedLine
  expression: |-
    [r'^[^=]+= *[\w-]+/[^"\x27{]* = ', r'^[^{]*#[^\s#]*[,;] ?[\w.-]+ ?= ?[^\s#]+/[^\s#]+#',
      r'\}\}[^{}]*\s[\w./-]+ *(\[[^\]]*\] *)?(= *[\w-]+/[^\s#{]+#\w|= +[\w-]+/[\w-]+/)',
      r'\}\}[^{}]*\s([A-Z][A-Z\d_]*|[\w/-]+\.[\w.-]+) +(\[[^\]]*\] *)?= +[^\s{]*\{\{[^}]*(secret|pkiCert) '].join('|')
- name: foldedLineAdvice
  expression: "'this looks like several lines in one, so give each its own line, and in YAML write | instead of >'"
# A path for examples, in the folder that the pod may read.
- name: examplePath
  expression: |-
    [string(variables.namespaceRoles[?'folder'].orValue('secret/apps'))]
      .map(layout, layout + (layout.contains('{namespace}') ? '/db' : '/{namespace}/db'))[0].split('{namespace}').join(request.namespace)
# Only the init container knows what $(NAME) stands for, and which characters outside ASCII are only spacing.
- name: unjudgedLine
  expression: r'\$\(|[^\t -~]'
# The cases are a line that asks for all fields, a line with several names, and a line with one name.
- name: malformedVariables
  expression: |-
    variables.lines.env.filter(line, !line.matches(variables.unjudgedLine)).map(line,
      (!line.contains('{{') && line.matches(r'^\*|^[^=]*\*\s*=|#\*(\s|$)|^[^\s=#]*/[^\s=#]*$|^[A-Za-z_][\w.-]*\s*=\s*[^\s#]*/[^\s#]*$')
        ? ['each environment variable must be listed by name, so write NAME = PATH#FIELD, or A, B = PATH for the fields A and B; ' +
          'for all fields, request a .env file in vault-secrets']
        : line.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[A-Za-z_][\w.-]*)+\s*(\[.*\])?\s*=')
          && !line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine)
        ? (line.matches(r'^[^=]*=\s*[^\s/#{]*/[^\s#]+(\s|$)') ? [] : ['write A, B = PATH, without #FIELD, for the fields A and B'])
        : !line.matches(r'^[A-Za-z_][\w.-]*(\s*,\s*[\w.-]+)*\s*(\[.*\])?\s*=\s*([^\s/]*/\S+#\S|.*\{\{)')
        ? ['write NAME = PATH#FIELD, such as DB_PASSWORD = ' + variables.examplePath + '#password']
        : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
      ).map(advice, 'vault-env has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()
- name: malformedFiles
  expression: |-
    variables.lines.secrets.filter(line, !line.matches(variables.unjudgedLine)).map(line,
      (!line.matches(r'^[^\s=]+\s*(\[.*\])?\s*=\s*([^\s/]*/\S|.*\{\{)') ? ['write FILE = PATH, such as db.json = ' + variables.examplePath]
        : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
      ).map(advice, 'vault-secrets has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()
- name: malformedDefinitions
  expression: |-
    ('\n' + variables.ourAnnotations[?'as-secret'].orValue('')).findAll(r'\n[ \t]*[^#\s][^\n]*', 100).map(line, line.trim())
      .filter(line, !line.matches(variables.unjudgedLine)).map(line, (!line.matches(r'^[a-z0-9][a-z0-9.-]*/[\w.-]*\s*(\[.*\])?\s*=\s*([^\s/]*/\S|.*\{\{)')
        ? ['write SECRET/ = PATH, or SECRET/KEY = PATH#FIELD, such as payments-db/ = ' + variables.examplePath]
        : line.findAll('^.{0,400}', 1)[0].matches(variables.foldedLine) ? [variables.foldedLineAdvice] : []
      ).map(advice, 'vault-as-secret has the line ' + strings.quote(line.findAll('^.{0,120}', 1)[0]) + ': ' + advice)).flatten()
