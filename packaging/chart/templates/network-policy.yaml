{{- $release := include "barnabas.name" . }}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "barnabas.metadata" (list . $release "node") | nindent 2 }}
spec:
  podSelector: { matchLabels: {{ include "barnabas.nodeLabels" . }} }
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 9093 }, { port: 9094 }]
      from:
        - podSelector: { matchLabels: {{ include "barnabas.nodeLabels" . }} }
        - podSelector: { matchLabels: {{ include "barnabas.labels" (list . "job") }} }
    - ports: [{ port: 9092 }, { port: 8081 }]
      from:
        - podSelector: { matchLabels: { app.kubernetes.io/name: barnabas, app.kubernetes.io/instance: {{ $release | quote }} } }
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
    {{- if .Values.external.enabled }}
    - ports: [{ port: 9095 }]
    {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "barnabas.metadata" (list . (print $release "-http") "monitoring") | nindent 2 }}
spec:
  podSelector: { matchLabels: { app.kubernetes.io/name: barnabas, app.kubernetes.io/instance: {{ $release | quote }} } }
  policyTypes: [Ingress]
  ingress:
    {{- /* An Ingress may reach the console from outside of any namespace, and its visitors sign in. */}}
    - ports: [{ port: 9070 }]
    {{- /* A rule with an empty list would allow everyone. */}}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{ port: 9080 }, { port: 9404 }]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
