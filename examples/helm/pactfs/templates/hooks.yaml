{{- if not .Values.plainManifests }}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,39}$" .Release.Name) }}
{{- fail "the release's name must begin with a letter, and have at most 40 letters, digits and hyphens" }}
{{- end }}
{{- $pactd := include "pactfs.pactd" . }}
{{- $members := include "pactfs.members" . }}

{{- /* A template cannot derive mount.key, and without `lookup` it would make new keys each time. */}}
{{- if not .Values.existingKeys }}
{{- include "pactfs.hook" (dict
  "top" . "name" "keys" "script" "create-keys" "events" "pre-install" "weight" 2 "keyless" true
  "env" (dict "SECRET" (printf "%s-keys" .Release.Name))
  "callsApi" "{ apiGroups: [''], resources: [secrets], verbs: [create] }") }}
{{- end }}

{{- /* Argo CD runs this hook and the previous one before every sync, so this hook has the higher weight. */}}
{{- include "pactfs.hook" (dict
  "top" . "name" "members" "script" "prepare-upgrade" "events" "pre-upgrade,pre-rollback" "weight" 3 "readsConfigMap" true
  "env" (dict "MEMBERS" $members "SETTINGS" (include "pactfs.settings" .))) }}

{{- $quotas := list }}
{{- range $name, $team := .Values.teams }}
{{- if kindIs "map" $team }}
{{- $quotas = concat $quotas (list $name (dig "quota" "bytes" 0 $team) (dig "quota" "nodes" 0 $team)) }}
{{- end }}
{{- end }}
{{- include "pactfs.hook" (dict
  "top" . "name" "setup" "script" "set-up" "events" "post-install,post-upgrade,post-rollback" "weight" 2 "args" $quotas
  "env" (dict "MEMBERS" $members "CONFIG_MAP" $pactd)
  "callsApi" (printf "{ apiGroups: [''], resources: [configmaps], resourceNames: [%s], verbs: [patch] }" $pactd)) }}
{{- end }}
