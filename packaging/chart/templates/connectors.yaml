{{- $release := include "barnabas.name" . }}
{{- range $kind, $prefix := dict "capture" "kafka." "mirror" "target." }}
{{- range $name, $connector := index $.Values (print $kind "s") }}
{{- if not (has .user (include "barnabas.users" $ | fromJsonArray)) }}
{{- fail (printf "Add %s to users, because the %s %s runs as that user." .user $kind $name) }}
{{- end }}
{{- $component := print $kind "-" $name }}
{{- $labels := include "barnabas.labels" (list $ $component) }}
{{- $client := include "barnabas.client" (list $ .user) | fromYaml }}
{{- $config := dict "http.listen" "0.0.0.0:9404" }}
{{- range $key, $value := $client }}
{{- $_ := set $config (print $prefix $key) $value }}
{{- end }}
{{- range $key, $value := .config }}
{{- if hasKey $config $key }}
{{- fail (printf "Remove %s from the %s %s, because the chart manages that key." $key $kind $name) }}
{{- end }}
{{- $_ := set $config $key $value }}
{{- end }}
{{- $files := dict "connector.properties" (include "barnabas.properties" (merge $config (dict "name" $name))) }}
{{- $_ := set $files "client.properties" (include "barnabas.properties" (merge $client (include "barnabas.providers" $ | fromYaml))) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "barnabas.metadata" (list $ (print $release "-" $component) $component) | nindent 2 }}
spec:
  replicas: {{ dig "replicas" 1 . }}
  selector: { matchLabels: {{ $labels }} }
  template:
    metadata:
      {{- include "barnabas.podMetadata" (list $ $component $files) | nindent 6 }}
    spec:
      {{- include "barnabas.pod" $ | nindent 6 }}
      serviceAccountName: {{ .serviceAccountName | default "default" | quote }}
      automountServiceAccountToken: false
      volumes:
        {{- include "barnabas.volumes" (dict "root" $ "files" $files "password" (include "barnabas.userSecret" (list $ .user))) | nindent 8 }}
        {{- range .volumes }}
        - {{ toJson . }}
        {{- end }}
      containers:
        - {{ include "barnabas.container" $ | indent 10 | trim }}
          command:
            - /bin/bash
            - -c
            - |
              trap 'exit 143' TERM
              # Helm creates the user only after this pod is ready, so the pod waits instead of failing, and has no readiness probe.
              until barnabas topic list --command-config /etc/barnabas/client.properties >/dev/null; do sleep 5; done
              exec barnabas {{ $kind }} run /etc/barnabas/connector.properties
          {{- with .env }}
          env: {{ toJson . }}
          {{- end }}
          ports: [{ name: metrics, containerPort: 9404 }]
          resources: {{ .resources | default $.Values.resources | toJson }}
          volumeMounts:
            {{- include "barnabas.mounts" $ | nindent 12 }}
            {{- range .volumeMounts }}
            - {{ toJson . }}
            {{- end }}
{{- end }}
{{- end }}
