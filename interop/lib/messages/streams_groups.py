"""The messages of the family `streams_groups` of the suite `answers`."""
import textwrap

from wire import Api, parse


def struct(head: str, fields: str) -> str:
    """The lines of a struct, or of an array of structs."""
    return f"{head}\n{textwrap.indent(fields.strip(), '  ')}\n"


PAIR = "key string 0+\nvalue string 0+"
ENDPOINT = "host string 0+\nport uint16 0+"
OFFSET = "subtopology_id string 0+\npartition int32 0+\noffset int64 0+"
PARTITIONS = "topic string 0+\npartitions int32[] 0+"
TOPIC = "name string 0+\npartitions int32 0+\nreplication_factor int16 0+\n" + struct("topic_configs[] 0+", PAIR)


def tasks(options: str = "") -> str:
    return "".join(struct(f"{role}_tasks[] 0+{options}", "subtopology_id string 0+\npartitions int32[] 0+")
                   for role in ("active", "standby", "warmup"))


SUBTOPOLOGY = f"""
subtopology_id string 0+
source_topics string[] 0+
source_topic_regex string[] 0+
{struct("state_changelog_topics[] 0+", TOPIC)}repartition_sink_topics string[] 0+
{struct("repartition_source_topics[] 0+", TOPIC)}copartition_groups[] 0+
  source_topics int16[] 0+
  source_topic_regex int16[] 0+
  repartition_source_topics int16[] 0+
"""
TOPOLOGY = "epoch int32 0+\n" + struct("subtopologies[] 0+", SUBTOPOLOGY)
SERVED = struct("user_endpoint{} 0+", ENDPOINT) + "".join(
    struct(f"{role}_partitions[] 0+", PARTITIONS) for role in ("active", "standby"))

StreamsGroupHeartbeat = Api(88, 0, 1, 0, parse(f"""
group_id string 0+
member_id string 0+
member_epoch int32 0+
endpoint_information_epoch int32 0+
instance_id string 0+ null 0+
rack_id string 0+ null 0+
rebalance_timeout_ms int32 0+ = -1
{struct("topology{} 0+ null 0+", TOPOLOGY)}{tasks(" null 0+")}process_id string 0+ null 0+
{struct("user_endpoint{} 0+ null 0+", ENDPOINT)}{struct("client_tags[] 0+ null 0+", PAIR)}\
{struct("task_offsets[] 0+ null 0+", OFFSET)}{struct("task_end_offsets[] 0+ null 0+", OFFSET)}shutdown_application bool 0+
"""), parse(f"""
throttle_time_ms int32 0+
error_code int16 0+
error_message string 0+ null 0+
member_id string 0+
member_epoch int32 0+
heartbeat_interval_ms int32 0+
acceptable_recovery_lag_legacy int32 0
task_offset_interval_ms int32 0+
acceptable_recovery_lag int64 1+
status[] 0+ null 0+
  status_code int8 0+
  status_detail string 0+
{tasks(" null 0+")}topology_description_required bool 1+
endpoint_information_epoch int32 0+
{struct("partitions_by_user_endpoint[] 0+ null 0+", SERVED)}
"""))

DESCRIBED_SUBTOPOLOGY = f"""
subtopology_id string 0+
source_topics string[] 0+
repartition_sink_topics string[] 0+
{struct("state_changelog_topics[] 0+", TOPIC)}{struct("repartition_source_topics[] 0+", TOPIC)}"""
DESCRIBED_TOPOLOGY = "epoch int32 0+\n" + struct("subtopologies[] 0+ null 0+", DESCRIBED_SUBTOPOLOGY)
MEMBER = f"""
member_id string 0+
member_epoch int32 0+
instance_id string 0+ null 0+
rack_id string 0+ null 0+
client_id string 0+
client_host string 0+
topology_epoch int32 0+
process_id string 0+
{struct("user_endpoint{} 0+ null 0+", ENDPOINT)}{struct("client_tags[] 0+", PAIR)}\
{struct("task_offsets[] 0+", OFFSET)}{struct("task_end_offsets[] 0+", OFFSET)}\
{struct("member_assignment{} 0+", tasks())}{struct("target_assignment{} 0+", tasks())}is_classic bool 0+
"""
# No question has a description of the topology, so its fields are left out.
GROUP = f"""
error_code int16 0+
error_message string 0+ null 0+
group_id string 0+
group_state string 0+
group_epoch int32 0+
assignment_epoch int32 0+
{struct("topology{} 0+ null 0+", DESCRIBED_TOPOLOGY)}{struct("members[] 0+", MEMBER)}authorized_operations int32 0+
topology_description{{}} 1+ null 1+
topology_description_status int8 1+
assignor_name string 1+ null 1+
"""

StreamsGroupDescribe = Api(89, 0, 1, 0, parse("""
group_ids string[] 0+
include_authorized_operations bool 0+
include_topology_description bool 1+
"""), parse("throttle_time_ms int32 0+\n" + struct("groups[] 0+", GROUP)))
