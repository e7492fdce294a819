{{- /*
A ZooKeeper client reaches all teams' directories. A team can give its pods any label, so a peer that admits every namespace keeps
no team out. An empty list of peers is the operator's explicit choice.
*/}}
{{- define "pactfs.refuseOpenTeams" }}
{{- $hasTeams := false }}
{{- range .Values.teams }}{{ $hasTeams = or $hasTeams (kindIs "map" .) }}{{ end }}
{{- $admitsTeams := false }}
{{- range .Values.zookeeper.clients }}
{{- $selector := .namespaceSelector }}
{{- if kindIs "map" $selector }}{{ $admitsTeams = or $admitsTeams (not (or $selector.matchLabels $selector.matchExpressions)) }}{{ end }}
{{- end }}
{{- $needsLogin := has (get (.Values.replica.options | default dict) "zookeeper-require-auth" | toString | lower) (list "yes" "true" "on" "1") }}
{{- if and $hasTeams .Values.mount.enabled $admitsTeams (not $needsLogin) }}
{{- $remedy := "name the trusted namespaces in zookeeper.clients" }}
{{- if .Values.zookeeper.plain }}
{{- fail (print "each team could read and delete the other teams' files through port 2181: set zookeeper.plain to false, or " $remedy) }}
{{- else if and .Values.zookeeper.tls.secret (not .Values.zookeeper.tls.clientCertificates) }}
{{- fail (print "each team could read and delete the other teams' files through port 2281: set zookeeper.tls.clientCertificates to true, or " $remedy) }}
{{- end }}
{{- end }}
{{- end }}
