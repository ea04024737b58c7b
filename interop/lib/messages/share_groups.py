"""The messages of share groups. All versions are flexible."""
from wire import Api, parse


def indented(text: str, depth: int) -> str:
    return "".join(f"{'  ' * depth}{line}\n" for line in text.strip("\n").splitlines())


def api(key: int, first: int, last: int, request: str, response: str) -> Api:
    return Api(key, first, last, 0, parse(request), parse(response))


THROTTLE = "throttle_time_ms int32 0+\n"
ERROR = "error_code int16 0+\nerror_message string 0+ null 0+\n"
SESSION = "group_id string 0+ null 0+\nmember_id string 0+ null 0+\nsession_epoch int32 0+\n"
# Begins the fields of a partition, which are indented twice.
PARTITIONS = "topics[] 0+\n  topic_id uuid 0+\n  partitions[] 0+\n    partition int32 0+\n"
ACKNOWLEDGEMENTS = PARTITIONS + indented("""
acknowledgements[] 0+
  first int64 0+
  last int64 0+
  types int8[] 0+
""", 2)
LEADER = "current_leader{} 0+\n  leader_id int32 0+\n  leader_epoch int32 0+\n"
ENDPOINTS = """endpoints[] 0+
  node_id int32 0+
  host string 0+
  port int32 0+
  rack string 0+ null 0+
"""
RANGES = """ranges[] 0+
  first int64 0+
  last int64 0+
  state int8 0+
  count int16 0+
"""
OF_STATE = "group_id string 0+\n" + PARTITIONS
RESULTS = PARTITIONS + indented(ERROR, 2)

ShareGroupHeartbeat = api(76, 1, 1, """
group_id string 0+
member_id string 0+
member_epoch int32 0+
rack_id string 0+ null 0+
subscribed string[] 0+ null 0+
""", THROTTLE + ERROR + """member_id string 0+ null 0+
member_epoch int32 0+
heartbeat_interval_ms int32 0+
assignment{} 0+ null 0+
  topics[] 0+
    topic_id uuid 0+
    partitions int32[] 0+
""")

ShareGroupDescribe = api(77, 1, 1, "group_ids string[] 0+\ninclude_operations bool 0+",
                         THROTTLE + "groups[] 0+\n" + indented(ERROR + """group_id string 0+
state string 0+
group_epoch int32 0+
assignment_epoch int32 0+
assignor string 0+
members[] 0+
  member_id string 0+
  rack_id string 0+ null 0+
  member_epoch int32 0+
  client_id string 0+
  client_host string 0+
  subscribed string[] 0+
  assignment{} 0+
    topics[] 0+
      topic_id uuid 0+
      name string 0+
      partitions int32[] 0+
operations int32 0+
""", 1))

ShareFetch = api(78, 1, 2, SESSION + """max_wait_ms int32 0+
min_bytes int32 0+ = 1
max_bytes int32 0+ = 52428800
max_records int32 1+
batch_size int32 1+
acquire_mode int8 2+
is_renewal bool 2+
""" + ACKNOWLEDGEMENTS + "forgotten[] 0+\n  topic_id uuid 0+\n  partitions int32[] 0+",
    THROTTLE + ERROR + "lock_timeout_ms int32 1+\n" + RESULTS + indented("""acknowledge_error_code int16 0+
acknowledge_error_message string 0+ null 0+
""" + LEADER + """records bytes 0+ null 0+
acquired[] 0+
  first int64 0+
  last int64 0+
  count int16 0+
""", 2) + ENDPOINTS)

ShareAcknowledge = api(79, 1, 2, SESSION + "is_renewal bool 2+\n" + ACKNOWLEDGEMENTS,
                       THROTTLE + ERROR + "lock_timeout_ms int32 2+\n" + RESULTS + indented(LEADER, 2) + ENDPOINTS)

InitializeShareGroupState = api(83, 0, 0, OF_STATE + indented("state_epoch int32 0+\nstart_offset int64 0+", 2),
                                RESULTS)

ReadShareGroupState = api(84, 0, 0, OF_STATE + indented("leader_epoch int32 0+", 2),
                          RESULTS + indented("state_epoch int32 0+\nstart_offset int64 0+\n" + RANGES, 2))

WriteShareGroupState = api(85, 0, 1, OF_STATE + indented("""state_epoch int32 0+
leader_epoch int32 0+
start_offset int64 0+
complete_count int32 1+
""" + RANGES, 2), RESULTS)

DeleteShareGroupState = api(86, 0, 0, OF_STATE, RESULTS)

ReadShareGroupStateSummary = api(87, 0, 1, OF_STATE + indented("leader_epoch int32 0+", 2), RESULTS + indented("""
state_epoch int32 0+
leader_epoch int32 0+
start_offset int64 0+
complete_count int32 1+
""", 2))

DescribeShareGroupOffsets = api(90, 0, 1, """
groups[] 0+
  group_id string 0+
  topics[] 0+ null 0+
    name string 0+
    partitions int32[] 0+
""", THROTTLE + """groups[] 0+
  group_id string 0+
  topics[] 0+
    name string 0+
    topic_id uuid 0+
    partitions[] 0+
      partition int32 0+
      start_offset int64 0+
      leader_epoch int32 0+
      lag int64 1+
""" + indented(ERROR, 3) + indented(ERROR, 1))

AlterShareGroupOffsets = api(91, 0, 0, """
group_id string 0+
topics[] 0+
  name string 0+
  partitions[] 0+
    partition int32 0+
    start_offset int64 0+
""", THROTTLE + ERROR + """topics[] 0+
  name string 0+
  topic_id uuid 0+
  partitions[] 0+
    partition int32 0+
""" + indented(ERROR, 2))

DeleteShareGroupOffsets = api(92, 0, 0, "group_id string 0+\ntopics[] 0+\n  name string 0+",
                              THROTTLE + ERROR + "topics[] 0+\n  name string 0+\n  topic_id uuid 0+\n" + indented(ERROR, 1))
