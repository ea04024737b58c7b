//! Broker properties that Kafka does not have: balancing and the removal of brokers.

use klamm_config::definition::{Definition, int, list, long, string};

use balance_state::{BROKERS, DECOMMISSION, MOVES, PAUSED, RATES, RUN};

/// Names of the dynamic settings that hold the state of balancing. `klamm-balance` describes their values.
pub mod balance_state {
    pub const BROKERS: &str = "klamm.balance.state.brokers";
    pub const DECOMMISSION: &str = "klamm.balance.state.decommission";
    pub const MOVES: &str = "klamm.balance.state.moves";
    pub const PAUSED: &str = "klamm.balance.state.paused";
    pub const RATES: &str = "klamm.balance.state.rates";
    pub const RUN: &str = "klamm.balance.state.run";
}

pub(super) const ROWS: &[Definition] = &[
    long("klamm.balance.bytes.per.second", 52_428_800)
        .at_least(1)
        .cluster()
        .works("Maximum number of bytes per second that a broker sends, and that it receives, for balancing."),
    list("klamm.balance.decommission.log.dirs", "")
        .per_broker()
        .works("Cordoned log directories whose replicas the broker moves to its other ones."),
    int("klamm.balance.disk.max.percent", 80)
        .between(1, 100)
        .cluster()
        .works("Maximum usage of a file system up to which balancing fills it."),
    list("klamm.balance.exclude.topics", "")
        .cluster()
        .works("Topics that move only off decommissioned brokers; * in a name stands for any text."),
    string("klamm.balance.mode", "manual")
        .one_of(&["manual", "on-join", "continuous"])
        .cluster()
        .works("When balancing starts: on request, also for new brokers (on-join), or also above the tolerance (continuous)."),
    int("klamm.balance.moves.per.broker", 4)
        .at_least(1)
        .cluster()
        .works("Maximum number of replicas that a broker sends or receives at a time for balancing."),
    long("klamm.balance.replace.after.ms", -1)
        .at_least(-1)
        .cluster()
        .works("Time after which the replicas of a fenced broker are copied to other brokers; -1 for never."),
    int("klamm.balance.tolerance.percent", 10)
        .between(1, 100)
        .cluster()
        .works("Difference between a broker's bytes and its share above which they are evened out."),
];

/// The state of balancing, which exists only as dynamic values.
pub(super) const DYNAMIC_ROWS: &[Definition] = &[
    string(BROKERS, "").cluster().works("Brokers that are not new; written by the controller."),
    string(DECOMMISSION, "").cluster().works("Brokers that are being emptied; written by klamm broker."),
    string(MOVES, "").cluster().works("Reassignments that balancing has started; written by the controller."),
    string(PAUSED, "").cluster().works("Whether balancing starts no moves; written by klamm balance."),
    string(RATES, "").cluster().works("Throttles that balancing has set; written by the controller."),
    string(RUN, "").cluster().works("Whether the cluster is being balanced; written by klamm balance."),
];
