{{- /*
Patterns of namespaces that the controllers accept and the admission policy cannot use. The controllers match with
JavaScript's regular expressions. The API server uses Go's (RE2), and so does Helm, which can therefore try them.
*/ -}}
{{- define "kubernetes-vault.problems.patterns" -}}
{{- $problems := list -}}
{{- if include "kubernetes-vault.injection.isUsed" . -}}
{{- $inPolicy := dict "watchNamespace" .Values.watchNamespace -}}
{{- range $index, $rule := .Values.authorization.rules -}}
{{- if $rule.roleIds }}{{ $_ := set $inPolicy (printf "authorization.rules[%d].namespaces" $index) $rule.namespaces }}{{ end -}}
{{- end -}}
{{- range $key, $patterns := $inPolicy -}}
{{- range kindIs "slice" $patterns | ternary $patterns (list $patterns) -}}
{{- $pattern := toString . | trim -}}
{{- with include "kubernetes-vault.patternProblem" $pattern -}}
{{- $problems = append $problems (printf "%s: the admission policy (injection.enabled) cannot use %s; %s" $key $pattern .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $problems -}}
{{- end -}}

{{- define "kubernetes-vault.patternProblem" -}}
{{- $regex := hasPrefix "~" . | ternary (trimPrefix "~" .) "" -}}
{{- if regexMatch `\$[A-Za-z_{]` . -}}
only the controllers have that variable, so write its value
{{- /* With an empty alternative, every valid expression matches. regexMatch is false for an invalid one. */ -}}
{{- else if not (regexMatch (print "|" $regex) "") -}}
it is not valid in RE2, which has no lookahead, lookbehind, backreferences or \u escapes, and no counts above 1000, so name the namespaces that should match
{{- else if regexReplaceAll `\\.` $regex "x" | regexMatch `\[\^?\]|\{(\d+,)?0\d+,?\d*\}` -}}
RE2 gives [], [^] and counts such as {01} another meaning than the controllers do, so write it without them
{{- end -}}
{{- end -}}
