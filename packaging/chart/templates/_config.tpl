{{/* Writes a dictionary as a properties file. Only toJson prints a large number without an exponent. */}}
{{- define "barnabas.properties" -}}
{{- range $key, $value := . }}
{{- $text := kindIs "string" $value | ternary $value (toJson $value) }}
{{- $key }}={{ $text | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{ end }}
{{- end }}

{{- define "barnabas.providers" -}}
config.providers: env,dir
config.providers.env.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.dir.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
{{- end }}

{{/* The settings of a client of the client listener, as YAML. Takes (list $ USER), where USER may be empty. */}}
{{- define "barnabas.client" -}}
bootstrap.servers: {{ include "barnabas.bootstrapHost" (first .) }}:9092
security.protocol: SASL_SSL
sasl.mechanism: SCRAM-SHA-512
ssl.ca.location: /etc/barnabas/ca.crt
{{- with last . }}
sasl.username: {{ quote . }}
sasl.password: ${dir:/etc/barnabas:password}
{{- end }}
{{- end }}

{{/* The file of a client with the identity of the nodes. It works before any SCRAM user exists, and while no pod is ready. */}}
{{- define "barnabas.nodeClientFile" -}}
{{- $settings := dict "bootstrap.servers" (include "barnabas.internalServers" .) "sasl.mechanism" "PLAIN" }}
{{- $client := include "barnabas.client" (list . "barnabas.node") | fromYaml }}
{{- include "barnabas.properties" (merge $settings $client (include "barnabas.providers" . | fromYaml)) }}
{{- end }}

{{/* The keys on which the rest of the chart depends, as YAML. Takes (list $ IS-BROKER). */}}
{{- define "barnabas.fixedConfig" -}}
{{- $isBroker := last . }}
{{- with $root := first . }}
{{ include "barnabas.providers" . }}
{{- /* The root of a volume may contain lost+found. */}}
log.dirs: /var/lib/kafka/data/log
listener.security.protocol.map: CLIENT:SASL_SSL,CONTROLLER:SASL_SSL,INTERNAL:SASL_SSL,EXTERNAL:SASL_SSL
inter.broker.listener.name: INTERNAL
controller.listener.names: CONTROLLER
controller.quorum.bootstrap.servers: {{ range until (int .Values.controllers) -}}
  {{ if . }},{{ end }}{{ include "barnabas.name" $root }}-{{ . }}.{{ include "barnabas.podDomain" $root }}:9093
{{- end }}
ssl.keystore.location: /etc/barnabas/tls.crt
barnabas.ssl.keystore.key.location: /etc/barnabas/tls.key
ssl.truststore.location: /etc/barnabas/ca.crt
{{- /* SCRAM needs a working quorum, so the nodes cannot use it to form one. */}}
sasl.mechanism.inter.broker.protocol: PLAIN
sasl.mechanism.controller.protocol: PLAIN
listener.name.controller.sasl.enabled.mechanisms: PLAIN
{{- /* barnabas apply compares a password by authenticating with it. */}}
listener.name.internal.sasl.enabled.mechanisms: PLAIN,SCRAM-SHA-512
{{- range list "internal" "controller" }}
listener.name.{{ . }}.plain.sasl.jaas.config: >-
  org.apache.kafka.common.security.plain.PlainLoginModule required username="barnabas.node"
  password="${dir:/etc/barnabas:password}" user_barnabas.node="${dir:/etc/barnabas:password}";
{{- end }}
barnabas.http.listen: 0.0.0.0:9080
barnabas.http.allow.public: true
{{- if and $isBroker .Values.registry.enabled }}
barnabas.registry.listen: 0.0.0.0:8081
barnabas.registry.listener.name: CLIENT
{{- end }}
{{- if and $isBroker .Values.external.enabled .Values.external.existingSecret }}
listener.name.external.ssl.keystore.location: /etc/external/tls.crt
listener.name.external.barnabas.ssl.keystore.key.location: /etc/external/tls.key
{{- end }}
{{- if .Values.tiering.enabled }}
remote.log.storage.system.enable: true
{{- if $isBroker }}
{{- include "barnabas.bucketConfig" .Values.tiering }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "barnabas.bucketConfig" }}
rsm.config.storage.s3.bucket.name: {{ required "Set tiering.bucket." .bucket | quote }}
rsm.config.storage.s3.region: {{ required "Set tiering.region." .region | quote }}
{{- with .endpoint }}
rsm.config.storage.s3.endpoint.url: {{ quote . }}
{{- end }}
{{- with .prefix }}
rsm.config.key.prefix: {{ quote . }}
{{- end }}
{{- if .existingSecret }}
rsm.config.storage.aws.access.key.id: ${env:TIER_ACCESS_KEY_ID}
rsm.config.storage.aws.secret.access.key: ${env:TIER_SECRET_ACCESS_KEY}
{{- else }}
barnabas.tier.credentials: aws
{{- end }}
{{- end }}

{{/* The keys that config may override, as YAML. */}}
{{- define "barnabas.defaultConfig" -}}
{{- $factor := include "barnabas.brokers" . | fromYamlArray | len | min 3 }}
default.replication.factor: {{ $factor }}
min.insync.replicas: {{ sub $factor 1 | max 1 }}
controller.quorum.auto.join.enable: true
sasl.enabled.mechanisms: SCRAM-SHA-512
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
{{- end }}

{{/* Takes (list $ IS-BROKER). */}}
{{- define "barnabas.serverFile" -}}
{{- $root := first . }}
{{- $fixed := include "barnabas.fixedConfig" . | fromYaml }}
{{- $reserved := list "node.id" "broker.id" "broker.rack" "process.roles" "listeners" "advertised.listeners" "controller.quorum.voters" "log.dir" "metadata.log.dir" }}
{{- $config := include "barnabas.defaultConfig" $root | fromYaml }}
{{- range $key, $value := $root.Values.config }}
{{- if or (hasKey $fixed $key) (has $key $reserved) }}
{{- fail (printf "Remove %s from config, because the chart manages that key." $key) }}
{{- end }}
{{- $_ := set $config $key $value }}
{{- end }}
{{- $_ := set $config "super.users" (list "User:barnabas.node" "User:admin" (get $config "super.users") | compact | join ";") }}
{{- include "barnabas.properties" (merge $config $fixed) }}
{{- end }}
