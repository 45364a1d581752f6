{{- $release := include "barnabas.name" . }}
{{- $name := print $release "-apply" }}
{{- $files := dict "client.properties" (include "barnabas.nodeClientFile" .) }}
{{- $users := list }}
{{- range include "barnabas.users" . | fromJsonArray }}
{{- $users = append $users (dict "name" . "password" (dict "file" (print "/etc/apply/" .))) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "barnabas.metadata" (list . $name "job") | nindent 2 }}
data:
  cluster.yaml: |
    {{- merge (dict "users" $users) (.Values.apply | default dict) | toYaml | nindent 4 }}
{{- if not .Values.tiering.restore }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "barnabas.metadata" (list . $name "job") | nindent 2 }}
  {{- include "barnabas.hook" (list "post-install,post-upgrade,post-rollback" 0) | nindent 2 }}
spec:
  backoffLimit: 2
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      {{- include "barnabas.podMetadata" (list $ "job" $files) | nindent 6 }}
    spec:
      {{- include "barnabas.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      volumes:
        {{- include "barnabas.volumes" (dict "root" . "files" $files "password" (print $release "-node")) | nindent 8 }}
        - name: apply
          projected:
            defaultMode: 288 # 0440
            sources:
              - configMap: { name: {{ $name }} }
              {{- range $users }}
              - secret: { name: {{ include "barnabas.userSecret" (list $ .name) }}, items: [{ key: password, path: {{ quote .name }} }] }
              {{- end }}
      containers:
        - {{ include "barnabas.container" . | indent 10 | trim }}
          command:
            - /bin/bash
            - -c
            - |
              trap 'exit 143' TERM
              # New topics should be spread over all brokers, but a failed broker must not prevent every change.
              for pod in {{ range include "barnabas.brokers" . | fromYamlArray }} {{ .pod }}{{ end }}; do
                until barnabas health -b "$pod.{{ include "barnabas.podDomain" . }}:9094" --command-config /etc/barnabas/client.properties; do
                  ((SECONDS < 180)) || break 2
                  sleep 2
                done
              done
              # Added partitions must not prevent the other changes. image.tag can select a version that lacks the option.
              [[ $(barnabas apply --help) != *--allow-drift* ]] || set -- --allow-drift
              exec barnabas apply /etc/apply/cluster.yaml "$@" --execute --command-config /etc/barnabas/client.properties
          resources: {{ include "barnabas.smallResources" . }}
          volumeMounts:
            {{- include "barnabas.mounts" . | nindent 12 }}
            - { name: apply, mountPath: /etc/apply, readOnly: true }
{{- end }}
