{{- $release := include "barnabas.name" . }}
{{- $labels := merge (include "barnabas.labels" (list . "monitoring") | fromJson) .Values.monitoring.labels }}
{{- $metadata := dict "name" $release "namespace" .Release.Namespace "labels" $labels }}
{{- $missing := "Only the chart that ./package chart builds has the monitoring files." }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ toJson $metadata }}
spec:
  selector: { matchLabels: { app.kubernetes.io/name: barnabas, app.kubernetes.io/instance: {{ $release | quote }} } }
  podMetricsEndpoints:
    - port: metrics
      relabelings:
        - { action: replace, targetLabel: job, replacement: barnabas }
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          regex: (capture|mirror)-.*
          targetLabel: job
          replacement: barnabas-connectors
        - { action: replace, targetLabel: cluster, replacement: {{ $release | quote }} }
        # The address of a pod changes at each restart.
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ merge (dict "name" (print $release "-absent")) $metadata | toJson }}
spec:
  groups:
    - name: barnabas-release
      rules:
        # The shared rules cannot know a cluster whose pods have all disappeared.
        - alert: BarnabasClusterAbsent
          expr: absent(up{job="barnabas", namespace="{{ .Release.Namespace }}", cluster="{{ $release }}"})
          for: 5m
          labels: { severity: critical }
          annotations: { summary: Prometheus finds no node of this cluster. }
{{- end }}
{{- if .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{ toJson $metadata }}
spec:
  {{- .Files.Get "alerts.yaml" | required $missing | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{ merge (dict "name" (print $release "-dashboard") "labels" (dict "grafana_dashboard" "1")) $metadata | toJson }}
data:
  barnabas.json: {{ .Files.Get "dashboard.json" | required $missing | toJson }}
{{- end }}
