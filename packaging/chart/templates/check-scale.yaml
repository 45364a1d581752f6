{{- $release := include "barnabas.name" . }}
{{- $name := print $release "-check-scale" }}
{{- $events := "pre-install,pre-upgrade,pre-rollback" }}
{{- $files := dict "client.properties" (include "barnabas.nodeClientFile" .) }}
{{- $sets := list $release (print $release "-broker") }}
{{- $rule := dict "apiGroups" (list "apps") "resources" (list "statefulsets") "verbs" (list "get") "resourceNames" $sets }}
{{- $claims := dict "apiGroups" (list "") "resources" (list "persistentvolumeclaims") "verbs" (list "list") }}
{{- include "barnabas.account" (dict "root" . "name" $name "rules" (list $rule $claims) "events" $events) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "barnabas.metadata" (list . $name "job") | nindent 2 }}
  {{- include "barnabas.hook" (list $events 1) | nindent 2 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      {{- include "barnabas.podMetadata" (list $ "job" $files) | nindent 6 }}
    spec:
      {{- include "barnabas.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      restartPolicy: Never
      volumes:
        {{- /* Before the first installation, a Secret from cert-manager may not exist yet. */}}
        {{- include "barnabas.volumes" (dict "root" . "files" $files "password" (print $release "-node") "isCaOptional" true) | nindent 8 }}
      containers:
        - {{ include "barnabas.container" . | indent 10 | trim }}
          command:
            - barnabas
            - kubernetes
            - check-scale
            - {{ $release | quote }}
            - --replicas={{ .Values.replicas }}
            - --controllers={{ .Values.controllers }}
            - --broker-replicas={{ int .Values.brokers.replicas }}
            - --command-config=/etc/barnabas/client.properties
          resources: {{ include "barnabas.smallResources" . }}
          volumeMounts:
            {{- include "barnabas.mounts" . | nindent 12 }}
