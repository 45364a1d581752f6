{{- /* Jobs create the Secrets, because a template with random values would replace them whenever a GitOps tool renders it. */}}

{{- /* Takes (list $ SERVICE-ACCOUNT COMMANDS). */}}
{{- define "barnabas.secretsJob" -}}
{{- $root := first . -}}
backoffLimit: 1
ttlSecondsAfterFinished: 86400
template:
  metadata:
    {{- include "barnabas.podMetadata" (list $root "job" dict) | nindent 4 }}
  spec:
    {{- include "barnabas.pod" $root | nindent 4 }}
    serviceAccountName: {{ index . 1 }}
    restartPolicy: Never
    volumes: [{ name: tmp, emptyDir: { medium: Memory } }]
    containers:
      - {{ include "barnabas.container" $root | indent 8 | trim }}
        command:
          - /bin/bash
          - -efc
          - |
            {{- last . | join "\n" | nindent 12 }}
        resources: {{ include "barnabas.smallResources" $root }}
        volumeMounts: [{ name: tmp, mountPath: /tmp }]
{{- end }}

{{- $name := include "barnabas.name" . }}
{{- $passwords := list (print $name "-node") }}
{{- range include "barnabas.users" . | fromJsonArray }}
{{- $passwords = append $passwords (include "barnabas.userSecret" (list $ .)) }}
{{- end }}

{{- /* The hosts of each certificate besides the names of its Service, by Service. */}}
{{- $certificates := dict }}
{{- if not .Values.tls.existingSecret }}
{{- $hosts := list (print "*." (include "barnabas.podDomain" .)) }}
{{- if and .Values.external.enabled (not .Values.external.existingSecret) }}
{{- range include "barnabas.brokers" . | fromYamlArray }}
{{- $hosts = append $hosts .host }}
{{- end }}
{{- end }}
{{- $_ := set $certificates $name $hosts }}
{{- end }}
{{- if and .Values.console.enabled (not .Values.console.existingSecret) }}
{{- $_ := set $certificates (print $name "-console") (list (urlParse .Values.console.url).hostname) }}
{{- end }}

{{- $issue := list }}
{{- $rules := list (dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "get") "resourceNames" (list (print $name "-ca"))) }}
{{- $rules = append $rules (dict "apiGroups" (list "apps") "resources" (list "statefulsets") "verbs" (list "get") "resourceNames" (list $name)) }}
{{- $guard := print " --unless-running " $name }}
{{- range $service, $hosts := $certificates }}
{{- $qualified := print $service "." $.Release.Namespace }}
{{- $names := list $service $qualified (print $qualified ".svc") (print $service "." (include "barnabas.domain" $)) "localhost" }}
{{- $command := printf "barnabas kubernetes certificate %s-tls %s --ca %s-ca" $service (concat $names $hosts | compact | uniq | join " ") $name }}
{{- $issue = append $issue (print $command (eq $service $name | ternary $guard "")) }}
{{- $rules = append $rules (merge (dict "verbs" (list "get" "update") "resourceNames" (list (print $service "-tls"))) (first $rules)) }}
{{- end }}

{{- $events := "pre-install,pre-upgrade,pre-rollback" }}
{{- $read := merge (dict "resourceNames" $passwords) (first $rules) }}
{{- $create := merge (dict "verbs" (list "create")) (omit $read "resourceNames") }}
{{- include "barnabas.account" (dict "root" . "name" (print $name "-secrets") "rules" (concat $rules (list $read $create)) "events" $events) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "barnabas.metadata" (list . (print $name "-secrets") "job") | nindent 2 }}
  {{- include "barnabas.hook" (list $events 0) | nindent 2 }}
spec:
  {{- $commands := prepend $issue (print "barnabas kubernetes password " (rest $passwords | join " ")) }}
  {{- $commands = prepend $commands (print "barnabas kubernetes password " (first $passwords) $guard) }}
  {{- include "barnabas.secretsJob" (list . (print $name "-secrets") $commands) | nindent 2 }}
{{- if $issue }}
{{- include "barnabas.account" (dict "root" . "name" (print $name "-renew") "rules" $rules) }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- include "barnabas.metadata" (list . (print $name "-renew") "job") | nindent 2 }}
spec:
  schedule: "17 10 * * 2"
  concurrencyPolicy: Replace
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec:
      {{- include "barnabas.secretsJob" (list . (print $name "-renew") $issue) | nindent 6 }}
{{- end }}
