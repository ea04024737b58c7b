//! Broker properties: process roles, identity, the controller quorum and its log.

use klamm_config::definition::{Bounds, Definition, Kind, boolean, int, list, long, null, required};

pub(super) const ROWS: &[Definition] = &[
    int("background.threads", 10).at_least(1).cluster().doc("Number of threads for background tasks."),
    int("broker.heartbeat.interval.ms", 2000).works("Interval of the broker's heartbeats to the controller."),
    int("broker.id", -1).works("Deprecated name of node.id."),
    null("broker.rack", Kind::String).works("Rack of the broker, which clients see in the metadata."),
    int("broker.session.timeout.ms", 9000)
        .works("Time without a heartbeat after which the controller fences a broker."),
    boolean("klamm.fast.failover.enable", true)
        .works("Whether the controller fences a broker as soon as its address refuses connections."),
    list("config.providers", "").cluster().works(
        "Names of the config providers that resolve variables in the values of the file, at the start.",
    ),
    boolean("controlled.shutdown.enable", true)
        .doc("Whether a broker hands over its leaderships before it stops."),
    required("controller.listener.names", Kind::List)
        .some_of(&[])
        .works("Names of the controller's listeners."),
    int("controller.quorum.append.linger.ms", 25)
        .at_least(0)
        .doc("Time that the leader of the quorum collects records for one write."),
    boolean("controller.quorum.auto.join.enable", false)
        .works("Whether a controller that is not a voter requests to become one."),
    list("controller.quorum.bootstrap.servers", "")
        .bounds(Bounds::Servers)
        .works("Addresses of controllers, for a quorum whose voters are stored in the metadata log."),
    int("controller.quorum.election.backoff.max.ms", 1000).at_least(0).works(
        "Maximum time that a voter waits after a leader has resigned, if others should lead before it.",
    ),
    int("controller.quorum.election.timeout.ms", 1000).at_least(0).works(
        "Time without a leader after which a voter starts an election; a random time of up to the same \
         length is added.",
    ),
    int("controller.quorum.fetch.max.bytes", 1_048_576)
        .at_least(1)
        .doc("Maximum number of bytes that one fetch of the metadata log requests."),
    int("controller.quorum.fetch.snapshot.max.bytes", 1_048_576)
        .at_least(1)
        .doc("Maximum number of bytes that one fetch of a metadata snapshot requests."),
    int("controller.quorum.fetch.timeout.ms", 2000)
        .at_least(0)
        .works("Time without a response of the leader after which a voter starts an election."),
    int("klamm.quorum.founding.wait.ms", 10_000).at_least(0).works(
        "Time for which empty voters wait for the other voters before a majority of them founds a cluster.",
    ),
    int("controller.quorum.request.timeout.ms", 2000)
        .at_least(0)
        .works("Maximum time that a member of the quorum waits for a response."),
    int("controller.quorum.retry.backoff.ms", 20)
        .at_least(0)
        .works("Time before a failed request in the quorum is retried."),
    list("controller.quorum.voters", "")
        .bounds(Bounds::Voters)
        .works("Static voters of the quorum, `id@host:port` each."),
    null("early.start.listeners", Kind::List).works(
        "Listeners that serve super users before the ACLs are loaded; by default those of the controller.",
    ),
    int("initial.broker.registration.timeout.ms", 60_000)
        .works("Maximum time that a starting broker tries to register with the controller."),
    null("metadata.log.dir", Kind::String)
        .works("Directory of the metadata log; unset, the first log directory."),
    long("metadata.log.max.record.bytes.between.snapshots", 20_971_520)
        .at_least(1)
        .works("Number of bytes of metadata records after which a snapshot is written."),
    long("metadata.log.max.snapshot.interval.ms", 3_600_000)
        .at_least(0)
        .works("Time after which a snapshot is written if there are new metadata records; 0 disables it."),
    int("metadata.log.segment.bytes", 1_073_741_824)
        .at_least(8_388_608)
        .works("Size at which a metadata log segment is closed."),
    long("metadata.log.segment.ms", 604_800_000).works("Age at which a metadata log segment is closed."),
    int("metadata.max.idle.interval.ms", 500)
        .at_least(0)
        .works("Interval at which an idle controller writes a no-op record; 0 disables it."),
    long("metadata.max.retention.bytes", 104_857_600)
        .works("Size of the metadata log and its snapshots above which old ones are deleted."),
    long("metadata.max.retention.ms", 604_800_000)
        .works("Age at which segments and snapshots of the metadata log are deleted."),
    required("node.id", Kind::Int)
        .at_least(0)
        .works("Id of this node; unique among brokers and controllers."),
    required("process.roles", Kind::List)
        .some_of(&["broker", "controller"])
        .works("Roles of this node: broker, controller, or both."),
    // Internal: described only when set.
    long("controller.performance.always.log.threshold.ms", 2000)
        .at_least(0)
        .internal()
        .doc("Duration from which on every controller event is logged."),
    long("controller.performance.sample.period.ms", 60_000)
        .at_least(100)
        .internal()
        .doc("Interval of the reports about slow controller events."),
    long("internal.metadata.delete.delay.millis", 60_000)
        .internal()
        .doc("Time between marking a file of the metadata log as deleted and removing it."),
    null("internal.metadata.log.segment.bytes", Kind::Int)
        .internal()
        .works("Replaces metadata.log.segment.bytes and may be below its minimum; for tests."),
    int("internal.metadata.max.batch.size.in.bytes", 8_388_608)
        .internal()
        .doc("Maximum size of a batch of the metadata log."),
    long("server.max.startup.time.ms", i64::MAX).at_least(0).internal().doc("Maximum duration of the start."),
    boolean("unstable.api.versions.enable", false)
        .internal()
        .refused("only production API versions are served", "remove the line")
        .doc("Whether API versions under development are served."),
    boolean("unstable.feature.versions.enable", false)
        .internal()
        .refused("only production feature levels are served", "remove the line")
        .doc("Whether feature levels under development can be used."),
];
