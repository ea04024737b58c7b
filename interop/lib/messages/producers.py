"""The messages of the family `producers` of the suite `answers`."""
import dataclasses

from messages.topics import Produce
from wire import Api, parse

AddPartitionsToTxn = Api(24, 0, 5, 3, parse("""
transactions[] 4+
  transactional_id string 4+
  producer_id int64 4+
  producer_epoch int16 4+
  verify_only bool 4+
  topics[] 4+
    name string 4+
    partitions int32[] 4+
transactional_id string 0-3
producer_id int64 0-3
producer_epoch int16 0-3
topics[] 0-3
  name string 0-3
  partitions int32[] 0-3
"""), parse("""
throttle_time_ms int32 0+
error_code int16 4+
results_by_transaction[] 4+
  transactional_id string 4+
  topic_results[] 4+
    name string 4+
    results_by_partition[] 4+
      partition_index int32 4+
      partition_error_code int16 4+
results_by_topic[] 0-3
  name string 0-3
  results_by_partition[] 0-3
    partition_index int32 0-3
    partition_error_code int16 0-3
"""))

AddOffsetsToTxn = Api(25, 0, 4, 3, parse("""
transactional_id string 0+
producer_id int64 0+
producer_epoch int16 0+
group_id string 0+
"""), parse("""
throttle_time_ms int32 0+
error_code int16 0+
"""))

EndTxn = Api(26, 0, 5, 3, parse("""
transactional_id string 0+
producer_id int64 0+
producer_epoch int16 0+
committed bool 0+
"""), parse("""
throttle_time_ms int32 0+
error_code int16 0+
producer_id int64 5+
producer_epoch int16 5+
"""))

WriteTxnMarkers = Api(27, 1, 2, 1, parse("""
markers[] 0+
  producer_id int64 0+
  producer_epoch int16 0+
  transaction_result bool 0+
  topics[] 0+
    name string 0+
    partition_indexes int32[] 0+
  coordinator_epoch int32 0+
  transaction_version int8 2+
"""), parse("""
markers[] 0+
  producer_id int64 0+
  topics[] 0+
    name string 0+
    partitions[] 0+
      partition_index int32 0+
      error_code int16 0+
"""))

TxnOffsetCommit = Api(28, 0, 5, 3, parse("""
transactional_id string 0+
group_id string 0+
producer_id int64 0+
producer_epoch int16 0+
generation_id_or_member_epoch int32 3+ = -1
member_id string 3+
group_instance_id string 3+ null 3+
topics[] 0+
  name string 0+
  partitions[] 0+
    partition_index int32 0+
    committed_offset int64 0+
    committed_leader_epoch int32 2+ = -1
    committed_metadata string 0+ null 0+
"""), parse("""
throttle_time_ms int32 0+
topics[] 0+
  name string 0+
  partitions[] 0+
    partition_index int32 0+
    error_code int16 0+
"""))

DescribeTransactions = Api(65, 0, 0, 0, parse("""
transactional_ids string[] 0+
"""), parse("""
throttle_time_ms int32 0+
transaction_states[] 0+
  error_code int16 0+
  transactional_id string 0+
  transaction_state string 0+
  transaction_timeout_ms int32 0+
  transaction_start_time_ms int64 0+
  producer_id int64 0+
  producer_epoch int16 0+
  topics[] 0+
    topic string 0+
    partitions int32[] 0+
"""))

ListTransactions = Api(66, 0, 2, 0, parse("""
state_filters string[] 0+
producer_id_filters int64[] 0+
duration_filter int64 1+ = -1
transactional_id_pattern string 2+ null 2+
"""), parse("""
throttle_time_ms int32 0+
error_code int16 0+
unknown_state_filters string[] 0+
transaction_states[] 0+
  transactional_id string 0+
  producer_id int64 0+
  transaction_state string 0+
"""))

# The versions in which requests name topics by name and may belong to a transaction.
ProduceInTransaction = dataclasses.replace(Produce, last=12)
