{{/* The fields that all pod specifications share. */}}
{{- define "barnabas.pod" -}}
{{- /* The variables of a Service named kafka would be read as configuration keys. */ -}}
enableServiceLinks: false
{{- $context := .Values.podSecurityContext | default dict }}
securityContext: {{ empty .Values.platformAssignsIds | ternary $context (omit $context "runAsUser" "runAsGroup" "fsGroup") | toJson }}
{{- range $field, $value := dict "imagePullSecrets" .Values.image.pullSecrets | merge (pick .Values "affinity" "nodeSelector" "tolerations" "priorityClassName") }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "barnabas.container" -}}
name: barnabas
image: {{ print .Values.image.repository ":" (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{- define "barnabas.smallResources" -}}
{ requests: { cpu: 50m, memory: 256Mi }, limits: { memory: 256Mi } }
{{- end }}

{{/*
The configuration files of a pod are its annotations. Unlike a ConfigMap, they belong to one revision: a change starts a rolling update,
and does not reach a pod before its turn. Takes (list $ COMPONENT FILES).
*/}}
{{- define "barnabas.podMetadata" -}}
{{- $root := first . }}
{{- $component := index . 1 }}
{{- $labels := include "barnabas.labels" (list $root $component) | fromJson }}
{{- $annotations := dict }}
{{- range $name, $text := last . }}
{{- $_ := set $annotations (print "barnabas/" $name) $text }}
{{- end }}
{{- if eq $component "job" }}
{{- $_ := merge $annotations ($root.Values.jobAnnotations | default dict) }}
{{- else if eq $component "node" "broker" }}
{{- $_ := merge $labels (include "barnabas.nodeLabels" $root | fromJson) }}
{{- end }}
{{- $_ := merge $labels ($root.Values.podLabels | default dict) }}
{{- $_ := merge $annotations ($root.Values.podAnnotations | default dict) }}
{{- dict "labels" $labels "annotations" $annotations | toYaml }}
{{- end }}

{{/* The volumes of /tmp and /etc/barnabas. Takes a dictionary with root and files, and optionally isCaOptional and the Secrets password and key. */}}
{{- define "barnabas.volumes" -}}
- { name: tmp, emptyDir: { medium: Memory } }
- name: config
  projected:
    defaultMode: 288 # 0440
    sources:
      - downwardAPI:
          items:
            {{- range $name, $_ := .files }}
            - { path: {{ $name }}, fieldRef: { apiVersion: v1, fieldPath: "metadata.annotations['barnabas/{{ $name }}']" } }
            {{- end }}
      - secret:
          name: {{ include "barnabas.tlsSecret" .root | quote }}
          items: [{ key: ca.crt, path: ca.crt }]
          optional: {{ .isCaOptional | default false }}
      {{- with .key }}
      - secret: { name: {{ quote . }}, items: [{ key: tls.key, path: tls.key }, { key: tls.crt, path: tls.crt }] }
      {{- end }}
      {{- with .password }}
      - secret: { name: {{ quote . }}, items: [{ key: password, path: password }] }
      {{- end }}
{{- end }}

{{- define "barnabas.mounts" -}}
- { name: tmp, mountPath: /tmp }
- { name: config, mountPath: /etc/barnabas, readOnly: true }
{{- end }}

{{/* A service account with a role. Takes a dictionary with root, name and rules, and optionally the events of a hook. */}}
{{- define "barnabas.account" -}}
{{- range $kind := list "ServiceAccount" "Role" "RoleBinding" }}
---
apiVersion: {{ eq $kind "ServiceAccount" | ternary "v1" "rbac.authorization.k8s.io/v1" }}
kind: {{ $kind }}
metadata:
  {{- include "barnabas.metadata" (list $.root $.name "job") | nindent 2 }}
  {{- with $.events }}
  {{- include "barnabas.hook" (list . (eq $kind "RoleBinding" | ternary -1 -2)) | nindent 2 }}
  {{- end }}
{{- if eq $kind "Role" }}
rules: {{ toJson $.rules }}
{{- else if eq $kind "RoleBinding" }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $.name }} }
subjects: [{ kind: ServiceAccount, name: {{ $.name }}, namespace: {{ $.root.Release.Namespace | quote }} }]
{{- end }}
{{- end }}
{{- end }}

{{/* Takes (list EVENTS WEIGHT). A Job remains, so that its log can be read. The accounts, whose weights are negative, do not. */}}
{{- define "barnabas.hook" -}}
annotations:
  helm.sh/hook: {{ first . }}
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation{{ if lt (last .) 0 }},hook-succeeded{{ end }}
{{- end }}
