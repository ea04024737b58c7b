{{/* The settings of the nodes. scripts/start adds those that differ between pods. */}}

{{/* The default replication factor. It does not depend on brokers above the third, so adding some restarts no pod. */}}
{{- define "klamm.factor" -}}
{{ min 3 .Values.brokers.replicas }}
{{- end }}

{{/* Helm reads every number as a float, and would print a million as 1e+06. */}}
{{- define "klamm.text" -}}
{{ if and (kindIs "float64" .) (eq (floor .) .) }}{{ printf "%.0f" . }}{{ else }}{{ . }}{{ end }}
{{- end }}

{{/* The value tieredStorage. `helm upgrade --reuse-values` from a chart without it does not add the defaults. */}}
{{- define "klamm.store" -}}
{{ .Values.tieredStorage | default dict | toJson }}
{{- end }}

{{/* Defaults that `config` may override, and `config` itself. */}}
{{- define "klamm.chosenSettings" -}}
{{- $factor := int (include "klamm.factor" .) }}
{{- $settings := dict "initial.broker.registration.timeout.ms" "86400000" }}
{{- range list "default" "offsets.topic" "transaction.state.log" "share.coordinator.state.topic" }}
{{- $_ := set $settings (printf "%s.replication.factor" .) (toString $factor) }}
{{- end }}
{{- range list "min.insync.replicas" "transaction.state.log.min.isr" "share.coordinator.state.topic.min.isr" }}
{{- $_ := set $settings . (sub $factor 1 | max 1 | toString) }}
{{- end }}
{{- if (include "klamm.store" . | fromJson).url }}
{{- $_ := set $settings "rlmm.config.remote.log.metadata.topic.replication.factor" (toString $factor) }}
{{- $_ := set $settings "rlmm.config.remote.log.metadata.topic.min.isr" (sub $factor 1 | max 1 | toString) }}
{{- end }}
{{- range $name, $value := .Values.config }}
{{- $_ := set $settings $name (include "klamm.text" $value) }}
{{- end }}
{{- toJson $settings }}
{{- end }}

{{/* Settings that follow from other values. */}}
{{- define "klamm.ownSettings" -}}
{{- $root := .root }}
{{- $values := $root.Values }}
{{- $protocol := include "klamm.protocol" $root }}
{{- $scheme := empty $values.tls.secretName | ternary "http" "https" }}
{{- $name := include "klamm.name" $root }}
log.dirs: /var/lib/kafka/data/logs
controller.listener.names: CONTROLLER
controller.quorum.bootstrap.servers: {{ include "klamm.addresses" (dict "root" $root "role" (include "klamm.voterRole" $root) "port" 9093 "count" $values.controllers.replicas) }}
inter.broker.listener.name: INTERNAL
listener.security.protocol.map: CLIENT:{{ $protocol }},INTERNAL:{{ $protocol }},EXTERNAL:{{ $protocol }},CONTROLLER:{{ $protocol }}
klamm.http.listener: 0.0.0.0:9404
{{- if $values.tls.secretName }}
ssl.keystore.type: PEM
ssl.keystore.location: /mnt/tls
ssl.truststore.type: PEM
ssl.truststore.location: /mnt/tls/ca.crt
{{- end }}
{{- if $values.auth.secretName }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:klamm-node{{ range $values.auth.users }}{{ if .superUser }};User:{{ .name }}{{ end }}{{ end }}
sasl.enabled.mechanisms: PLAIN
sasl.mechanism.inter.broker.protocol: PLAIN
sasl.mechanism.controller.protocol: PLAIN
{{- range eq .role "broker" | ternary (empty $values.external.type | ternary (list "client") (list "client" "external")) list }}
listener.name.{{ . }}.sasl.enabled.mechanisms: SCRAM-SHA-512,SCRAM-SHA-256
listener.name.{{ . }}.scram-sha-512.sasl.jaas.config: org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.{{ . }}.scram-sha-256.sasl.jaas.config: org.apache.kafka.common.security.scram.ScramLoginModule required;
{{- end }}
{{- end }}
{{- /* Controllers need the URL to accept tiered topics. Only brokers use the bucket. */}}
{{- $store := include "klamm.store" $root | fromJson }}
{{- range $key := eq .role "broker" | ternary (list "url" "endpoint" "region") (list "url") }}
{{- with get $store $key }}
klamm.remote.storage.{{ $key }}: {{ . | quote }}
{{- end }}
{{- end }}
{{- if $values.registry.enabled }}
klamm.schema.registry.reserved: "true"
{{- end }}
{{- if and $values.registry.enabled (eq .role "broker") }}
klamm.schema.registry.listeners: {{ $scheme }}://:8081
{{- end }}
{{- if and ($values.rest).enabled (eq .role "broker") }}
klamm.rest.listeners: {{ $scheme }}://:8082
klamm.rest.allow.anonymous: {{ empty $values.auth.secretName | quote }}
{{- end }}
{{- if and $values.console.enabled (eq .role "broker") }}
{{- $service := printf "%s-console.%s" $name $root.Release.Namespace }}
klamm.console.listener: {{ $scheme }}://0.0.0.0:8080
klamm.console.allow.anonymous: {{ empty $values.auth.secretName | quote }}
klamm.console.host.names: {{ concat (list (printf "%s-console" $name) $service (printf "%s.svc" $service) (printf "%s.svc.%s" $service $values.clusterDomain)) $values.console.hostNames | join "," }}
{{- if include "klamm.connect" $root | fromJson }}
klamm.console.connect.url: {{ include "klamm.connectScheme" $root }}://{{ include "klamm.connectHost" $root }}:8083
{{- if ne $protocol "PLAINTEXT" }}
klamm.console.connect.properties.file: /tmp/console-connect.properties
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "klamm.properties" -}}
{{- range $name, $value := merge (include "klamm.ownSettings" . | fromYaml) (include "klamm.chosenSettings" .root | fromJson) }}
{{ $name }}={{ $value | replace "\\" "\\\\" | replace "\n" "\\n" }}
{{- end }}
{{- end }}
