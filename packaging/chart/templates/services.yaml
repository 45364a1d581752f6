{{- $release := include "barnabas.name" . }}
{{- $component := empty .Values.brokers.replicas | ternary "node" "broker" }}
apiVersion: v1
kind: Service
metadata:
  {{- include "barnabas.metadata" (list . $release $component) | nindent 2 }}
spec:
  selector: {{ include "barnabas.labels" (list . $component) }}
  ports:
    - { name: tcp-client, port: 9092 }
    {{- if .Values.registry.enabled }}
    - { name: https-registry, port: 8081 }
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "barnabas.metadata" (list . (print $release "-nodes") "node") | nindent 2 }}
spec:
  clusterIP: None
  # A node must be reachable to become ready, and may lead partitions before that.
  publishNotReadyAddresses: true
  selector: {{ include "barnabas.nodeLabels" . }}
  ports:
    - { name: tcp-client, port: 9092 }
    - { name: tcp-controller, port: 9093 }
    - { name: tcp-internal, port: 9094 }
{{- $external := .Values.external }}
{{- if $external.enabled }}
{{- range $index, $broker := include "barnabas.brokers" . | fromYamlArray }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "barnabas.metadata" (list $ (print .pod "-external") $component) | nindent 2 }}
  annotations: {{ toJson $external.annotations | replace "{id}" .id }}
spec:
  type: {{ $external.type }}
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ .pod }} }
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  ports:
    - name: tcp-external
      port: 9095
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $index }}
      {{- end }}
{{- end }}
{{- end }}
