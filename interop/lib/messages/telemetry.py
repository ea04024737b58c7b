"""The messages of the family `telemetry` of the suite `answers`."""
from wire import Api, parse

GetTelemetrySubscriptions = Api(71, 0, 0, 0, parse("""
client_instance_id uuid 0+
"""), parse("""
throttle_time_ms int32 0+
error_code int16 0+
client_instance_id uuid 0+
subscription_id int32 0+
accepted_compression_types int8[] 0+
push_interval_ms int32 0+
telemetry_max_bytes int32 0+
delta_temporality bool 0+
requested_metrics string[] 0+
"""))

PushTelemetry = Api(72, 0, 0, 0, parse("""
client_instance_id uuid 0+
subscription_id int32 0+
terminating bool 0+
compression_type int8 0+
metrics bytes 0+
"""), parse("""
throttle_time_ms int32 0+
error_code int16 0+
"""))
