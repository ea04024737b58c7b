"""The messages of the family `security` of the suite `answers`."""
from wire import Api, parse

SaslHandshake = Api(17, 0, 1, 99, parse("""
mechanism string 0+
"""), parse("""
error_code int16 0+
mechanisms string[] 0+
"""))

SaslAuthenticate = Api(36, 0, 2, 2, parse("""
auth_bytes bytes 0+
"""), parse("""
error_code int16 0+
error_message string 0+ null 0+
auth_bytes bytes 0+
session_lifetime_ms int64 1+
"""))

FILTER = """
resource_type_filter int8 0+
resource_name_filter string 0+ null 0+
pattern_type_filter int8 1+ = 3
principal_filter string 0+ null 0+
host_filter string 0+ null 0+
operation int8 0+
permission_type int8 0+
"""

DescribeAcls = Api(29, 1, 3, 2, parse(FILTER), parse("""
throttle_time_ms int32 0+
error_code int16 0+
error_message string 0+ null 0+
resources[] 0+
  resource_type int8 0+
  resource_name string 0+
  pattern_type int8 1+
  acls[] 0+
    principal string 0+
    host string 0+
    operation int8 0+
    permission_type int8 0+
"""))

CreateAcls = Api(30, 1, 3, 2, parse("""
creations[] 0+
  resource_type int8 0+
  resource_name string 0+
  resource_pattern_type int8 1+ = 3
  principal string 0+
  host string 0+
  operation int8 0+
  permission_type int8 0+
"""), parse("""
throttle_time_ms int32 0+
results[] 0+
  error_code int16 0+
  error_message string 0+ null 0+
"""))

DeleteAcls = Api(31, 1, 3, 2, parse("filters[] 0+" + FILTER.rstrip().replace("\n", "\n  ")), parse("""
throttle_time_ms int32 0+
filter_results[] 0+
  error_code int16 0+
  error_message string 0+ null 0+
  matching_acls[] 0+
    error_code int16 0+
    error_message string 0+ null 0+
    resource_type int8 0+
    resource_name string 0+
    pattern_type int8 1+
    principal string 0+
    host string 0+
    operation int8 0+
    permission_type int8 0+
"""))

CreateDelegationToken = Api(38, 1, 3, 2, parse("""
owner_principal_type string 3+ null 3+
owner_principal_name string 3+ null 3+
renewers[] 0+
  principal_type string 0+
  principal_name string 0+
max_lifetime_ms int64 0+
"""), parse("""
error_code int16 0+
principal_type string 0+
principal_name string 0+
token_requester_principal_type string 3+
token_requester_principal_name string 3+
issue_timestamp_ms int64 0+
expiry_timestamp_ms int64 0+
max_timestamp_ms int64 0+
token_id string 0+
hmac bytes 0+
throttle_time_ms int32 0+
"""))

CHANGED_TOKEN = """
error_code int16 0+
expiry_timestamp_ms int64 0+
throttle_time_ms int32 0+
"""

RenewDelegationToken = Api(39, 1, 2, 2, parse("""
hmac bytes 0+
renew_period_ms int64 0+
"""), parse(CHANGED_TOKEN))

ExpireDelegationToken = Api(40, 1, 2, 2, parse("""
hmac bytes 0+
expiry_time_period_ms int64 0+
"""), parse(CHANGED_TOKEN))

DescribeDelegationToken = Api(41, 1, 3, 2, parse("""
owners[] 0+ null 0+
  principal_type string 0+
  principal_name string 0+
"""), parse("""
error_code int16 0+
tokens[] 0+
  token_id string 0+
throttle_time_ms int32 0+
"""))

DescribeClientQuotas = Api(48, 0, 1, 1, parse("""
components[] 0+
  entity_type string 0+
  match_type int8 0+
  match string 0+ null 0+
strict bool 0+
"""), parse("""
throttle_time_ms int32 0+
error_code int16 0+
error_message string 0+ null 0+
entries[] 0+ null 0+
  entity[] 0+
    entity_type string 0+
    entity_name string 0+ null 0+
  values[] 0+
    key string 0+
    value float64 0+
"""))

AlterClientQuotas = Api(49, 0, 1, 1, parse("""
entries[] 0+
  entity[] 0+
    entity_type string 0+
    entity_name string 0+ null 0+
  ops[] 0+
    key string 0+
    value float64 0+
    remove bool 0+
validate_only bool 0+
"""), parse("""
throttle_time_ms int32 0+
entries[] 0+
  error_code int16 0+
  error_message string 0+ null 0+
  entity[] 0+
    entity_type string 0+
    entity_name string 0+ null 0+
"""))

DescribeUserScramCredentials = Api(50, 0, 0, 0, parse("""
users[] 0+ null 0+
  name string 0+
"""), parse("""
throttle_time_ms int32 0+
error_code int16 0+
error_message string 0+ null 0+
results[] 0+
  user string 0+
  error_code int16 0+
  error_message string 0+ null 0+
  credential_infos[] 0+
    mechanism int8 0+
    iterations int32 0+
"""))

AlterUserScramCredentials = Api(51, 0, 0, 0, parse("""
deletions[] 0+
  name string 0+
  mechanism int8 0+
upsertions[] 0+
  name string 0+
  mechanism int8 0+
  iterations int32 0+
  salt bytes 0+
  salted_password bytes 0+
"""), parse("""
throttle_time_ms int32 0+
results[] 0+
  user string 0+
  error_code int16 0+
  error_message string 0+ null 0+
"""))
