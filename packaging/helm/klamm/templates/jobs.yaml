{{- $wanted := int .Values.brokers.replicas }}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "klamm.name" .) | dig "spec" "replicas" $wanted | int }}

{{- if lt $wanted $present }}
{{- $script := printf "remove_brokers %s" (untilStep $wanted $present 1 | join " ") }}
{{ include "klamm.job" (dict "root" . "name" "shrink" "hooks" "pre-upgrade" "script" $script) }}
{{- else if gt $wanted $present }}
{{- /* A broker that was removed less than a minute ago is still decommissioned. */}}
{{- $script := printf "for id in %s; do wait_for_broker $id; klamm broker recommission $id; done\nklamm balance start" (untilStep $present $wanted 1 | join " ") }}
{{ include "klamm.job" (dict "root" . "name" "grow" "hooks" "post-upgrade" "script" $script) }}
{{- end }}

{{- /* The program judges what the chart cannot: combinations of settings, certificates and keys. Status 3 is a warning. */}}
{{- if or .Values.config .Values.tls.secretName .Values.auth.secretName (include "klamm.store" . | fromJson).url }}
{{- /* The only controller would ask to be formatted first. */}}
{{- $isVoter := and (not .Values.controllers.separate) (gt (int .Values.controllers.replicas) 1) }}
{{- $variables := printf "base=/tmp/base POD=%s-0 DOMAIN=%s ROLE=broker VOTERS=%d" (include "klamm.name" .) (include "klamm.domain" .) (ternary 1 0 $isVoter) }}
{{- with .Values.external.type }}
{{- $variables = printf "%s EXTERNAL_TYPE=%s EXTERNAL_HOST=%s EXTERNAL_PORT=%d" $variables . (squote $.Values.external.host) (int $.Values.external.port) }}
{{- end }}
{{- $base := printf "cat >$base <<'END'%s\nEND" (include "klamm.properties" (dict "root" . "role" "broker")) }}
{{- /* Only brokers have the credentials of the store. */}}
{{- $flags := regexMatch "remote[.](log[.])?storage" $base | ternary "--check --skip-store" "--check" }}
{{- $check := printf "CLUSTER_ID=%s klamm serve %s $file || (($? == 3))" (include "klamm.clusterId" .) $flags }}
{{ include "klamm.job" (dict "root" . "name" "check" "hooks" "pre-install,pre-upgrade" "weight" -1 "script" (list $variables $base (.Files.Get "scripts/settings") $check | join "\n")) }}
{{- end }}

{{- /* The first start stores this setting for the cluster, and that value overrides the files. */}}
{{- with get .Values.config "min.insync.replicas" }}
{{ include "klamm.job" (dict "root" $ "name" "minimum" "hooks" "post-upgrade" "weight" -1 "script" (printf "wait_for_broker 0\nklamm config set broker default min.insync.replicas=%d --yes" (int .))) }}
{{- end }}

{{- if .Values.auth.users }}
{{- $lines := list "wait_for_broker 0" }}
{{- range $user := .Values.auth.users }}
{{- /* The pods of the workers create their user. */}}
{{- if not (and (eq .name "klamm-connect") (include "klamm.connect" $ | fromJson)) }}
{{- $lines = printf "set_user %s" .name | append $lines }}
{{- end }}
{{- range .acls }}
{{- $words := list "klamm acl create --yes --principal" $user.name }}
{{- range $flag, $value := . }}
{{- $words = kindIs "bool" $value | ternary (printf "--%s" $flag) (printf "--%s='%s'" $flag (toString $value | replace "'" "'\\''")) | append $words }}
{{- end }}
{{- $lines = join " " $words | append $lines }}
{{- end }}
{{- end }}
{{ include "klamm.job" (dict "root" . "name" "users" "hooks" "post-install,post-upgrade" "script" (join "\n" $lines)) }}
{{- end }}
