{{- $release := include "barnabas.name" . }}
{{- $_ := required "Set image.repository to the repository to which you have pushed the image." .Values.image.repository }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $release) }}
{{- fail "The release name must start with a letter, contain no dot, and have at most 40 characters." }}
{{- end }}
{{- if lt (int .Values.replicas) (int .Values.controllers) }}
{{- fail "replicas must not be less than controllers." }}
{{- end }}
{{- /* Two StatefulSets update concurrently, so brokers in both would stop two replicas of a partition. */}}
{{- if and .Values.brokers.replicas (ne (int .Values.replicas) (int .Values.controllers)) }}
{{- fail "With brokers.replicas, the other nodes are dedicated controllers, so replicas must equal controllers." }}
{{- end }}
{{- if .Values.external.enabled }}
{{- $host := required "Set external.host to the name under which clients reach a broker." .Values.external.host }}
{{- if and (eq .Values.external.type "LoadBalancer") (not (contains "{id}" $host)) }}
{{- fail "Each broker has its own load balancer, so external.host must contain {id}, as in kafka-{id}.example.com." }}
{{- end }}
{{- if and (eq .Values.external.type "NodePort") .Values.external.loadBalancerSourceRanges }}
{{- fail "external.loadBalancerSourceRanges cannot restrict a NodePort." }}
{{- end }}
{{- end }}
{{- range .Values.env }}
{{- if and (hasPrefix "KAFKA_" .name) (ne .name "KAFKA_OPTS") }}
{{- fail (printf "Move %s from env to config, because a variable could override a key that the chart manages." .name) }}
{{- end }}
{{- end }}
{{- if has "admin" .Values.users }}
{{- fail "Remove admin from users, because the chart always creates that super user." }}
{{- end }}
{{- $owners := dict }}
{{- range include "barnabas.users" . | fromJsonArray }}
{{- $secret := include "barnabas.userSecret" (list $ .) }}
{{- if hasKey $owners $secret }}
{{- fail (printf "Rename the user %s, because it would share the Secret %s with %s." . $secret (get $owners $secret)) }}
{{- end }}
{{- $_ := set $owners $secret . }}
{{- end }}
{{- if and .Values.tiering.restore (or (not .Values.tiering.enabled) .Values.brokers.replicas) }}
{{- fail "tiering.restore needs tiering.enabled, and a layout without brokers.replicas." }}
{{- end }}
{{- if and .Values.tiering.restore .Release.IsUpgrade }}
{{- fail "tiering.restore would stop all nodes of this release. Uninstall it first." }}
{{- end }}
