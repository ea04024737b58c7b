{{/* Refuses values of the Connect workers that values.schema.json cannot judge. */}}
{{- with $connect := include "klamm.connect" . | fromJson }}
{{- $values := $.Values }}
{{- $own := include "klamm.ownConnectSettings" $ | fromYaml }}
{{- range $setting, $value := .config }}
{{- if or (hasKey $own $setting) (regexMatch "^(rest\\.advertised\\.|klamm\\.connect\\.access\\.|config\\.providers|listeners\\.https\\.ssl\\.client\\.auth$|((producer|consumer)\\.)?sasl\\.jaas\\.config$)" $setting) }}
{{- fail (printf "connect.config: the chart sets %s; change the value that it follows from" $setting) }}
{{- else if and (kindIs "float64" $value) (ge (float64 $value) 9007199254740992.0) }}
{{- fail (printf "connect.config: put the value of %s in quotes, because Helm rounds such a large number" $setting) }}
{{- end }}
{{- end }}

{{- $settings := include "klamm.chosenConnectSettings" $ | fromJson }}
{{- $inSync := get (include "klamm.chosenSettings" $ | fromJson) "min.insync.replicas" }}
{{- range list "config" "offset" "status" }}
{{- $setting := printf "%s.storage.replication.factor" . }}
{{- $factor := get $settings $setting | int }}
{{- $least := printf "%s.storage.min.insync.replicas" . | get $settings | default $inSync | int }}
{{- if and (ne $factor -1) (or (lt $factor $least) (gt $factor (int $values.brokers.replicas))) }}
{{- fail (printf "connect.config: %s must be between min.insync.replicas, %d, and brokers.replicas, %d" $setting $least (int $values.brokers.replicas)) }}
{{- end }}
{{- end }}
{{- $group := include "klamm.connectGroup" $ }}
{{- if ne (splitList " " $group | rest | uniq | len) 3 }}
{{- fail "connect.config: the workers need three different topics" }}
{{- end }}
{{- /* An update starts new workers before it stops the old ones, and two groups would each run all connectors. */}}
{{- with lookup "apps/v1" "Deployment" $.Release.Namespace (printf "%s-connect" (include "klamm.name" $)) }}
{{- $before := dig "metadata" "annotations" "klamm/group" $group . }}
{{- if and (ne $before $group) (int .spec.replicas) (dig "replicas" 2 $connect | int) }}
{{- fail (printf "connect.config: the group and the topics of running workers cannot change from %q to %q; upgrade with connect.replicas=0 first" $before $group) }}
{{- end }}
{{- end }}

{{- range .secrets }}
{{- if has . (list $values.auth.secretName $values.tls.secretName) }}
{{- fail (printf "connect.secrets: every connector could read %s, which has the passwords or the key of the nodes" .) }}
{{- end }}
{{- end }}
{{- range $setting, $value := $values.config }}
{{- if and (hasSuffix "ssl.client.auth" $setting) (ne (toString $value | lower) "none") (not $values.auth.secretName) }}
{{- fail (printf "config has %s, but the API of the workers would be open to every client; set auth.secretName" $setting) }}
{{- end }}
{{- end }}

{{- $users := list }}
{{- range $values.auth.users }}{{ $users = append $users .name }}{{ end }}
{{- if and .metricsUser (not (has .metricsUser $users)) }}
{{- fail (printf "connect.metricsUser: %s is not in auth.users" .metricsUser) }}
{{- else if and $values.monitoring.podMonitor $values.auth.secretName (not .metricsUser) }}
{{- fail "the metrics of the workers need a login: set connect.metricsUser to one of auth.users that may describe the cluster" }}
{{- end }}
{{- end }}
