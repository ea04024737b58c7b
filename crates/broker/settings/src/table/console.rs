//! Broker properties that Kafka does not have: the web console.

use klamm_config::definition::{Definition, boolean, int, list, string};

pub(super) const ROWS: &[Definition] = &[
    string("klamm.console.listener", "")
        .works("Address of the web console, such as https://0.0.0.0:8080; without a host, only on loopback."),
    boolean("klamm.console.read.only", false).works("Whether the console refuses all changes."),
    boolean("klamm.console.allow.anonymous", false)
        .works("Whether the console needs no login, and shows everything that a listener without SASL serves."),
    boolean("klamm.console.allow.anonymous.changes", false).works("Whether a console without a login also makes changes."),
    string("klamm.console.sasl.listener", "")
        .works("Listener whose users log in to the console; by default the first with SASL, that for brokers last."),
    list("klamm.console.host.names", "")
        .works("Host names at which browsers reach the console, besides localhost and the advertised names of the node."),
    int("klamm.console.session.lifetime.ms", 43_200_000)
        .at_least(1)
        .works("Maximum time from a login to the console until the user must log in again."),
    list("klamm.console.connect.url", "")
        .works("URLs of workers of one Kafka Connect cluster, whose connectors the console shows and changes."),
    string("klamm.console.connect.properties.file", "")
        .works("File with the login and the TLS settings that the console uses for the workers of Kafka Connect."),
];
