//! Options that `producer_perf_test` and `verifiable_producer` have in common.

use crate::command_line::argparse::{ArgOpt, ArgTakes};

pub const SERVER: ArgOpt =
    ArgOpt::long_only("bootstrap-server", ArgTakes::Value, "Brokers to connect to, host:port,host:port.");
pub const TOPIC: ArgOpt = ArgOpt::long_only("topic", ArgTakes::Value, "Topic to write to.").required();
pub const PRODUCER_CONFIG: ArgOpt =
    ArgOpt::long_only("producer.config", ArgTakes::Value, "(DEPRECATED) Old name of --command-config.")
        .metavar("CONFIG-FILE");
pub const CONFIG: ArgOpt =
    ArgOpt::long_only("command-config", ArgTakes::Value, "Properties file for the producer.")
        .metavar("CONFIG-FILE");
