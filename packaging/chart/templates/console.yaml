{{- $release := include "barnabas.name" . }}
{{- if .Values.console.enabled }}
{{- $name := print $release "-console" }}
{{- $labels := include "barnabas.labels" (list . "console") }}
{{- $client := include "barnabas.client" (list . "") | fromYaml }}
{{- if .Values.registry.enabled }}
{{- $_ := set $client "schema.registry.url" (printf "https://%s:8081" (include "barnabas.bootstrapHost" .)) }}
{{- end }}
{{- $files := dict "client.properties" (include "barnabas.properties" $client) }}
apiVersion: v1
kind: Service
metadata:
  {{- include "barnabas.metadata" (list . $name "console") | nindent 2 }}
spec:
  selector: {{ $labels }}
  ports: [{ name: https, port: 9070 }]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "barnabas.metadata" (list . $name "console") | nindent 2 }}
spec:
  replicas: 1
  selector: { matchLabels: {{ $labels }} }
  template:
    metadata:
      {{- include "barnabas.podMetadata" (list $ "console" $files) | nindent 6 }}
    spec:
      {{- include "barnabas.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      volumes:
        {{- include "barnabas.volumes" (dict "root" . "files" $files "key" (.Values.console.existingSecret | default (print $name "-tls"))) | nindent 8 }}
      containers:
        - {{ include "barnabas.container" . | indent 10 | trim }}
          command:
            - /bin/bash
            - -c
            - |
              trap 'exit 143' TERM
              # The console does not start without a broker.
              until : </dev/tcp/{{ include "barnabas.bootstrapHost" . }}/9092; do sleep 2; done
              exec barnabas "$@"
            - bash
            - console
            - --listen=0.0.0.0:9070
            - --tls=/etc/barnabas/tls.crt
            - --tls-key=/etc/barnabas/tls.key
            - --command-config=/etc/barnabas/client.properties
            - {{ print "--url=" (.Values.console.url | default (printf "https://%s.%s:9070" $name (include "barnabas.domain" .))) | quote }}
            {{- if .Values.console.readOnly }}
            - --read-only
            {{- end }}
          ports: [{ name: https, containerPort: 9070 }]
          readinessProbe: { tcpSocket: { port: 9070 }, periodSeconds: 5 }
          resources: {{ toJson .Values.console.resources }}
          volumeMounts:
            {{- include "barnabas.mounts" . | nindent 12 }}
{{- end }}
