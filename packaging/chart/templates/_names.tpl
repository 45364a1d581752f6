{{- define "barnabas.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* The SCRAM users, as a JSON list. */}}
{{- define "barnabas.users" -}}
{{ prepend (.Values.users | default list) "admin" | toJson }}
{{- end }}

{{/* The Secret with a user's password. Its name allows fewer characters than that of the user. Takes (list $ USER). */}}
{{- define "barnabas.userSecret" -}}
{{ include "barnabas.name" (first .) }}-user-{{ regexReplaceAll "[^a-z0-9]" (lower (last .)) "-" }}
{{- end }}

{{/* The labels that select a component. Takes (list $ COMPONENT). Claims inherit them, so they must never change. */}}
{{- define "barnabas.labels" -}}
{{- dict "app.kubernetes.io/name" "barnabas" "app.kubernetes.io/instance" (include "barnabas.name" (first .)) "app.kubernetes.io/component" (last .) | toJson -}}
{{- end }}

{{/* The labels that select the pods of both StatefulSets. */}}
{{- define "barnabas.nodeLabels" -}}
{{- dict "barnabas/node-of" (include "barnabas.name" .) | toJson -}}
{{- end }}

{{/* Takes (list $ NAME COMPONENT). */}}
{{- define "barnabas.metadata" -}}
name: {{ index . 1 | quote }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{ include "barnabas.labels" . }}
{{- end }}

{{- define "barnabas.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "barnabas.bootstrapHost" -}}
{{ include "barnabas.name" . }}.{{ include "barnabas.domain" . }}
{{- end }}

{{- define "barnabas.podDomain" -}}
{{ include "barnabas.name" . }}-nodes.{{ include "barnabas.domain" . }}
{{- end }}

{{- define "barnabas.tlsSecret" -}}
{{ .Values.tls.existingSecret | default (print (include "barnabas.name" .) "-tls") }}
{{- end }}

{{/* The ID, pod and external host of each broker, as a YAML list. */}}
{{- define "barnabas.brokers" -}}
{{- $isDedicated := gt (int .Values.brokers.replicas) 0 }}
{{- range until (int (ternary .Values.brokers.replicas .Values.replicas $isDedicated)) }}
{{- $id := add . (ternary 100 0 $isDedicated) | toString }}
- id: {{ $id | quote }}
  pod: {{ include "barnabas.name" $ }}{{ if $isDedicated }}-broker{{ end }}-{{ $id }}
  host: {{ replace "{id}" $id $.Values.external.host | quote }}
{{- end }}
{{- end }}

{{/* The internal addresses of the first three brokers. A longer list would change, and restart the pods, when the cluster grows. */}}
{{- define "barnabas.internalServers" -}}
{{- range $index, $broker := include "barnabas.brokers" . | fromYamlArray }}
{{- if lt $index 3 }}{{ if $index }},{{ end }}{{ $broker.pod }}.{{ include "barnabas.podDomain" $ }}:9094{{ end }}
{{- end }}
{{- end }}
