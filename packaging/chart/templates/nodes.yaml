{{- $release := include "barnabas.name" . }}
{{- $sets := list (dict "name" $release "component" "node" "firstId" 0 "values" .Values "isBroker" (not .Values.brokers.replicas)) }}
{{- if .Values.brokers.replicas }}
{{- $sets = append $sets (dict "name" (print $release "-broker") "component" "broker" "firstId" 100 "values" .Values.brokers "isBroker" true) }}
{{- end }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "barnabas.metadata" (list . $release "node") | nindent 2 }}
  annotations: {{ toJson .Values.serviceAccountAnnotations }}
automountServiceAccountToken: false
{{- range $sets }}
{{- $labels := include "barnabas.labels" (list $ .component) }}
{{- $domains := min 3 .values.replicas }}
{{- $externalSecret := and .isBroker $.Values.external.enabled $.Values.external.existingSecret }}
{{- $files := dict "server.properties" (include "barnabas.serverFile" (list $ .isBroker)) "client.properties" (include "barnabas.nodeClientFile" $) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "barnabas.metadata" (list $ .name .component) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector: { matchLabels: {{ $labels }} }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "barnabas.metadata" (list $ .name .component) | nindent 2 }}
  annotations:
    barnabas/controllers: {{ $.Values.controllers | quote }}
spec:
  serviceName: {{ $release }}-nodes
  replicas: {{ .values.replicas }}
  {{- with .firstId }}
  ordinals: { start: {{ . }} }
  {{- end }}
  # No node is ready before a majority of the controllers runs.
  podManagementPolicy: Parallel
  selector: { matchLabels: {{ $labels }} }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .values.storage.size }} } }
        {{- with .values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
  template:
    metadata:
      {{- include "barnabas.podMetadata" (list $ .component $files) | nindent 6 }}
    spec:
      {{- include "barnabas.pod" $ | nindent 6 }}
      serviceAccountName: {{ $release | quote }}
      terminationGracePeriodSeconds: {{ add $.Values.stopWaitSeconds 120 }}
      topologySpreadConstraints:
        {{- range $key, $action := dict "kubernetes.io/hostname" $.Values.spread.hosts "topology.kubernetes.io/zone" $.Values.spread.zones }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $action }}
          {{- if eq $action "DoNotSchedule" }}
          {{- /* With fewer domains than this, each gets at most one pod. A constant lets the cluster grow without a restart. */}}
          minDomains: {{ eq $key "kubernetes.io/hostname" | ternary 100 $domains }}
          {{- end }}
          nodeTaintsPolicy: Honor
          labelSelector: { matchLabels: {{ $labels }} }
        {{- end }}
      volumes:
        {{- include "barnabas.volumes" (dict "root" $ "files" $files "key" (include "barnabas.tlsSecret" $) "password" (print $release "-node")) | nindent 8 }}
        {{- with $externalSecret }}
        - { name: external, projected: { defaultMode: 288, sources: [{ secret: { name: {{ quote . }} } }] } }
        {{- end }}
        {{- range $.Values.volumes }}
        - {{ toJson . }}
        {{- end }}
      containers:
        - {{ include "barnabas.container" $ | indent 10 | trim }}
          command:
            - /bin/bash
            - -c
            - |
              {{- $.Files.Get "start.sh" | trim | nindent 14 }}
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } } }
            - { name: ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
            - { name: POD_DOMAIN, value: {{ include "barnabas.podDomain" $ }} }
            - { name: CONTROLLERS, value: {{ $.Values.controllers | quote }} }
            - { name: START_DELAY, value: {{ $.Values.startDelaySeconds | quote }} }
            - { name: IS_BROKER, value: {{ .isBroker | quote }} }
            {{- if and .isBroker $.Values.external.enabled }}
            - { name: EXTERNAL_HOST, value: {{ $.Values.external.host | quote }} }
            {{- if eq $.Values.external.type "NodePort" }}
            - { name: NODE_PORT_OFFSET, value: {{ sub $.Values.external.firstNodePort .firstId | quote }} }
            {{- end }}
            {{- end }}
            {{- with and .isBroker $.Values.tiering.enabled $.Values.tiering.existingSecret }}
            - { name: TIER_ACCESS_KEY_ID, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: access-key-id } } }
            - { name: TIER_SECRET_ACCESS_KEY, valueFrom: { secretKeyRef: { name: {{ quote . }}, key: secret-access-key } } }
            {{- end }}
            {{- if $.Values.tiering.restore }}
            - { name: TIER_RESTORE, value: "true" }
            {{- end }}
            {{- range $.Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports: [{ name: metrics, containerPort: 9080 }]
          {{- if $.Values.tiering.restore }}
          readinessProbe: { exec: { command: [test, -s, /tmp/restore] }, periodSeconds: 2 }
          {{- else }}
          readinessProbe: { httpGet: { path: /health/synced, port: 9080 }, periodSeconds: 2, timeoutSeconds: 10 }
          livenessProbe:
            httpGet: { path: /health/live, port: 9080 }
            timeoutSeconds: 10
            initialDelaySeconds: {{ add1 $.Values.startDelaySeconds }}
            periodSeconds: 10
            failureThreshold: 6
          lifecycle:
            # A rolling update ignores the disruption budget, and with it a failed pod that it has not reached yet.
            preStop:
              exec:
                command:
                  - /bin/bash
                  - -c
                  - >-
                    barnabas cluster can-stop "$NODE_ID" --wait {{ $.Values.stopWaitSeconds }}
                    --command-config /etc/barnabas/client.properties 2>&1 | tee /proc/1/fd/1
          {{- end }}
          resources: {{ toJson .values.resources }}
          volumeMounts:
            {{- include "barnabas.mounts" $ | nindent 12 }}
            - { name: data, mountPath: /var/lib/kafka/data }
            {{- if $externalSecret }}
            - { name: external, mountPath: /etc/external, readOnly: true }
            {{- end }}
            {{- range $.Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
{{- end }}
